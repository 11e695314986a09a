// Produces the records of one request for a caller, and reports what became of each.

import { DeliveryError, type ProducerRecord } from "@varve/client";
import { type Failure, failureOf, queueHeaders, stepJobProblem } from "@varve/model";
import { RecordRules } from "@varve/record";
import { TimeSlicer } from "@varve/runtime";
import type { Session } from "@varve/security";
import type { ClientLease } from "../client-pool.ts";
import { holderOf } from "../fairness/fair-pool.ts";
import type { Gateway } from "../gateway.ts";
import type { KnownTopic } from "../options.ts";
import type { GatewayRecord } from "../records/gateway-record.ts";
import { RecordError } from "../records/record-error.ts";
import { type TraceHeaders, withTrace } from "../records/trace-context.ts";
import { WriteAccess } from "../records/write-access.ts";
import { actingClient } from "./acting-client.ts";
import { type Delivery, sendRecords } from "./send.ts";

export type RecordWriter = Pick<Session<unknown>, "principal" | "permissions" | "produceQuota">;

export interface Submission {
  /** Resolves with one result per record, once each is stored or has failed. Never rejects. */
  readonly deliveries: Promise<readonly Delivery[]>;
}

export interface ProduceOptions {
  /** Stops the sending of further records. Those that were sent before are still awaited. */
  readonly signal?: AbortSignal | undefined;
  /** The request's trace context, for records that have none. */
  readonly trace?: TraceHeaders | undefined;
}

/** How many records are handled between two checks of the clock. */
const sliceRecords = 256;

/**
 * Checks all records, then sends them in order with acks=all.
 * @returns one result per record, once each is stored or has failed.
 * @throws {RecordError} or another `ClusterError`, only if nothing was sent.
 */
export function produceRecords(
  gateway: Gateway,
  caller: RecordWriter,
  topic: string,
  records: readonly GatewayRecord[],
  options?: ProduceOptions,
): Promise<readonly Delivery[]> {
  // Not awaited: a suspended function would keep the records alive until their acks, at a cost in garbage collection.
  return submitRecords(gateway, caller, topic, records, options).then(({ deliveries }) => deliveries);
}

/**
 * Checks and sends records like `produceRecords`, but resolves as soon as they have their place in the order of
 * the node's writes.
 */
export async function submitRecords(
  gateway: Gateway,
  caller: RecordWriter,
  topic: string,
  records: readonly GatewayRecord[],
  { signal, trace }: ProduceOptions = {},
): Promise<Submission> {
  const { principal, permissions, produceQuota } = caller;
  const access = new WriteAccess(permissions, topic, gateway.routes);
  access.requireTopic();
  const { cluster } = gateway;
  const { clock } = gateway.ports;
  const known = await gateway.topic(topic);
  const check = recordCheck(known, clock.wallMs());
  const client = await actingClient(gateway, principal, [topic], signal);
  const slicer = new TimeSlicer(clock);
  const jobIds = new Map<number, string>();
  try {
    if (access.isLimited) await access.requireEach(records, known.config["retention.ms"], clock.wallMs(), slicer);
    const checked = await checkAll(client, topic, records, check, slicer, trace, jobIds);
    const quota = client.isShared ? produceQuota : undefined;
    const holder = holderOf(principal);
    const context = { client, cluster, holder, clock, slicer, quota, access, signal };
    const sent = await sendRecords(context, topic, known.partitionCount, checked);
    return { deliveries: finish(sent.deliveries, jobIds, client) };
  } catch (error) {
    client[Symbol.dispose]();
    throw error;
  }
}

/**
 * Awaits the records' results, and releases the client. It is separate from `submitRecords`, whose closures would
 * keep the records alive.
 */
async function finish(
  deliveries: Promise<readonly Delivery[]>,
  jobIds: ReadonlyMap<number, string>,
  client: Disposable,
): Promise<readonly Delivery[]> {
  using _client = client;
  return withJobIds(await deliveries, jobIds);
}

type RecordCheck = (record: ProducerRecord) => Failure | undefined;

export function recordCheck({ partitionCount, config }: KnownTopic, nowMs: number): RecordCheck {
  const rules = new RecordRules(config, () => nowMs);
  return (record) => {
    const { partition, headers } = record;
    const message =
      config["job.steps"] && stepJobProblem(Array.isArray(headers) ? headers : Object.entries(headers ?? {}));
    if (message) return { code: "INVALID_RECORD", message };
    if (partition === undefined || partition < partitionCount) return rules.check(record);
    return {
      code: "INVALID_RECORD",
      message: `there is no partition ${partition}; the topic has partitions 0 to ${partitionCount - 1}`,
    };
  };
}

/**
 * Returns the records as they will be stored, with their job options and trace context.
 * @param jobIds receives the job ids, by the records' positions.
 * @throws {RecordError}
 */
export async function checkAll(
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
