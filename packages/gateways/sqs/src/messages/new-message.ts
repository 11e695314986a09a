// Reads and checks a message that a client sends.

import { encodeUtf8, toHex } from "@varve/model";
import type { Hashing } from "@varve/runtime";
import { invalidValue, quoted, SqsError } from "../errors.ts";
import { sqsDelaySecondsMax } from "../limits.ts";
import type { QueueAttributes } from "../queues/attributes.ts";
import { isAllowedText } from "../wire/bytes.ts";
import { type Input, missing } from "../wire/input.ts";
import { attributeBytes, type MessageAttribute, parseMessageAttributes } from "./message-attributes.ts";

export interface NewMessage {
  /** A MessageId that every attempt to write this message shares, so that the queue skips the repeats. */
  readonly fixedId?: string | undefined;
  /**
   * When an SNS message whose delivery to this queue was delayed had been published, in Unix milliseconds. Its
   * deduplication interval starts then.
   */
  readonly sentAtMs?: number | undefined;
  /** The SenderId, if it is not the user who writes the message. */
  readonly sender?: string | undefined;
  readonly body: Uint8Array;
  readonly attributes: readonly MessageAttribute[];
  /** The system attribute AWSTraceHeader. */
  readonly trace: MessageAttribute | undefined;
  readonly groupId: string | undefined;
  /** The message's deduplication id. Set if the queue is FIFO, and only then. */
  readonly deduplicationId: string | undefined;
  readonly delayMs: number;
  /** The message's size, as SQS counts it. */
  readonly sizeBytes: number;
}

const traceName = "AWSTraceHeader";
const traceBytesMax = 4_096;

/**
 * Parses and validates a message that a client sends.
 * @throws {SqsError}
 */
export function parseMessage(input: Input, queue: QueueAttributes, hashing: Hashing): NewMessage {
  const text = input.requiredText("MessageBody");
  if (!isAllowedText(text)) {
    const allowed = "#x9, #xA, #xD, #x20 to #xD7FF, #xE000 to #xFFFD and #x10000 to #x10FFFF";
    throw new SqsError("InvalidMessageContents", `the message body has a character other than ${allowed}`);
  }
  const body = encodeUtf8(text);
  const attributes = parseMessageAttributes(input.structureMap("MessageAttributes"));
  const sizeBytes = body.length + attributeBytes(attributes);
  if (sizeBytes > Number(queue.MaximumMessageSize))
    throw invalidValue(`the message has ${sizeBytes} bytes, and the queue allows ${queue.MaximumMessageSize}`);

  const groupId = tokenOf(input, "MessageGroupId");
  let deduplicationId = tokenOf(input, "MessageDeduplicationId");
  let delaySeconds = input.integer("DelaySeconds", 0, sqsDelaySecondsMax);
  if (queue.FifoQueue === "true") {
    if (groupId === undefined) throw missing("MessageGroupId");
    if (delaySeconds) throw invalidValue("a FIFO queue takes DelaySeconds as an attribute, not for each message");
    if (deduplicationId === undefined && queue.ContentBasedDeduplication !== "true")
      throw invalidValue("the message needs a MessageDeduplicationId, or the queue ContentBasedDeduplication");
    deduplicationId ??= toHex(hashing.hash("sha256", body));
    delaySeconds = undefined;
  } else if (deduplicationId !== undefined) throw invalidValue("only a FIFO queue takes a MessageDeduplicationId");
  const delayMs = (delaySeconds ?? Number(queue.DelaySeconds)) * 1_000;
  return { body, attributes, trace: traceOf(input), groupId, deduplicationId, delayMs, sizeBytes };
}

export const isToken = (text: string): boolean => /^[!-~]{1,128}$/.test(text);

/** Reads a group, deduplication or attempt id. @throws {SqsError} */
export function tokenOf(input: Input, name: string): string | undefined {
  const token = input.text(name);
  if (token === undefined || isToken(token)) return token;
  throw invalidValue(`${name} must have 1 to 128 ASCII letters, digits and punctuation marks`);
}

/**
 * Converts a request's X-Amzn-Trace-Id header to the system attribute AWSTraceHeader. A header that is not valid
 * as an attribute is ignored.
 */
export function traceOfHeader(header: string | undefined): MessageAttribute | undefined {
  if (header === undefined || header.length > traceBytesMax || !/^[ -~]+$/.test(header)) return undefined;
  return { name: traceName, type: "String", value: encodeUtf8(header) };
}

function traceOf(input: Input): MessageAttribute | undefined {
  const attributes = parseMessageAttributes(input.structureMap("MessageSystemAttributes"));
  for (const { name, type, value } of attributes) {
    if (name !== traceName) throw invalidValue(`${quoted(name)} is not a system attribute that a sender may set`);
    if (type !== "String" || value.length > traceBytesMax)
      throw invalidValue(`${traceName} must be a String of at most ${traceBytesMax} bytes`);
  }
  return attributes[0];
}
