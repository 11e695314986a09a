// Has a running sink skip the one record that it reports as stuck, and waits until it has.

import { type ClientWait, offersSkip, placeOfWait, type RecordToSkip } from "@varve/api";
import { ClusterError } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { CoordinatorCall } from "../../connection/brokers/coordinator-calls.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { describeGroup, fetchOffsets } from "./queries.ts";

/** Covers several of the sink's reports, whose responses carry the request. */
const skipMsMax = 20_000;
const pollMs = 500;
const namedWaitsMax = 3;

export async function skipRecord(
  context: ClientContext,
  record: RecordToSkip,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { groupId, topic, partition, offset } = record;
  if (typeof topic !== "string" || ![partition, offset].every((number) => Number.isSafeInteger(number) && number >= 0))
    throw new ClusterError("INVALID_CONFIG", "skip takes a group and a record's topic, partition and offset");
  const { clock } = context.ports;
  const place = placeOfWait(record);
  const isInPartition = (one: Partial<Pick<ClientWait, "topic" | "partition">>) =>
    one.topic === topic && one.partition === partition;
  const call: CoordinatorCall<void> = (groups, within) => groups.skipRecord(record, within);
  const falseIfNotOffered = (error: unknown) =>
    error instanceof ClusterError && error.code === "INVALID_REQUEST" ? false : Promise.reject(error);
  const request = () =>
    context.coordinators.call(groupId, `skipping ${place}`, call, { signal }).then(() => true, falseIfNotOffered);
  if (!(await request())) throw notOffered(record, (await describeGroup(context, groupId, signal)).waits ?? []);
  for (const endMs = clock.monotonicMs() + skipMsMax; ;) {
    await sleep(clock, pollMs, signal);
    const { waits = [] } = await describeGroup(context, groupId, signal);
    const stuck = waits.find((wait) => offersSkip(wait, record));
    // A report also ends when its sink stops, so only a later position proves the skip.
    const positions = stuck ? [] : [...waits, ...(await fetchOffsets(context, groupId, signal))];
    if (positions.some((one) => isInPartition(one) && (one.offset ?? 0) > offset)) return;
    if (clock.monotonicMs() >= endMs) {
      const why = stuck
        ? `still waits at ${place}${stuck.lastError && `: ${stuck.lastError}`}`
        : `no longer reports ${place}, but has not passed it; check that it is running`;
      throw new ClusterError("REQUEST_TIMED_OUT", `sink ${groupId} was asked to skip the record, and ${why}`);
    }
    // A failover or a lost response drops the request. The sink may also have moved on meanwhile.
    if (stuck) await request();
  }
}

function notOffered(record: RecordToSkip, waits: readonly ClientWait[]): ClusterError {
  const offered = waits.filter(({ canSkip }) => canSkip).slice(0, namedWaitsMax);
  let why = "only a running sink can skip a record, once it has been stuck on it for 5 s";
  if (offered.length > 0) why = `it is stuck on ${offered.map(placeOfWait).join(", ")}`;
  else if (waits.some(({ kind }) => kind === "sink")) why = "what it waits for is not the fault of one record";
  else if (waits.length > 0) why = "it is no sink, so stop its members and use `varve group seek`";
  return new ClusterError("INVALID_REQUEST", `group ${record.groupId} cannot skip ${placeOfWait(record)}: ${why}`);
}
