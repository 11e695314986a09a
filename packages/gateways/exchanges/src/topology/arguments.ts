// Parses the arguments of declarations, and compares a redeclaration by RabbitMQ's rules and in its words.

import type { ExchangeSpec, QueueSpec, QueueType } from "../contract.ts";
import { ExchangeError, InequivalentError } from "../errors.ts";
import type { HeaderTable, HeaderValue } from "../message/message.ts";
import type { QueueRules, StreamRules } from "./contract.ts";
import { describe, isSecretName } from "./names.ts";
import { argumentOf, type Policy, valuesEqual, valueText } from "./values.ts";

const routingTypes = ["direct", "fanout", "topic", "headers"] as const;
export const hashType = "x-consistent-hash";
export const localRandomType = "x-local-random";
export type RoutingType = (typeof routingTypes)[number] | typeof hashType | typeof localRandomType;
export const delayedType = "x-delayed-message";

/** The longest duration in a queue argument, which is RabbitMQ's limit of ten years. */
const durationMsMax = 315_360_000_000;
/** The default delivery limit of a quorum queue, as in RabbitMQ 4. */
const quorumDeliveryLimit = 20;
const effectiveQueueArguments = [
  "x-message-ttl",
  "x-expires",
  "x-max-length",
  "x-max-length-bytes",
  "x-overflow",
  "x-dead-letter-exchange",
  "x-dead-letter-routing-key",
  "x-dead-letter-strategy",
  "x-delivery-limit",
  "x-max-priority",
  "x-single-active-consumer",
];
export const streamArguments: readonly string[] = [
  "x-max-age",
  "x-max-length-bytes",
  "x-stream-max-segment-size-bytes",
];
const hashArguments = ["hash-header", "hash-property"];
const hashProperties = ["message_id", "correlation_id", "timestamp"] as const;
const ageUnitsMs = { s: 1_000, m: 60_000, h: 3_600_000, D: 86_400_000, M: 2_592_000_000, Y: 31_536_000_000 };
/**
 * The argument that limits how long a delivery may await its ack. Unlike other effective arguments, a
 * redeclaration need not repeat it.
 */
export const consumerTimeoutArgument = "x-consumer-timeout";
/**
 * The queue arguments that a redeclaration must repeat. RabbitMQ also compares `x-queue-type`, but classic and
 * quorum queues are the same here.
 */
export const comparedQueueArguments: readonly string[] = [
  ...effectiveQueueArguments,
  "x-max-in-memory-length",
  "x-max-in-memory-bytes",
  "x-queue-mode",
  "x-queue-version",
  "x-quorum-initial-group-size",
];

const defaultRules: QueueRules = { overflow: "drop-head", maxPriority: 0, isSingleActiveConsumer: false };
/** The rules of a queue that a client has used without declaring it. Such a queue has the priorities of JMS, 0 to 9. */
export const implicitRules: QueueRules = { ...defaultRules, maxPriority: 9, defaultPriority: 4 };

/** Reads the arguments of one declaration. Each method throws "precondition" for a bad value. */
class ArgumentReader {
  readonly #table: HeaderTable;
  readonly #subject: string;

  constructor(table: HeaderTable, subject: string, policy: Policy = {}) {
    this.#table = [...Object.entries(policy), ...table];
    this.#subject = subject;
  }

  /** Reads an argument without validating it, since stored declarations may have it with any value. */
  unchecked(name: string): HeaderValue | undefined {
    return argumentOf(this.#table, name);
  }

  integer(name: string, min: number, max: number = Number.MAX_SAFE_INTEGER): number | undefined {
    const value = argumentOf(this.#table, name);
    if (value === undefined) return undefined;
    const number = typeof value === "bigint" || typeof value === "number" ? Number(value) : Number.NaN;
    if (Number.isInteger(number) && number >= min && number <= max) return number;
    throw this.invalid(name, `expected an integer from ${min} to ${max}`);
  }

  text(name: string): string | undefined {
    const value = argumentOf(this.#table, name);
    if (value === undefined || (typeof value === "string" && value.length <= 255)) return value;
    throw this.invalid(name, "expected a string of at most 255 characters");
  }

  ageMs(name: string): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const ageMs = ageMsOf(text);
    if (ageMs !== undefined && ageMs > 0) return ageMs;
    throw this.invalid(name, "expected a positive number and one of the units s, m, h, D, M and Y");
  }

  choice<Choice extends string | boolean>(name: string, choices: readonly Choice[]): Choice | undefined {
    const value = argumentOf(this.#table, name) as Choice | undefined;
    if (value === undefined || choices.includes(value)) return value;
    throw this.invalid(name, `expected one of ${choices.join(", ")}`);
  }

  invalid(name: string, problem: string): ExchangeError {
    return new ExchangeError("precondition", `invalid arg '${name}' for ${this.#subject}: ${problem}`);
  }
}

/**
 * The default delivery limit to store with a new quorum queue. There is none without a dead-letter exchange, since
 * the limit would drop messages.
 */
export function defaultDeliveryLimitOf(queue: QueueSpec): number | undefined {
  const read = new ArgumentReader(queue.arguments, queue.name, queue.policy);
  const isWanted =
    read.unchecked("x-queue-type") === "quorum" &&
    read.unchecked("x-dead-letter-exchange") !== undefined &&
    read.unchecked("x-delivery-limit") === undefined;
  return isWanted && !queue.isExclusive ? quorumDeliveryLimit : undefined;
}

/**
 * Parses a queue's arguments into the rules that apply to it.
 * @throws {ExchangeError} "precondition"
 */
export function queueRulesOf(
  virtualHost: string,
  queue: QueueSpec & { readonly defaultDeliveryLimit?: number | undefined },
): QueueRules {
  if (queue.arguments.length === 0 && queue.policy === undefined) return defaultRules;
  const read = new ArgumentReader(queue.arguments, describe("queue", virtualHost, queue.name), queue.policy);
  // RabbitMQ exports "undefined" for the default type.
  if (read.text("x-queue-type") !== "undefined") read.choice("x-queue-type", ["classic", "quorum", "stream"]);
  if (queueTypeOf(queue) === "stream") return { ...defaultRules, stream: streamRulesOf(read, queue) };
  const ownLimit = read.integer("x-delivery-limit", -1);
  const deliveryLimit = ownLimit ?? queue.defaultDeliveryLimit;
  const rules: QueueRules = {
    messageTtlMs: read.integer("x-message-ttl", 0, durationMsMax),
    expiresMs: read.integer("x-expires", 1, durationMsMax),
    maxLength: read.integer("x-max-length", 0),
    maxLengthBytes: read.integer("x-max-length-bytes", 0),
    overflow: read.choice("x-overflow", ["drop-head", "reject-publish", "reject-publish-dlx"] as const) ?? "drop-head",
    deadLetterExchange: read.text("x-dead-letter-exchange"),
    deadLetterRoutingKey: read.text("x-dead-letter-routing-key"),
    keepsDeadLetters: read.unchecked("x-dead-letter-strategy") === "at-least-once",
    deliveryLimit: deliveryLimit === -1 ? undefined : deliveryLimit,
    isLimitByDefault: ownLimit === undefined && queue.defaultDeliveryLimit !== undefined,
    consumerTimeoutMs: timeoutOf(read.unchecked(consumerTimeoutArgument)),
    maxPriority: read.integer("x-max-priority", 0, 255) ?? 0,
    isSingleActiveConsumer: read.choice("x-single-active-consumer", [true, false]) ?? false,
    hasTakeovers: read.unchecked("x-single-active-consumer") === true && read.unchecked("x-queue-type") === "quorum",
  };
  if (rules.deadLetterRoutingKey !== undefined && rules.deadLetterExchange === undefined)
    throw read.invalid("x-dead-letter-routing-key", "it needs x-dead-letter-exchange");
  return rules;
}

/** Parses a stream's maximum age, such as `7D`, into milliseconds. */
export function ageMsOf(text: string): number | undefined {
  const [, count, unit] = /^(\d+)([smhDMY])$/.exec(text) ?? [];
  const ageMs = Number(count) * ageUnitsMs[unit as keyof typeof ageUnitsMs];
  return Number.isSafeInteger(ageMs) ? ageMs : undefined;
}

export function queueTypeOf({ arguments: table }: Pick<QueueSpec, "arguments">): QueueType {
  const type = argumentOf(table, "x-queue-type");
  return type === "quorum" || type === "stream" ? type : "classic";
}

function streamRulesOf(read: ArgumentReader, queue: QueueSpec): StreamRules {
  if (!queue.isDurable || queue.isExclusive || queue.isAutoDelete || isSecretName(queue.name))
    throw read.invalid("x-queue-type", "a stream must be named and durable, and neither exclusive nor auto-delete");
  for (const name of [...effectiveQueueArguments, consumerTimeoutArgument])
    if (!streamArguments.includes(name) && read.unchecked(name) !== undefined)
      throw read.invalid(name, "a stream does not take it");
  return {
    maxAgeMs: read.ageMs("x-max-age"),
    maxBytes: read.integer("x-max-length-bytes", 0),
    segmentBytes: read.integer("x-stream-max-segment-size-bytes", 0),
  };
}

function timeoutOf(value: HeaderValue | undefined): number | undefined {
  const isNumeric = typeof value === "bigint" || typeof value === "number" || typeof value === "string";
  return isNumeric && Number(value) >= 1 ? Math.min(Math.ceil(Number(value)), durationMsMax) : undefined;
}

/** The `x-consumer-timeout` among a consumer's arguments, in milliseconds. Undefined unless it is valid. */
export function consumerTimeoutOf(table: HeaderTable = []): number | undefined {
  return timeoutOf(argumentOf(table, consumerTimeoutArgument));
}

export interface ExchangeRules {
  readonly routing: RoutingType;
  readonly alternate: string | undefined;
  /** The header that a consistent-hash exchange hashes in place of the routing key. */
  readonly hashHeader?: string | undefined;
  readonly hashProperty?: (typeof hashProperties)[number] | undefined;
}

/**
 * Parses an exchange's type and arguments.
 * @throws {ExchangeError} "invalid" for an unknown type; "precondition"
 */
export function exchangeRulesOf(virtualHost: string, exchange: ExchangeSpec): ExchangeRules {
  const read = new ArgumentReader(
    exchange.arguments,
    describe("exchange", virtualHost, exchange.name),
    exchange.policy,
  );
  const alternate = read.text("alternate-exchange");
  if (exchange.type === delayedType) {
    const routing = read.choice("x-delayed-type", routingTypes);
    if (routing === undefined) throw read.invalid("x-delayed-type", `an ${delayedType} exchange needs it`);
    return { routing, alternate };
  }
  if (exchange.type === hashType) {
    const [hashHeader, hashProperty] = [read.text("hash-header"), read.choice("hash-property", hashProperties)];
    if (hashHeader !== undefined && hashProperty !== undefined)
      throw read.invalid("hash-property", "it cannot be combined with hash-header");
    return { routing: hashType, alternate, hashHeader, hashProperty };
  }
  if (exchange.type === localRandomType) return { routing: localRandomType, alternate };
  const routing = routingTypes.find((type) => type === exchange.type);
  if (routing !== undefined) return { routing, alternate };
  const known = [...routingTypes, delayedType, hashType, localRandomType].join(", ");
  throw new ExchangeError("invalid", `unknown exchange type '${exchange.type.slice(0, 255)}'; the types are ${known}`);
}

/**
 * Validates the arguments of a binding on a headers exchange.
 * @throws {ExchangeError} "precondition"
 */
export function checkHeadersBinding(table: HeaderTable): void {
  new ArgumentReader(table, "a binding").choice("x-match", ["all", "any", "all-with-x", "any-with-x"]);
}

export function ignoredQueueArguments(table: HeaderTable): string[] {
  const isStream = queueTypeOf({ arguments: table }) === "stream";
  const effective = isStream ? ["x-queue-type", ...streamArguments] : effectiveQueueArguments;
  const isIgnored = ([name, value]: HeaderTable[number]) => {
    if (name === consumerTimeoutArgument) return timeoutOf(value) === undefined;
    if (name === "x-dead-letter-strategy") return value !== "at-least-once" && value !== "at-most-once";
    return !effective.includes(name);
  };
  return table.filter(isIgnored).map(([name]) => name);
}

/**
 * Lists a binding's arguments that have no effect. Only a headers exchange reads any, and it compares `x-`
 * arguments only if `x-match` says so.
 */
export function ignoredBindingArguments(routing: RoutingType | undefined, table: HeaderTable): string[] {
  const names = table.map(([name]) => name);
  if (routing !== "headers") return names;
  const mode = argumentOf(table, "x-match");
  if (mode === "all-with-x" || mode === "any-with-x") return [];
  return names.filter((name) => name.startsWith("x-") && name !== "x-match");
}

export function ignoredExchangeArguments({ type, arguments: table }: ExchangeSpec): string[] {
  return table.map(([name]) => name).filter((name) => !exchangeArgumentsOf(type).includes(name));
}

function exchangeArgumentsOf(type: string): string[] {
  return [
    "alternate-exchange",
    ...(type === delayedType ? ["x-delayed-type"] : type === hashType ? hashArguments : []),
  ];
}

/**
 * Checks that a redeclaration matches the existing queue.
 * @throws {ExchangeError} "precondition"
 */
export function requireEquivalentQueue(virtualHost: string, received: QueueSpec, current: QueueSpec): void {
  const compare = comparer(describe("queue", virtualHost, current.name));
  if (!current.isExclusive) compare("durable", received.isDurable, current.isDurable);
  compare("auto_delete", received.isAutoDelete, current.isAutoDelete);
  const isStream = queueTypeOf(current) === "stream";
  if (isStream || queueTypeOf(received) === "stream")
    compare("x-queue-type", queueTypeOf(received), queueTypeOf(current));
  for (const name of isStream ? streamArguments : comparedQueueArguments)
    compare(name, argumentOf(received.arguments, name), argumentOf(current.arguments, name));
}

/**
 * Checks that a redeclaration matches the existing exchange.
 * @throws {ExchangeError} "precondition"
 */
export function requireEquivalentExchange(virtualHost: string, received: ExchangeSpec, current: ExchangeSpec): void {
  const compare = comparer(describe("exchange", virtualHost, current.name));
  compare("type", received.type, current.type);
  compare("durable", received.isDurable, current.isDurable);
  compare("auto_delete", received.isAutoDelete, current.isAutoDelete);
  compare("internal", received.isInternal, current.isInternal);
  for (const name of exchangeArgumentsOf(current.type))
    compare(name, argumentOf(received.arguments, name), argumentOf(current.arguments, name));
}

function comparer(subject: string) {
  const show = (value: HeaderValue | undefined) =>
    value === undefined ? "none" : `'${valueText(value).slice(0, 255)}'`;
  return (name: string, received: HeaderValue | undefined, current: HeaderValue | undefined): void => {
    if (valuesEqual(received, current)) return;
    const difference = `received ${show(received)} but current is ${show(current)}`;
    throw new InequivalentError(`inequivalent arg '${name}' for ${subject}: ${difference}`);
  };
}
