// P4: replicas match up to the lower of their high watermarks. P3: ISR members match up to the true
// high watermark. Each batch is compared with the first one seen committed at its offset.

import { type NodeId, type PartitionId, partitionKey } from "@varve/model";
import type { StoredBatch, StoredBatches } from "./stored-batches.ts";
import { failInvariant, type InvariantId } from "./table.ts";

/** The committed batches seen so far. Gaps are possible, as replicas apply retention independently. */
class CommittedLog {
  readonly #batches = new Map<number, StoredBatch>();
  readonly #ranges: { readonly start: number; end: number }[] = [];

  get(baseOffset: number): StoredBatch | undefined {
    return this.#batches.get(baseOffset);
  }

  /** @returns false if the batch overlaps a committed one. */
  add(batch: StoredBatch): boolean {
    const { baseOffset: start, lastOffset } = batch;
    const end = lastOffset + 1;
    if (this.#ranges.some((range) => start < range.end && end > range.start)) return false;
    this.#batches.set(start, batch);
    const before = this.#ranges.find((range) => range.end === start);
    if (before === undefined) this.#ranges.push({ start, end });
    else before.end = end;
    return true;
  }
}

/** One replica in one incarnation of its node. */
export interface ReadReplica {
  readonly nodeId: NodeId;
  readonly id: PartitionId;
  readonly stored: Pick<StoredBatches, "next">;
  /** `rule` requires the replica to match the others below this offset. */
  readonly end: number;
  readonly rule: InvariantId & ("P3" | "P4");
}

export class LogMatchingInvariants {
  readonly #logs = new Map<string, CommittedLog>();

  /** Compares the batches below `end` that have not been read yet. @returns where the last of them ends, or 0. */
  read({ id, nodeId, stored, end, rule }: ReadReplica): number {
    const key = partitionKey(id);
    const log = this.#logs.get(key) ?? new CommittedLog();
    this.#logs.set(key, log);
    let readTo = 0;
    for (let batch = stored.next(end); batch !== undefined; batch = stored.next(end)) {
      readTo = batch.lastOffset + 1;
      const known = log.get(batch.baseOffset);
      if (known === undefined ? log.add(batch) : isSame(known, batch)) continue;
      failInvariant(
        rule,
        `${key} on node ${nodeId} holds ${describeBatch(batch)}, and ${describeBatch(known)} was committed there`,
      );
    }
    return readTo;
  }
}

function isSame(one: StoredBatch, other: StoredBatch): boolean {
  return (
    one.lastOffset === other.lastOffset &&
    one.leaderEpoch === other.leaderEpoch &&
    one.crc === other.crc &&
    one.sizeBytes === other.sizeBytes
  );
}

function describeBatch(batch: StoredBatch | undefined): string {
  if (batch === undefined) return "a batch with other boundaries";
  return `[${batch.baseOffset}, ${batch.lastOffset}] of epoch ${batch.leaderEpoch} with checksum ${batch.crc}`;
}
