// Checks a partition's replication invariants against every append, truncation and high watermark.

import type { PartitionLog } from "@varve/log";
import type { PartitionImage } from "@varve/metadata";
import type { NodeId, Offset } from "@varve/model";
import type { Partition } from "@varve/partition";
import { baseOffsetOf, batchSize, crcOf, lastOffsetOf, leaderEpochOf } from "@varve/record";

export interface Batch {
  readonly base: number;
  /** Behind its last record. */
  readonly end: number;
  readonly epoch: number;
  readonly crc: number;
}

export class Violation extends Error {
  override readonly name = "Violation";
}

export function batchesIn(bytes: Uint8Array): Batch[] {
  const found: Batch[] = [];
  for (let at = 0; at < bytes.length; at += batchSize(bytes, at)) {
    const base = baseOffsetOf(bytes, at);
    found.push({ base, end: lastOffsetOf(bytes, at) + 1, epoch: leaderEpochOf(bytes, at), crc: crcOf(bytes, at) });
  }
  return found;
}

/** What one broker's log holds, according to its appends and truncations. */
export class Copy {
  readonly partition: Partition;
  readonly broker: NodeId;
  batches: Batch[];
  /** Compared with what is committed, up to the batch of this number. */
  compared = 0;

  constructor(broker: NodeId, partition: Partition, batches: Batch[]) {
    this.broker = broker;
    this.partition = partition;
    this.batches = batches;
    this.#watch(partition.log);
  }

  get end(): number {
    return this.partition.log.logEnd;
  }

  /** Drops what the log holds no longer. */
  settle(end: number = this.partition.log.logEnd): void {
    if (this.partition.log.logStart === end) this.batches = [];
    while (this.batches.length > 0 && this.batches.at(-1)!.end > end) this.batches.pop();
    this.compared = Math.min(this.compared, this.batches.length);
  }

  #watch(log: PartitionLog): void {
    const appendAsLeader = log.appendAsLeader.bind(log);
    const appendAsFollower = log.appendAsFollower.bind(log);
    const truncateTo = log.truncateTo.bind(log);
    const resetTo = log.resetTo.bind(log);
    const append = (bytes: Uint8Array, base: number) => {
      this.settle(base);
      this.batches.push(...batchesIn(bytes));
    };
    log.appendAsLeader = (batch, epoch, nowMs) => {
      const result = appendAsLeader(batch, epoch, nowMs);
      if (result.kind === "appended") append(batch, result.baseOffset);
      return result;
    };
    log.appendAsFollower = (bytes) => {
      const base = log.logEnd;
      appendAsFollower(bytes);
      append(bytes, base);
    };
    log.truncateTo = (end, epoch) => {
      this.#mayEndAt(end);
      return truncateTo(end, epoch);
    };
    log.resetTo = (start) => {
      this.#mayEndAt(start);
      return resetTo(start);
    };
  }

  /** Without unclean elections, no log is truncated below its high watermark. */
  #mayEndAt(end: Offset): void {
    const { highWatermark, log } = this.partition;
    if (end < highWatermark && log.logEnd > log.logStart)
      throw new Violation(`${this.broker} truncates its log to ${end}, below its high watermark ${highWatermark}`);
  }
}

/** All copies of one partition. */
export class Witness {
  /** Of the brokers that are up. */
  readonly copies = new Map<NodeId, Copy>();
  /** Everything that any leader has ever called committed. */
  readonly #committed: Batch[] = [];
  /** Records below it must no longer be readable. */
  #deletedBelow = 0;
  readonly #number: number;

  constructor(number: number) {
    this.#number = number;
  }

  get committedEnd(): number {
    return this.#committed.at(-1)?.end ?? 0;
  }

  /** Records an acknowledged acks=all write. */
  acknowledged(batch: Batch): void {
    // The ack is sent in the same call that advances the high watermark.
    this.check(undefined);
    const found = this.#committed.find(({ base }) => base === batch.base);
    if (found === undefined || !isSame(found, batch))
      throw this.#violation(`${show(batch)} was acknowledged, ${show(found)} is committed`);
  }

  /** Records an acknowledged deletion. */
  deletedBelow(start: number): void {
    this.#deletedBelow = Math.max(this.#deletedBelow, start);
  }

  /** @param state as the controller has it; undefined when only what the brokers say is of interest. */
  check(state: PartitionImage | undefined): void {
    for (const copy of this.copies.values()) copy.settle();
    for (const copy of this.copies.values()) if (copy.partition.role === "leader") this.#commit(copy);
    // Committed records are identical on all replicas and never change.
    for (const copy of this.copies.values())
      this.#compare(copy, copy.partition.highWatermark, "knows it to be committed");
    // Every electable replica has all committed records.
    for (const broker of state === undefined ? [] : [...state.inSyncReplicas, ...state.eligibleReplicas]) {
      const copy = this.copies.get(broker);
      if (copy === undefined) continue;
      this.#compare(copy, this.committedEnd, "may lead");
      const { logStart } = copy.partition.log;
      if (logStart < this.#deletedBelow)
        throw this.#violation(`${broker} may lead, and shows ${logStart} again, deleted below ${this.#deletedBelow}`);
    }
  }

  #commit(leader: Copy): void {
    const { highWatermark } = leader.partition;
    if (highWatermark <= this.committedEnd) return;
    if (leader.end < highWatermark)
      throw this.#violation(
        `${leader.broker} leads with a high watermark of ${highWatermark} and a log that ends at ${leader.end}`,
      );
    const first = leader.batches.findIndex(({ base }) => base >= this.committedEnd);
    for (const batch of leader.batches.slice(first)) if (batch.end <= highWatermark) this.#committed.push(batch);
  }

  #compare(copy: Copy, end: number, why: string): void {
    const { batches, broker } = copy;
    if (copy.end < end) throw this.#violation(`${broker} ${why}, and its log ends at ${copy.end}, before ${end}`);
    while (copy.compared < batches.length && batches[copy.compared]!.end <= end) {
      const batch = batches[copy.compared]!;
      const committed = this.#at(batch.base);
      if (committed === undefined || !isSame(committed, batch)) {
        throw this.#violation(`${broker} ${why}, and holds ${show(batch)} where ${show(committed)} is committed`);
      }
      copy.compared += 1;
    }
  }

  #at(base: number): Batch | undefined {
    let low = 0;
    let past = this.#committed.length;
    while (low < past) {
      const middle = (low + past) >> 1;
      if (this.#committed[middle]!.base <= base) low = middle + 1;
      else past = middle;
    }
    return this.#committed[low - 1];
  }

  #violation(what: string): Violation {
    return new Violation(`partition ${this.#number}: ${what}`);
  }
}

function isSame(one: Batch, other: Batch): boolean {
  return one.base === other.base && one.end === other.end && one.epoch === other.epoch && one.crc === other.crc;
}

function show(batch: Batch | undefined): string {
  return batch === undefined
    ? "nothing"
    : `[${batch.base}, ${batch.end}) of epoch ${batch.epoch} (${batch.crc.toString(16)})`;
}
