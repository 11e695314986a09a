// Applies acks and deadline changes, from unary calls and from streams.

import type { SettleResult } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import { sleep, statusNumbers } from "@varve/runtime";
import { invalidArgument, quoted, StatusError, statusOf } from "../errors.ts";
import { ackDeadlineSecondsMax, orderedAckWaitMs } from "../limits.ts";
import { requireRange } from "../names.ts";
import type { Call, Registries, Subscription } from "../resources/registries.ts";
import { encode } from "../wire/encode.ts";
import { errorInfo, rpcStatus } from "../wire/messages.ts";
import { type AckId, decodeAckId } from "./ack-id.ts";
import { ackTurns } from "./ack-order.ts";
import type { StreamDirectory } from "./stream-directory.ts";

const orderPollMsMin = 5;
const orderPollMsMax = 500;
/**
 * The most bytes of error details in a response, since clients limit the size of trailers. Without details,
 * clients apply the call's status to every ack id.
 */
const detailsBytesMax = 5_000;
const unordered = new ClusterError(
  "REQUEST_TIMED_OUT",
  "an earlier message with the same ordering key has not been acked yet",
);

/**
 * Applies acks and deadline changes. The methods take a subscription that the caller may read, and return one
 * result per ack id.
 */
export class Acknowledger {
  readonly #registries: Registries;
  readonly #streams: StreamDirectory;

  constructor(registries: Registries, streams: StreamDirectory) {
    this.#registries = registries;
    this.#streams = streams;
  }

  /**
   * Acknowledges messages.
   * @throws {StatusError} INVALID_ARGUMENT for a text that is no ack id, before any is applied.
   */
  async acknowledge(
    call: Call,
    subscription: Subscription,
    texts: readonly string[],
  ): Promise<readonly SettleResult[]> {
    const ackIds = texts.map(parseAckId);
    this.#streams.notify(subscription.name, ackIds, 0);
    const { subscriptions } = this.#registries;
    const isInOrder = ackIds.some(({ place }) => place?.previous !== undefined);
    // With exactly-once delivery, a message whose ack has succeeded must not return with an earlier one.
    if (isInOrder && subscription.attributes.isExactlyOnce) return this.#acknowledgeInTurn(call, subscription, ackIds);
    return subscriptions.settle(call.caller, subscription, ackIds.map(receiptOf), { kind: "accept", isInOrder });
  }

  /**
   * Sets the ack deadline of messages.
   * @param seconds 0 is a nack.
   */
  modifyDeadline(
    { caller }: Call,
    subscription: Subscription,
    texts: readonly string[],
    seconds: number,
  ): Promise<readonly SettleResult[]> {
    const lockMs = 1_000 * requireRange("the ack deadline in seconds", seconds, 0, ackDeadlineSecondsMax);
    const ackIds = texts.map(parseAckId);
    this.#streams.notify(subscription.name, ackIds, lockMs);
    const settlement = lockMs === 0 ? ({ kind: "release" } as const) : ({ kind: "renew", lockMs } as const);
    return this.#registries.subscriptions.settle(caller, subscription, ackIds.map(receiptOf), settlement);
  }

  /**
   * Stores acks in the order of their ordering keys. Requests can overtake each other, so an ack that is early
   * waits for a while.
   */
  async #acknowledgeInTurn(call: Call, subscription: Subscription, ackIds: readonly AckId[]): Promise<SettleResult[]> {
    const { gateway, subscriptions } = this.#registries;
    const { clock } = gateway.ports;
    const results = new Map<AckId, SettleResult>();
    const untilMs = clock.monotonicMs() + orderedAckWaitMs;
    const settle = (some: readonly AckId[], kind: "accept" | "return") =>
      some.length === 0 ? [] : subscriptions.settle(call.caller, subscription, some.map(receiptOf), { kind });
    for (let waiting = ackIds, pollMs = orderPollMsMin; ; pollMs = Math.min(2 * pollMs, orderPollMsMax)) {
      const places = waiting.map(({ place }) => place);
      const turns = await ackTurns(gateway, subscription, places, call.signal);
      const { now = [], wait = [], overtaken = [] } = Object.groupBy(waiting, (_, at) => turns[at]!);
      const [accepted] = await Promise.all([settle(now, "accept"), settle(overtaken, "return")]);
      for (const [at, ackId] of now.entries()) results.set(ackId, accepted[at]!);
      for (const ackId of overtaken) results.set(ackId, "stale");
      if (wait.length === 0 || clock.monotonicMs() >= untilMs) break;
      waiting = wait;
      await sleep(clock, pollMs, call.signal);
    }
    const early = subscription.attributes.isExactlyOnce ? unordered : "stale";
    return ackIds.map((ackId) => results.get(ackId) ?? early);
  }
}

/**
 * Throws, to fail a unary call, unless every ack id has succeeded. Without exactly-once delivery, an expired ack
 * id counts as a success.
 */
export function requireSettled(
  { attributes }: Subscription,
  ackIds: readonly string[],
  results: readonly SettleResult[],
): void {
  const failure = results.find((result) => typeof result !== "string");
  const cause = failure && `the ack ids can be sent again: ${statusOf(failure).message}`;
  if (!attributes.isExactlyOnce) {
    if (cause !== undefined) throw new StatusError("UNAVAILABLE", cause);
    if (results.includes("malformed")) throw notAnAckId(ackIds[results.indexOf("malformed")]!);
    return;
  }
  const metadata = new Map<string, string>();
  for (const [at, result] of results.entries()) {
    if (result === "done") continue;
    const transient = result === unordered ? "TRANSIENT_FAILURE_UNORDERED_ACK_ID" : "TRANSIENT_FAILURE";
    metadata.set(ackIds[at]!, typeof result === "string" ? "PERMANENT_FAILURE_INVALID_ACK_ID" : transient);
  }
  if (metadata.size === 0) return;
  // Clients take UNAVAILABLE for an outage, and give up the subscriber if it lasts. They repeat an ack after ABORTED too.
  const isOutage = results.some((result) => typeof result !== "string" && result !== unordered);
  const status = isOutage ? "UNAVAILABLE" : cause === undefined ? "INVALID_ARGUMENT" : "ABORTED";
  const message = cause ?? `${metadata.size} of ${results.length} ack ids have expired or are invalid`;
  const value = encode(errorInfo, { reason: "EXACTLY_ONCE_ACKID_FAILURE", domain: "pubsub.googleapis.com", metadata });
  const details = [{ typeUrl: "type.googleapis.com/google.rpc.ErrorInfo", value }];
  const encoded = encode(rpcStatus, { code: statusNumbers[status], message, details });
  throw new StatusError(status, message, encoded.length <= detailsBytesMax ? encoded : undefined);
}

function parseAckId(text: string): AckId {
  const ackId = decodeAckId(text);
  if (ackId === undefined) throw notAnAckId(text);
  return ackId;
}

function notAnAckId(text: string): StatusError {
  return invalidArgument(`${quoted(text)} is not an ack id`);
}

function receiptOf({ receipt }: AckId): string {
  return receipt;
}
