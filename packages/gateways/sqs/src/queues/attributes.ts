// The attributes that a client can set on a queue: their defaults, and AWS's rules for their values.

import { tryParseJson } from "@varve/model";
import { invalidValue, quoted, SqsError } from "../errors.ts";
import {
  sqsDelaySecondsMax,
  sqsMessageBytesMax,
  sqsReceiveCountMax,
  sqsVisibilitySecondsMax,
  sqsWaitSecondsMax,
} from "../limits.ts";
import { isAllowedText } from "../wire/bytes.ts";
import { Input, integerOf } from "../wire/input.ts";
import { isFifoName, nameOfArn } from "./names.ts";

interface Rule {
  /**
   * Validates an attribute's value.
   * @returns its canonical form; "" removes the attribute.
   * @throws {SqsError}
   */
  parse(text: string, name: string): string;
  readonly default?: string;
  readonly isFifoOnly?: boolean;
  /** Whether the attribute has no effect, and is only stored for tools that compare it. */
  readonly isInert?: boolean;
}

export interface RedrivePolicy {
  readonly deadLetterTargetArn: string;
  readonly maxReceiveCount: number;
}

interface RedriveAllowPolicy {
  readonly redrivePermission: string;
  readonly sourceQueueArns?: readonly string[];
}

const policyLengthMax = 8_192;
const sourceQueuesMax = 10;
const defaultReceiveCount = 10;

const badValue = (name: string, rule: string): SqsError =>
  new SqsError("InvalidAttributeValue", `invalid value for the parameter ${name}: it must be ${rule}`);

const integer =
  (min: number, max: number): Rule["parse"] =>
  (text, name) => {
    const value = integerOf(text, min, max);
    if (value === undefined) throw badValue(name, `an integer from ${min} to ${max}`);
    return String(value);
  };

const oneOf =
  (...choices: string[]): Rule["parse"] =>
  (text, name) => {
    const choice = choices.find((one) => one.toLowerCase() === text.toLowerCase());
    if (choice === undefined) throw badValue(name, choices.join(" or "));
    return choice;
  };

const boolean = oneOf("true", "false");

function anyText(text: string, name: string): string {
  if (text.length > policyLengthMax || !isAllowedText(text))
    throw badValue(name, `text of at most ${policyLengthMax} characters`);
  return text;
}

/**
 * Builds the parser of an attribute that holds JSON.
 * @param read returns what to store in place of the client's text, if anything.
 */
const json =
  (read: (input: Input) => object | undefined): Rule["parse"] =>
  (text, name) => {
    if (anyText(text, name) === "") return "";
    const value = tryParseJson(text);
    if (value === undefined) throw badValue(name, "a JSON object");
    const canonical = read(new Input(value, name));
    return canonical === undefined ? text : JSON.stringify(canonical);
  };

function readRedrivePolicy(input: Input): RedrivePolicy {
  const deadLetterTargetArn = input.text("deadLetterTargetArn") ?? "";
  nameOfArn(deadLetterTargetArn, "deadLetterTargetArn of RedrivePolicy");
  const maxReceiveCount = input.integer("maxReceiveCount", 1, sqsReceiveCountMax) ?? defaultReceiveCount;
  return { deadLetterTargetArn, maxReceiveCount };
}

function readRedriveAllowPolicy(input: Input): RedriveAllowPolicy {
  const parsePermission = oneOf("allowAll", "denyAll", "byQueue");
  const redrivePermission = parsePermission(input.text("redrivePermission") ?? "", "redrivePermission");
  const sourceQueueArns = input.texts("sourceQueueArns");
  for (const arn of sourceQueueArns) nameOfArn(arn, "an item of sourceQueueArns");
  if (sourceQueueArns.length > sourceQueuesMax || sourceQueueArns.length > 0 !== (redrivePermission === "byQueue"))
    throw invalidValue(`byQueue needs 1 to ${sourceQueuesMax} sourceQueueArns, and other permissions take none`);
  return sourceQueueArns.length > 0 ? { redrivePermission, sourceQueueArns } : { redrivePermission };
}

export type AttributeName =
  | "DelaySeconds"
  | "MaximumMessageSize"
  | "MessageRetentionPeriod"
  | "ReceiveMessageWaitTimeSeconds"
  | "VisibilityTimeout"
  | "RedrivePolicy"
  | "RedriveAllowPolicy"
  | "FifoQueue"
  | "ContentBasedDeduplication"
  | "DeduplicationScope"
  | "FifoThroughputLimit"
  | "Policy"
  | "KmsMasterKeyId"
  | "KmsDataKeyReusePeriodSeconds"
  | "SqsManagedSseEnabled";

export const rules: Readonly<Record<AttributeName, Rule>> = {
  DelaySeconds: { parse: integer(0, sqsDelaySecondsMax), default: "0" },
  MaximumMessageSize: { parse: integer(1_024, sqsMessageBytesMax), default: String(sqsMessageBytesMax) },
  MessageRetentionPeriod: { parse: integer(60, 1_209_600), default: "345600" },
  ReceiveMessageWaitTimeSeconds: { parse: integer(0, sqsWaitSecondsMax), default: "0" },
  VisibilityTimeout: { parse: integer(0, sqsVisibilitySecondsMax), default: "30" },
  RedrivePolicy: { parse: json(readRedrivePolicy) },
  RedriveAllowPolicy: { parse: json(readRedriveAllowPolicy) },
  FifoQueue: { parse: boolean, default: "true", isFifoOnly: true },
  ContentBasedDeduplication: { parse: boolean, default: "false", isFifoOnly: true },
  DeduplicationScope: { parse: oneOf("queue", "messageGroup"), default: "queue", isFifoOnly: true },
  FifoThroughputLimit: {
    parse: oneOf("perQueue", "perMessageGroupId"),
    default: "perQueue",
    isFifoOnly: true,
    isInert: true,
  },
  // Its Allow statements are inert. `Policies` applies its Deny statements.
  Policy: { parse: json(() => undefined), isInert: true },
  KmsMasterKeyId: { parse: anyText, isInert: true },
  KmsDataKeyReusePeriodSeconds: { parse: integer(60, 86_400), isInert: true },
  SqsManagedSseEnabled: { parse: boolean, default: "false", isInert: true },
};

export type QueueAttributes = { readonly [Name in AttributeName]?: string };

export const isAttributeName = (name: string): name is AttributeName => Object.hasOwn(rules, name);

export const unknownAttribute = (name: string): SqsError =>
  new SqsError("InvalidAttributeName", `unknown attribute ${quoted(name)}`);

export function defaultAttributes(queueName: string): QueueAttributes {
  return Object.fromEntries(
    Object.entries(rules)
      .filter(([, rule]) => rule.default !== undefined && (isFifoName(queueName) || !rule.isFifoOnly))
      .map(([name, rule]) => [name, rule.default]),
  );
}

/**
 * Validates a queue's attributes.
 * @returns canonical values, of which "" removes its attribute.
 * @throws {SqsError}
 */
export function parseAttributes(queueName: string, given: ReadonlyMap<string, string>): QueueAttributes {
  const isFifo = isFifoName(queueName);
  const parsed: { [Name in AttributeName]?: string } = {};
  for (const [name, text] of given) {
    if (!isAttributeName(name)) throw unknownAttribute(name);
    const rule = rules[name];
    const value = rule.parse(text, name);
    if (name === "FifoQueue" && value !== String(isFifo))
      throw invalidValue("FifoQueue must be true if the queue's name ends with .fifo, and only then");
    if (isFifo || !rule.isFifoOnly) parsed[name] = value;
    else if (name !== "FifoQueue") throw unknownAttribute(name);
  }
  return parsed;
}

/** The names of the given attributes that ask for something which Varve does not do. */
export function inertAttributesOf(given: QueueAttributes): AttributeName[] {
  return (Object.keys(given) as AttributeName[]).filter(
    (name) => rules[name].isInert && given[name] !== (rules[name].default ?? ""),
  );
}

/**
 * Applies changes to a queue's attributes.
 * @throws {SqsError} if the result contradicts itself.
 */
export function mergeAttributes(current: QueueAttributes, changes: QueueAttributes): QueueAttributes {
  const merged: QueueAttributes = Object.fromEntries(
    Object.entries({ ...current, ...changes }).filter(([, value]) => value !== ""),
  );
  if (merged.FifoThroughputLimit === "perMessageGroupId" && merged.DeduplicationScope !== "messageGroup")
    throw badValue("FifoThroughputLimit", "perQueue unless DeduplicationScope is messageGroup");
  return merged;
}

export function redrivePolicyOf({ RedrivePolicy: text }: QueueAttributes): RedrivePolicy | undefined {
  return text ? (JSON.parse(text) as RedrivePolicy) : undefined;
}

export function deadLetterQueueOf(attributes: QueueAttributes): string | undefined {
  const policy = redrivePolicyOf(attributes);
  return policy && nameOfArn(policy.deadLetterTargetArn, "deadLetterTargetArn");
}

/** Whether a queue with these attributes may be the dead-letter queue of `source`. */
export function allowsSource({ RedriveAllowPolicy: text }: QueueAttributes, source: string): boolean {
  if (text === undefined) return true;
  const { redrivePermission, sourceQueueArns = [] } = JSON.parse(text) as RedriveAllowPolicy;
  return redrivePermission === "allowAll" || sourceQueueArns.some((arn) => arn.endsWith(`:${source}`));
}
