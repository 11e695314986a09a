// Produces the records of one request for a caller, and reports what became of each.

import { DeliveryError, type ProducerRecord, type Receipt, type Settled } from "@varve/client";
import { ClusterError, type Failure, failureOf, queueHeaders } from "@varve/model";
import { type EnvelopeJob, RecordRules } from "@varve/record";
import { TimeSlicer } from "@varve/runtime";
import type { Session } from "@varve/security";
import type { ClientLease } from "../client-pool.ts";
import type { Gateway } from "../gateway.ts";
import type { KnownTopic } from "../options.ts";
import { RecordError } from "./record-error.ts";
import { type TraceHeaders, withTrace } from "./trace-context.ts";

export interface GatewayRecord extends ProducerRecord {
  /** Queues deliver the record no earlier than this long from now. */
  readonly delayMs?: number | undefined;
  readonly job?: EnvelopeJob | undefined;
}

export type Delivery = Receipt | DeliveryError;

export interface ProduceOptions {
  /** Stops the sending. Records that were sent before are still awaited. */
  readonly signal?: AbortSignal | undefined;
  /** The request's trace context, for records that have none. */
  readonly trace?: TraceHeaders | undefined;
}

/** The clock is read once per this many records. */
const sliceRecords = 256;

/**
 * Checks all records, then sends them in order with acks=all.
 * @returns one result per record, once each is stored or has failed.
 * @throws {RecordError} or another `ClusterError`, only if nothing was sent.
 */
export async function produceRecords(
  gateway: Gateway,
  caller: Pick<Session<unknown>, "principal" | "permissions">,
  topic: string,
  records: readonly GatewayRecord[],
  { signal, trace }: ProduceOptions = {},
): Promise<readonly Delivery[]> {
  // The leaders check again. This check keeps `gateway.topic` from revealing a topic.
  const denial = caller.permissions.check("write", { type: "topic", name: topic });
  if (denial !== undefined) throw new ClusterError(denial.code, denial.message);
  const { clock } = gateway.ports;
  const check = recordCheck(await gateway.topic(topic), clock.wallMs());
  const lease = await gateway.acquire(caller.principal);
  const slicer = new TimeSlicer(clock);
  const jobIds = new Map<number, string>();
  // Not awaited: a suspended function would keep the records alive until their acks, at a cost in garbage collection.
  return checkAll(lease, topic, records, check, slicer, trace, jobIds)
    .then((checked) => send(lease, topic, checked, slicer, signal))
    .then((deliveries) => withJobIds(deliveries, jobIds))
    .finally(() => lease[Symbol.dispose]());
}

type RecordCheck = (record: ProducerRecord) => Failure | undefined;

function recordCheck({ partitionCount, config }: KnownTopic, nowMs: number): RecordCheck {
  const rules = new RecordRules(config, () => nowMs);
  return (record) => {
    const { partition } = record;
    if (partition === undefined || partition < partitionCount) return rules.check(record);
    return {
      code: "INVALID_RECORD",
      message: `there is no partition ${partition}; the topic has partitions 0 to ${partitionCount - 1}`,
    };
  };
}

async function checkAll(
  lease: ClientLease,
  topic: string,
  records: readonly GatewayRecord[],
  check: RecordCheck,
  slicer: TimeSlicer,
  trace: TraceHeaders | undefined,
  jobIds: Map<number, string>,
): Promise<readonly ProducerRecord[]> {
  const checked: ProducerRecord[] = [];
  for (const given of records) {
    const record =
      (given.delayMs ?? given.job) === undefined ? given : await toJob(lease, topic, given, checked.length);
    if (given.job?.jobId !== undefined || given.job?.keepResult) jobIds.set(checked.length, jobIdOf(record));
    const failure = check(record);
    if (failure !== undefined) throw new RecordError(failure.code, checked.length, failure.message);
    const traced = trace && withTrace(record, trace);
    // A record that fits its topic only without the trace context is stored without it.
    if (
      checked.push(traced !== undefined && check(traced) === undefined ? traced : record) % sliceRecords === 0 &&
      slicer.shouldYield
    )
      await slicer.yieldNow();
  }
  return checked;
}

function jobIdOf({ headers }: ProducerRecord): string {
  return (headers as readonly (readonly [string, string])[]).findLast(([name]) => name === queueHeaders.jobId)![1];
}

function withJobIds(deliveries: readonly Delivery[], jobIds: ReadonlyMap<number, string>): readonly Delivery[] {
  if (jobIds.size === 0) return deliveries;
  return deliveries.map((each, at) =>
    each instanceof DeliveryError || !jobIds.has(at) ? each : { ...each, jobId: jobIds.get(at)! },
  );
}

async function toJob(
  { varve }: ClientLease,
  topic: string,
  { delayMs, job, ...record }: GatewayRecord,
  index: number,
): Promise<ProducerRecord> {
  try {
    return await varve.delayed(topic, record, { delayMs, ...job });
  } catch (error) {
    const { code, message } = failureOf(error);
    throw code === "INVALID_REQUEST" || code === "INVALID_CONFIG"
      ? new RecordError("INVALID_RECORD", index, message)
      : error;
  }
}

async function send(
  lease: ClientLease,
  topic: string,
  records: readonly ProducerRecord[],
  slicer: TimeSlicer,
  signal: AbortSignal | undefined,
): Promise<readonly Delivery[]> {
  const { producer } = lease;
  const deliveries = new Array<Delivery>(records.length);
  const allSettled = Promise.withResolvers<readonly Delivery[]>();
  // One for the loop below, and one per record in flight.
  let pending = 1;
  const settledAt =
    (index: number): Settled =>
    (error, receipt) => {
      deliveries[index] = error ?? receipt!;
      if (--pending === 0) allSettled.resolve(deliveries);
    };
  let index = 0;
  while (index < records.length) {
    try {
      await producer.ready({ signal });
      let hasSpace = true;
      do {
        pending += 1;
        try {
          hasSpace = producer.post(topic, records[index]!, settledAt(index));
        } catch (error) {
          pending -= 1;
          // Another request has filled the buffer since `ready` resolved.
          if (failureOf(error).code === "THROTTLING_QUOTA_EXCEEDED") break;
          throw error;
        }
      } while (++index < records.length && hasSpace && index % sliceRecords !== 0);
      if (index < records.length && slicer.shouldYield) await slicer.yieldNow();
    } catch (error) {
      const { code, message } = failureOf(error);
      if (!signal?.aborted) lease.replaceProducer(producer);
      deliveries.fill(new DeliveryError(code, message, { topic, partition: undefined, outcome: "refused" }), index);
      break;
    }
  }
  if (--pending === 0) allSettled.resolve(deliveries);
  return allSettled.promise;
}
