// Reads and checks a message that a client publishes, and gives the forms in which filters and queues see it.

import { encodeUtf8, exactTextOf, isoTimeOf, toBase64, toHex, tryParseJson } from "@varve/model";
import type { Call } from "../call.ts";
import { invalidValue, SqsError } from "../errors.ts";
import { snsMessageAttributesMax, snsMessageBytesMax } from "../limits.ts";
import {
  attributeBytes,
  isBinaryType,
  type MessageAttribute,
  parseMessageAttributes,
} from "../messages/message-attributes.ts";
import { type NewMessage, tokenOf, traceOfHeader } from "../messages/new-message.ts";
import type { Appended, Stored } from "../messages/store.ts";
import { isFifoName } from "../queues/names.ts";
import type { Input } from "../wire/input.ts";
import { isObject } from "./filter-conditions.ts";
import { topicArnOf } from "./names.ts";
import type { Topic } from "./topics.ts";

/** A message that is published to an SNS topic. Its body is the text for queues, in UTF-8. */
export interface Notification extends NewMessage, Pick<Call, "origin" | "region"> {
  readonly text: string;
  readonly subject: string | undefined;
  /** When the message was published, in Unix milliseconds. */
  readonly publishedMs: number;
}

export type Published = Notification & Stored;

/** A message that the running publish has written to its topic's log. */
export type Logged = Notification & Appended;

const placeholderSignature = toBase64(encodeUtf8("unsigned"));

/**
 * Parses and validates a message of a Publish request.
 * @throws {SqsError}
 */
export function parseNotification(
  { node, caller, traceHeader, origin, region }: Call,
  input: Input,
  topic: Topic,
): Notification {
  const message = input.requiredText("Message");
  const attributes = attributesOf(input);
  const sizeBytes = encodeUtf8(message).length + attributeBytes(attributes);
  if (sizeBytes > snsMessageBytesMax)
    throw invalidValue(`the message has ${sizeBytes} bytes, and a topic allows ${snsMessageBytesMax}`);
  const subject = input.text("Subject");
  if (subject !== undefined && !/^\P{Cc}{1,100}$/u.test(subject))
    throw invalidValue("Subject must have 1 to 100 characters, and no control character");
  const text = textForQueues(message, input.text("MessageStructure"));
  const body = encodeUtf8(text);
  const groupId = tokenOf(input, "MessageGroupId");
  let deduplicationId = tokenOf(input, "MessageDeduplicationId");
  if (isFifoName(topic.name)) {
    if (groupId === undefined) throw invalidValue("a message to a FIFO topic needs a MessageGroupId");
    if (deduplicationId === undefined && topic.attributes.attributes.ContentBasedDeduplication !== "true")
      throw invalidValue("the message needs a MessageDeduplicationId, or the topic ContentBasedDeduplication");
    deduplicationId ??= toHex(node.ports.hashing.hash("sha256", body));
  } else if (deduplicationId !== undefined) throw invalidValue("only a FIFO topic takes a MessageDeduplicationId");
  const publishedMs = Math.floor(node.ports.clock.wallMs());
  const trace = traceOfHeader(traceHeader);
  const content = { body, attributes, trace, groupId, deduplicationId, delayMs: 0, sizeBytes };
  return { ...content, sender: caller.session.principal.user, text, subject, publishedMs, origin, region };
}

/**
 * Builds the JSON envelope of an SNS notification, which is the body that a queue gets unless its subscription
 * asks for raw delivery.
 */
export function envelopeOf(topic: Topic, subscriptionKey: string, message: Published): string {
  const { origin, region } = message;
  const attributes = message.attributes.map(({ name, type, value }) => [
    name,
    { Type: type, Value: isBinaryType(type) ? toBase64(value) : exactTextOf(value) },
  ]);
  return JSON.stringify({
    Type: "Notification",
    MessageId: message.messageId,
    SequenceNumber: message.sequenceNumber,
    TopicArn: topicArnOf(region, topic.name),
    Subject: message.subject,
    Message: message.text,
    Timestamp: isoTimeOf(message.publishedMs),
    // Parsers require these fields. Verifiers trust only AWS's certificates, so a real signature would help none.
    ...(!isFifoName(topic.name) && {
      SignatureVersion: topic.attributes.attributes.SignatureVersion ?? "1",
      Signature: placeholderSignature,
      SigningCertURL: `${origin}/unsigned.pem`,
    }),
    UnsubscribeURL: `${origin}/?Action=Unsubscribe&SubscriptionArn=${topicArnOf(region, subscriptionKey)}`,
    MessageAttributes: attributes.length === 0 ? undefined : Object.fromEntries(attributes),
  });
}

/**
 * Returns the object that a filter policy is matched against: the parsed body with `isBody`, and otherwise the
 * message's attributes. Undefined for a body that is no JSON object.
 */
export function documentOf({ text, attributes }: Notification, isBody: boolean): object | undefined {
  if (isBody) {
    const body = tryParseJson(text);
    return isObject(body) ? body : undefined;
  }
  const texts = attributes.filter(({ type }) => !isBinaryType(type));
  return Object.fromEntries(
    texts.map(({ name, type, value }) => [name, filteredValueOf(type, exactTextOf(value) ?? "")]),
  );
}

function filteredValueOf(type: string, text: string): unknown {
  if (type.startsWith("Number")) return Number(text);
  const items = type === "String.Array" ? tryParseJson(text) : undefined;
  return Array.isArray(items) ? items : text;
}

function attributesOf(input: Input): MessageAttribute[] {
  try {
    return parseMessageAttributes(input.structureMap("MessageAttributes"), snsMessageAttributesMax);
  } catch (error) {
    throw error instanceof SqsError ? new SqsError("ParameterValueInvalid", error.message) : error;
  }
}

/** Returns the text that queues get. A message with the structure `json` has a text for each protocol. */
function textForQueues(message: string, structure: string | undefined): string {
  if (!structure) return message;
  if (structure !== "json") throw invalidValue("MessageStructure must be json, or absent");
  const texts = tryParseJson(message);
  if (!isObject(texts) || typeof texts.default !== "string")
    throw invalidValue('with MessageStructure, the message must be a JSON object with the string "default"');
  return typeof texts.sqs === "string" ? texts.sqs : texts.default;
}
