// A receipt names one delivery of a job and its queue's incarnation, so that any node can settle it.
// It grants nothing: the node checks the caller's permissions, and the partition's leader the lock.

import type { JobLocation } from "@varve/client";
import { toOffset } from "@varve/model";

export interface Receipt extends Omit<JobLocation, "topic" | "topicId"> {
  readonly queueId: string;
}

/**
 * Matches the start of a receipt: the queue id and the member id. The partition, the offset and the delivery
 * count follow in base 36, then an underscore and the leader epoch. A receipt from below feature level 7 has no epoch.
 */
const headLayout = /^([0-9a-f]{16})([\w-]{22})/;
const headLength = 38;
const int32Max = 2_147_483_647;

/**
 * Caches the prefix (queue id and member id) of the last parsed receipt, the token with which a client
 * acknowledges a job. Consecutive receipts usually have the same prefix, which is then parsed only
 * once.
 */
let last = { head: "0".repeat(headLength), queueId: "0".repeat(16), memberId: "0".repeat(22) };

/**
 * Builds one receipt per job. Consecutive jobs usually differ only in their offsets, so the other parts are
 * reused.
 */
export function encodeReceipts(queueId: string, jobs: readonly { readonly location: JobLocation }[]): string[] {
  let [prefix, suffix] = ["", ""];
  return jobs.map(({ location: { memberId, partition, offset, deliveryCount, leaderEpoch = -1 } }, at) => {
    const before = jobs[at - 1]?.location;
    // Unlike a concatenation, `join` gives a flat string, which is faster to copy.
    if (before?.memberId !== memberId || before.partition !== partition)
      prefix = [queueId, memberId, partition.toString(36), "-"].join("");
    if (before?.deliveryCount !== deliveryCount || before.leaderEpoch !== leaderEpoch)
      suffix = `-${deliveryCount.toString(36)}${leaderEpoch >= 0 ? `_${leaderEpoch.toString(36)}` : ""}`;
    return prefix + (offset.toString(36) + suffix);
  });
}

/** Parses a receipt into the delivery that it names. Undefined if the text is malformed. */
export function decodeReceipt(text: string): Receipt | undefined {
  if (text.slice(0, headLength) !== last.head) {
    const [head, queueId, memberId] = headLayout.exec(text) ?? [];
    if (head === undefined) return undefined;
    last = { head, queueId: queueId!, memberId: memberId! };
  }
  const offsetAt = text.indexOf("-", headLength) + 1;
  const countAt = text.indexOf("-", offsetAt) + 1;
  const epochAt = text.indexOf("_", countAt) + 1;
  // The lengths keep the numbers within what a request can carry.
  const partition = base36(text, headLength, offsetAt - 1, 5);
  const offset = base36(text, offsetAt, countAt - 1, 10);
  const deliveryCount = text[countAt] === "0" ? -1 : base36(text, countAt, epochAt > 0 ? epochAt - 1 : text.length, 4);
  const leaderEpoch = epochAt > 0 ? base36(text, epochAt, text.length, 6) : undefined;
  if (leaderEpoch !== undefined && (leaderEpoch < 0 || leaderEpoch > int32Max)) return undefined;
  if (partition < 0 || offset < 0 || deliveryCount < 0) return undefined;
  return {
    queueId: last.queueId,
    memberId: last.memberId,
    partition,
    offset: toOffset(offset),
    deliveryCount,
    leaderEpoch,
  };
}

/**
 * Parses `text` from `from` up to `end` in base 36. Returns -1 unless the range has 1 to `lengthMax` digits
 * and lower-case letters.
 */
function base36(text: string, from: number, end: number, lengthMax: number): number {
  if (end <= from || end - from > lengthMax) return -1;
  let value = 0;
  for (let at = from; at < end; at += 1) {
    const code = text.charCodeAt(at);
    if (code >= 48 && code <= 57) value = 36 * value + code - 48;
    else if (code >= 97 && code <= 122) value = 36 * value + code - 87;
    else return -1;
  }
  return value;
}
