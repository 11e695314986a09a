// The attributes that a client can set on a topic or a subscription. Any other is rejected.

import { parseJsonObject } from "@varve/model";
import { invalidValue, quoted } from "../errors.ts";
import { snsPolicyLengthMax } from "../limits.ts";
import { isFifoName, nameOfArn } from "../queues/names.ts";
import { isAllowedText } from "../wire/bytes.ts";
import { Input, integerOf } from "../wire/input.ts";
import { compileFilterPolicy } from "./filter-policy.ts";
import type { Attributes } from "./topics.ts";

/**
 * Validates an SNS attribute's value.
 * @returns its canonical form; "" removes the attribute.
 * @throws {SqsError}
 */
type Parse = (text: string, name: string) => string;

const displayNameLengthMax = 100;
const arnLengthMax = 2_048;
/** The default `Policy` of a topic. Tools parse this attribute, so a topic always has one. */
const emptyPolicy = JSON.stringify({ Version: "2012-10-17", Statement: [] });

const oneOf =
  (...choices: string[]): Parse =>
  (text, name) => {
    const choice = choices.find((one) => one.toLowerCase() === text.toLowerCase());
    if (choice === undefined) throw invalidValue(`${name} must be ${choices.join(" or ")}, not ${quoted(text)}`);
    return choice;
  };

const boolean = oneOf("true", "false");

const shortText =
  (lengthMax: number): Parse =>
  (text, name) => {
    if (text.length <= lengthMax && isAllowedText(text)) return text;
    throw invalidValue(`${name} must be text of at most ${lengthMax} characters`);
  };

const jsonObject: Parse = (text, name) => {
  if (shortText(snsPolicyLengthMax)(text, name) === "") return "";
  if (parseJsonObject(text) !== undefined) return text;
  throw invalidValue(`${name} must be a JSON object`);
};

const percentage: Parse = (text, name) => {
  const value = integerOf(text, 0, 100);
  if (value === undefined) throw invalidValue(`${name} must be an integer from 0 to 100, not ${quoted(text)}`);
  return String(value);
};

const removable =
  (parse: Parse): Parse =>
  (text, name) =>
    text && parse(text, name);

/** Topic attributes that are stored for tools that compare them. Only a policy's Deny statements have an effect. */
const inertRules: ReadonlyMap<string, Parse> = new Map([
  ["Policy", jsonObject],
  ["KmsMasterKeyId", shortText(arnLengthMax)],
  ["SignatureVersion", removable(oneOf("1", "2"))],
  ["TracingConfig", oneOf("PassThrough", "Active")],
  ...["Application", "Firehose", "HTTP", "Lambda", "SQS"].flatMap((protocol): [string, Parse][] => [
    [`${protocol}SuccessFeedbackSampleRate`, removable(percentage)],
    [`${protocol}SuccessFeedbackRoleArn`, shortText(arnLengthMax)],
    [`${protocol}FailureFeedbackRoleArn`, shortText(arnLengthMax)],
  ]),
]);

export const topicRules: ReadonlyMap<string, Parse> = new Map([
  ["FifoTopic", boolean],
  ["ContentBasedDeduplication", boolean],
  ["FifoThroughputScope", oneOf("Topic", "MessageGroup")],
  ...inertRules,
  // In SNS, these two affect only subscriptions by e-mail, SMS and HTTP.
  ["DisplayName", shortText(displayNameLengthMax)],
  ["DeliveryPolicy", jsonObject],
]);

export const subscriptionRules: ReadonlyMap<string, Parse> = new Map([
  ["RawMessageDelivery", boolean],
  ["FilterPolicy", (text, name) => (/^\s*\{\s*\}\s*$/.test(jsonObject(text, name)) ? "" : text)],
  ["FilterPolicyScope", oneOf("MessageAttributes", "MessageBody")],
  ["RedrivePolicy", jsonObject],
]);

export const defaultTopicAttributes = (name: string): Attributes => ({
  DisplayName: "",
  Policy: emptyPolicy,
  ...(isFifoName(name) && { FifoTopic: "true", ContentBasedDeduplication: "false" }),
});

export const defaultSubscriptionAttributes: Attributes = { RawMessageDelivery: "false" };

/**
 * Validates a topic's attributes.
 * @returns canonical values, without the FIFO attributes that a standard topic has turned off.
 * @throws {SqsError}
 */
export function parseTopicAttributes(name: string, given: ReadonlyMap<string, string>): Attributes {
  const parsed = parse(topicRules, "topic", given);
  const { FifoTopic, ContentBasedDeduplication, FifoThroughputScope, ...others } = parsed;
  if (FifoTopic !== undefined && FifoTopic !== String(isFifoName(name)))
    throw invalidValue("FifoTopic must be true if the topic's name ends with .fifo, and only then");
  if (isFifoName(name)) return parsed;
  if (ContentBasedDeduplication === "true" || FifoThroughputScope !== undefined)
    throw invalidValue("only a FIFO topic has ContentBasedDeduplication and FifoThroughputScope");
  return others;
}

/** The names of the topic attributes that ask for something which Varve does not do. */
export const inertAttributesOf = (given: Attributes): string[] =>
  Object.keys(given).filter((name) => inertRules.has(name) && !["", "0", "PassThrough"].includes(given[name]!));

/**
 * Validates a subscription's attributes, and returns their canonical values.
 * @throws {SqsError}
 */
export const parseSubscriptionAttributes = (given: ReadonlyMap<string, string>): Attributes =>
  parse(subscriptionRules, "subscription", given);

export const mergeAttributes = (current: Attributes, changes: Attributes): Attributes =>
  Object.fromEntries(Object.entries({ ...current, ...changes }).filter(([, value]) => value !== ""));

/**
 * Checks a subscription's attributes as a whole.
 * @throws {SqsError} if they contradict each other or the queue.
 */
export function checkSubscription(queue: string, attributes: Attributes): void {
  compileFilterPolicy(attributes);
  const deadLetterQueue = deadLetterQueueOf(attributes);
  if (deadLetterQueue !== undefined && isFifoName(deadLetterQueue) !== isFifoName(queue))
    throw invalidValue("the queue of RedrivePolicy must be FIFO if the subscribed queue is, and only then");
}

/**
 * Reads the dead-letter queue from a subscription's `RedrivePolicy`.
 * @throws {SqsError}
 */
export function deadLetterQueueOf({ RedrivePolicy: text }: Attributes): string | undefined {
  if (text === undefined) return undefined;
  const arn = new Input(JSON.parse(text), "RedrivePolicy").text("deadLetterTargetArn");
  return nameOfArn(arn, "deadLetterTargetArn of RedrivePolicy");
}

/** Whether a repeated CreateTopic or Subscribe asks for attributes that differ from the existing ones. */
export const differs = (current: Attributes, given: Attributes): boolean =>
  Object.entries(given).some(([name, value]) => value !== (current[name] ?? ""));

function parse(rules: ReadonlyMap<string, Parse>, owner: string, given: ReadonlyMap<string, string>): Attributes {
  const parsed: Record<string, string> = {};
  for (const [name, text] of given) {
    const rule = rules.get(name);
    if (rule !== undefined) parsed[name] = rule(text, name);
    else if (text !== "") throw invalidValue(`Varve does not support the ${owner} attribute ${quoted(name)}`);
  }
  return parsed;
}
