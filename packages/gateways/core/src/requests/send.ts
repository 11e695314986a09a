// Passes the checked records of one request to a client's shared producer, within the caller's quota.

import {
  DeliveryError,
  type Producer,
  type ProducerRecord,
  partitionOfKey,
  type Receipt,
  type Settled,
  type Varve,
} from "@varve/client";
import { ClusterError, failureOf } from "@varve/model";
import type { Clock, TimeSlicer } from "@varve/runtime";
import type { RateQuota } from "@varve/security";
import type { ClusterView } from "../cluster-view.ts";
import { awaitQuota } from "../fairness/quota-wait.ts";
import { gatewayDeliveryMs } from "../limits.ts";
import { ProducerSlot, recordFaults } from "../publishing/producer-slot.ts";
import { lengthOf, producedBytes } from "../records/record-size.ts";
import type { WriteAccess } from "../records/write-access.ts";
import type { ActingClient } from "./acting-client.ts";
import { WriteWindows } from "./write-windows.ts";

export type Delivery = Receipt | DeliveryError;

export interface SendContext {
  readonly client: ActingClient;
  readonly cluster: Pick<ClusterView, "watchRequest">;
  readonly holder: string;
  readonly clock: Clock;
  readonly slicer: TimeSlicer;
  /** The caller's produce quota, or undefined if the brokers charge it. */
  readonly quota: RateQuota | undefined;
  readonly access: WriteAccess;
  readonly signal: AbortSignal | undefined;
}

interface Sent {
  readonly deliveries: Promise<readonly Delivery[]>;
}

interface Writer {
  readonly slot: ProducerSlot;
  readonly windows: WriteWindows;
}

/** How many records are sent between two checks of the clock. */
const sliceRecords = 256;
/** How many bytes are sent between two checks of the quota. */
const sliceBytes = 65_536;
/**
 * The buffer size of the shared producer. It exceeds what the requests' own memory budgets admit, so that the
 * records for an offline partition cannot make others wait.
 */
const sharedBufferBytes = 536_870_912;

/**
 * For each SDK client, its producer and its limits on bytes in flight. A request reports each record's result, so
 * unlike the `Publisher`'s, these producers go on after a failure.
 */
const writers = new WeakMap<Varve, Writer>();

/**
 * Resolves once each record is in the producer or has failed. If the caller's window for the topic is full, each
 * partition's records go through a window of their own, so that those of a stuck partition hold up no others.
 */
export function sendRecords(
  context: SendContext,
  topic: string,
  partitionCount: number,
  records: readonly ProducerRecord[],
): Promise<Sent> {
  if (!writerOf(context.client).windows.isFull(context.holder, topic)) return sendPart(context, topic, topic, records);
  const byPartition = Map.groupBy(records.keys(), (index) => {
    const { partition, key = null } = records[index]!;
    // The producer places a record without a key, and avoids stuck partitions.
    return partition ?? (key === null ? "any" : partitionOfKey(key, partitionCount));
  });
  const parts = [...byPartition].map(([partition, indexes]) => {
    const part = indexes.map((index) => records[index]!);
    return sendPart(context, topic, `${topic}/${partition}`, part);
  });
  return Promise.all(parts).then((sent) => ({ deliveries: inRequestOrder(sent, [...byPartition.values()].flat()) }));
}

/** @param indexes the position in the request of each record of `parts`. */
async function inRequestOrder(parts: readonly Sent[], indexes: readonly number[]): Promise<readonly Delivery[]> {
  const deliveries = (await Promise.all(parts.map((part) => part.deliveries))).flat();
  const ordered = new Array<Delivery>(indexes.length);
  for (const [at, index] of indexes.entries()) ordered[index] = deliveries[at]!;
  return ordered;
}

/** Sends records in order, once the caller's window of that name has space. */
async function sendPart(
  context: SendContext,
  topic: string,
  window: string,
  records: readonly ProducerRecord[],
): Promise<Sent> {
  const { client, holder, clock, slicer, access, signal } = context;
  const { slot, windows } = writerOf(client);
  let totalBytes = 0;
  for (const record of records) totalBytes += producedBytes(record, lengthOf);
  const leaveWindow = await windows.enter(holder, window, totalBytes);
  const quota = context.quota?.bytesPerSecond === Number.POSITIVE_INFINITY ? undefined : context.quota;
  const untilMs = clock.monotonicMs() + gatewayDeliveryMs;
  const results = new Results(records.length, leaveWindow);
  let mayReplace = true;
  let index = 0;
  while (index < records.length) {
    let producer: Producer | undefined;
    try {
      while (quota !== undefined && quota.delayMs() > 0) await throttle(context, quota, untilMs);
      signal?.throwIfAborted();
      const denial = access.recheck(records, index, sliceRecords);
      if (denial !== undefined) throw new ClusterError(denial.code, denial.message);
      producer = slot.producer;
      let hasSpace = true;
      let bytes = 0;
      do {
        const record = records[index]!;
        try {
          hasSpace = producer.post(topic, record, results.settledAt(index));
        } catch (error) {
          results.leave();
          if (failureOf(error).code !== "THROTTLING_QUOTA_EXCEEDED") throw error;
          hasSpace = false;
          break;
        }
        if (quota !== undefined) bytes += producedBytes(record);
      } while (++index < records.length && hasSpace && bytes < sliceBytes && index % sliceRecords !== 0);
      quota?.charge(bytes);
      if (index === records.length) break;
      if (!hasSpace) await producer.ready({ signal });
      else if (slicer.shouldYield) await slicer.yieldNow();
    } catch (error) {
      const { code, message } = failureOf(error);
      // The producer has failed for good or knows too many topics, perhaps through another caller.
      if (producer !== undefined && !signal?.aborted && !recordFaults.includes(code) && mayReplace) {
        slot.replace(producer);
        mayReplace = false;
        continue;
      }
      results.failFrom(index, new DeliveryError(code, message, { topic, partition: undefined, outcome: "refused" }));
      break;
    }
  }
  results.watch(context.cluster, topic);
  results.leave();
  return { deliveries: results.all };
}

function writerOf({ varve, isShared }: ActingClient): Writer {
  const writer = writers.get(varve) ?? {
    slot: new ProducerSlot(varve, isShared ? { bufferBytes: sharedBufferBytes } : {}),
    windows: new WriteWindows(),
  };
  writers.set(varve, writer);
  return writer;
}

/** Waits for a caller's produce quota. @throws {ClusterError} REQUEST_TIMED_OUT at the monotonic time `untilMs`. */
export async function throttle(
  { clock, signal }: Pick<SendContext, "clock" | "signal">,
  quota: RateQuota,
  untilMs: number,
): Promise<void> {
  if (await awaitQuota(clock, quota, untilMs, signal)) return;
  const cause = `the caller is over its producer_byte_rate quota of ${quota.bytesPerSecond} bytes per second`;
  throw new ClusterError("REQUEST_TIMED_OUT", `not sent in ${gatewayDeliveryMs} ms: ${cause}`);
}

class Results {
  readonly #deliveries: Delivery[];
  readonly #settled = Promise.withResolvers<readonly Delivery[]>();
  /** The count that must reach 0 before the results are complete: one for the sender, and one per record in flight. */
  #pending = 1;
  readonly #onSettled: () => void;
  #stopWatching: (() => void) | undefined;

  /**
   * Collects the results of `count` records.
   * @param onSettled is called once the producer holds none of the records, which can be after `all` resolves.
   */
  constructor(count: number, onSettled: () => void) {
    this.#onSettled = onSettled;
    this.#deliveries = new Array<Delivery>(count);
  }

  get all(): Promise<readonly Delivery[]> {
    return this.#settled.promise;
  }

  /** Returns the callback for the result of the record at `index`. If the record is not sent, call `leave` instead. */
  settledAt(index: number): Settled {
    this.#pending += 1;
    return (error, receipt) => {
      this.#deliveries[index] = error ?? receipt!;
      this.leave();
    };
  }

  failFrom(index: number, error: DeliveryError): void {
    this.#deliveries.fill(error, index);
  }

  /**
   * Stops waiting for results if the node is cut off from the cluster. The producer keeps trying, so the missing
   * outcomes are unknown.
   */
  watch(cluster: SendContext["cluster"], topic: string): void {
    this.#stopWatching = cluster.watchRequest?.(({ code, message }) => {
      const unknown = new DeliveryError(code, message, { topic, partition: undefined, outcome: "unknown" });
      this.#settled.resolve(Array.from(this.#deliveries, (delivery) => delivery ?? unknown));
    });
  }

  leave(): void {
    if (--this.#pending > 0) return;
    this.#stopWatching?.();
    this.#onSettled();
    this.#settled.resolve(this.#deliveries);
  }
}
