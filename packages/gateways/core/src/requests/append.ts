// Appends the records of one request to their key, if the key is unchanged since a version.

import type { AppendReceipt } from "@varve/client";
import { ClusterError, encodeUtf8, isSameList } from "@varve/model";
import { TimeSlicer } from "@varve/runtime";
import type { Gateway } from "../gateway.ts";
import { gatewayDeliveryMs } from "../limits.ts";
import { indexedPartitionOf } from "../reading/key-partition.ts";
import type { GatewayRecord } from "../records/gateway-record.ts";
import { RecordError } from "../records/record-error.ts";
import { producedBytes } from "../records/record-size.ts";
import { WriteAccess } from "../records/write-access.ts";
import { actingClient } from "./acting-client.ts";
import { checkAll, type ProduceOptions, type RecordWriter, recordCheck } from "./produce.ts";
import { throttle } from "./send.ts";

/**
 * Checks records of one key as `produceRecords` does, and stores all of them or none.
 * @throws {ConflictError} or {DeliveryError}, as `KeyLog.append`; another `ClusterError` only if nothing was sent; the
 * signal's reason.
 */
export async function appendRecords(
  gateway: Gateway,
  { principal, permissions, produceQuota }: RecordWriter,
  topic: string,
  records: readonly GatewayRecord[],
  { ifUnchanged, signal, trace }: ProduceOptions & { readonly ifUnchanged: string },
): Promise<AppendReceipt> {
  const { clock } = gateway.ports;
  const access = new WriteAccess(permissions, topic, gateway.routes);
  access.requireTopic();
  const known = await gateway.topic(topic);
  if (records.length === 0) throw new ClusterError("INVALID_REQUEST", "a conditional append needs at least one record");
  const key = keyOf(records[0]!, 0);
  const partition = indexedPartitionOf(known, key);
  if (partition === undefined)
    throw new ClusterError(
      "INVALID_REQUEST",
      `a conditional append needs a topic with key.index, which ${topic} lacks`,
    );
  for (const [index, record] of records.entries()) checkAppendable(record, index, key, partition);
  const slicer = new TimeSlicer(clock);
  if (access.isLimited) await access.requireEach(records, known.config["retention.ms"], clock.wallMs(), slicer);
  using client = await actingClient(gateway, principal, [topic], signal);
  const checked = await checkAll(client, topic, records, recordCheck(known, clock.wallMs()), slicer, trace, new Map());
  const untilMs = clock.monotonicMs() + gatewayDeliveryMs;
  while (produceQuota.delayMs() > 0) await throttle({ clock, signal }, produceQuota, untilMs);
  const denial = access.recheck(checked, 0, 1);
  if (denial !== undefined) throw new ClusterError(denial.code, denial.message);
  // An internal topic has no key index, so the client is the node's, which no broker charges.
  produceQuota.charge(checked.reduce((bytes, record) => bytes + producedBytes(record), 0));
  const appended = checked.map(({ value, headers, timestamp }) => ({ value, headers, timestamp }));
  return await client.varve.key(topic, key).append(appended, { ifUnchanged, signal });
}

function keyOf({ key = null }: GatewayRecord, index: number): Uint8Array {
  if (key === null) throw new RecordError("INVALID_RECORD", index, "a conditional append needs a key");
  return typeof key === "string" ? encodeUtf8(key) : key;
}

function checkAppendable(record: GatewayRecord, index: number, key: Uint8Array, partition: number): void {
  const invalid = (problem: string) => new RecordError("INVALID_RECORD", index, problem);
  if (!isSameList(keyOf(record, index), key)) throw invalid("the records of a conditional append must have one key");
  if ((record.delayMs ?? record.job) !== undefined) throw invalid("a conditional append takes no job options");
  if ((record.partition ?? partition) !== partition) throw invalid(`the key belongs in partition ${partition}`);
}
