// Bounded waits for the ends of the logs, for commands that change subscriptions.

import type { ProtocolName } from "@varve/model";
import { sleep, withTimeout } from "@varve/runtime";
import type { BusCursor } from "../bus/contract.ts";
import type { Gateway } from "../gateway.ts";
import { gatewayRequestMs } from "../limits.ts";
import type { SubjectFilter } from "../subjects/subject-filter.ts";

/** The longest wait for an ending subscription to receive the messages that were acknowledged before its end. */
export const catchUpMs = 5_000;
const pollMsMax = 50;

/**
 * Finds the offsets at which new subscriptions start, like `bus.locate` but with a timeout.
 * @throws {ClusterError} REQUEST_TIMED_OUT; at shutdown.
 */
export async function locateWithin(
  { bus, ports }: Gateway,
  protocol: ProtocolName,
  filters: readonly SubjectFilter[],
  timeoutMs: number = gatewayRequestMs,
): Promise<BusCursor> {
  const message = "the topic for this subscription is unavailable";
  return withTimeout(ports.clock, timeoutMs, message, undefined, (signal) => bus.locate(protocol, filters, signal));
}

/**
 * Waits until a subscriber (`reader`) has been offered every record that was acknowledged before the call, but at
 * most `catchUpMs`.
 */
export async function catchUp(
  gateway: Gateway,
  protocol: ProtocolName,
  filters: readonly SubjectFilter[],
  reader: { cursor(): BusCursor },
  isAbandoned: () => boolean,
): Promise<void> {
  const { clock } = gateway.ports;
  const endMs = clock.monotonicMs() + catchUpMs;
  const ends = await locateWithin(gateway, protocol, filters, catchUpMs).catch((): BusCursor => []);
  for (let pollMs = 1; isBefore(reader.cursor(), ends); pollMs = Math.min(2 * pollMs, pollMsMax)) {
    if (isAbandoned() || clock.monotonicMs() >= endMs) return;
    await sleep(clock, pollMs);
  }
}

function isBefore(cursor: BusCursor, ends: BusCursor): boolean {
  return ends.some((end) =>
    cursor.some(
      ({ topicId, offsets }) =>
        topicId === end.topicId && end.offsets.some((offset, at) => (offsets[at] ?? 0) < offset),
    ),
  );
}
