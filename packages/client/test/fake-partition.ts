// An in-memory partition log with a leader's idempotence checks.

import type { ProduceResult } from "@varve/api";
import type { Failure, Offset } from "@varve/model";
import {
  baseSequenceOf,
  lastOffsetDeltaOf,
  leaderEpochOf,
  producerEpochOf,
  producerIdOf,
  recordCountOf,
  sequencePlus,
  stampBatch,
} from "@varve/record";

export interface StoredBatch {
  readonly baseOffset: number;
  readonly lastOffset: number;
  bytes: Uint8Array;
}

interface Remembered {
  readonly sequence: number;
  readonly lastSequence: number;
  readonly baseOffset: number;
}

interface ProducerState {
  epoch: number;
  batches: Remembered[];
}

export function failed(
  code: Failure["code"],
  message: string = code,
): { readonly kind: "failed"; readonly failure: Failure } {
  return { kind: "failed", failure: { code, message } };
}

export class FakePartition {
  /** Undefined if the partition has no leader. */
  leader: number | undefined;
  leaderEpoch = 1;
  batches: StoredBatch[] = [];
  logStart = 0;
  end = 0;
  producers: Map<number, ProducerState> = new Map();
  /** The replicated end offset; undefined if replication is instant. */
  replicatedEnd: number | undefined;
  /** Below it writes were acknowledged to acks "all": no election may lose them. */
  promisedEnd = 0;
  /** Called on an append, a commit or a leader change. */
  readonly wakers: Set<() => void> = new Set();

  constructor(leader: number | undefined = 1) {
    this.leader = leader;
  }

  /** Consumers read below it. */
  get highWatermark(): number {
    return this.replicatedEnd ?? this.end;
  }

  wake(): void {
    for (const waker of [...this.wakers]) waker();
  }

  /** Rejects sequence gaps and old epochs, and deduplicates the last five batches. */
  append(batch: Uint8Array, leaderEpoch: number = this.leaderEpoch): ProduceResult {
    const producerId = producerIdOf(batch, 0);
    const count = recordCountOf(batch, 0);
    if (producerId >= 0) {
      const known = this.#check(producerId, producerEpochOf(batch, 0), baseSequenceOf(batch, 0), count);
      if (known !== undefined) return known;
    }
    const baseOffset = this.end;
    const bytes = batch.slice();
    stampBatch(bytes, 0, baseOffset, leaderEpoch);
    this.batches.push({ baseOffset, lastOffset: baseOffset + lastOffsetDeltaOf(bytes, 0), bytes });
    this.end += count;
    if (producerId >= 0)
      this.#remember(producerId, producerEpochOf(batch, 0), baseSequenceOf(batch, 0), count, baseOffset);
    this.wake();
    return this.#stored(baseOffset);
  }

  /** Truncates to the batches below `offset`, along with the producer state. */
  cutTo(offset: number): void {
    if (offset >= this.end) return;
    const kept = this.batches.filter(({ lastOffset }) => lastOffset < offset);
    this.batches = [];
    this.end = 0;
    this.producers.clear();
    for (const { bytes } of kept) this.append(bytes, leaderEpochOf(bytes, 0));
  }

  /** The same log on another disk. */
  copy(): FakePartition {
    const copy = new FakePartition(this.leader);
    copy.leaderEpoch = this.leaderEpoch;
    copy.logStart = this.logStart;
    for (const { bytes } of this.batches) copy.append(bytes, leaderEpochOf(bytes, 0));
    copy.replicatedEnd = this.highWatermark;
    return copy;
  }

  #stored(baseOffset: number): ProduceResult {
    return {
      kind: "stored",
      baseOffset: baseOffset as Offset,
      appendTimeMs: undefined,
      logStart: this.logStart as Offset,
    };
  }

  #check(producerId: number, epoch: number, sequence: number, count: number): ProduceResult | undefined {
    const state = this.producers.get(producerId);
    if (state === undefined) return undefined;
    if (epoch < state.epoch) return failed("INVALID_PRODUCER_EPOCH", `epoch ${epoch}, ${state.epoch} is known`);
    if (epoch > state.epoch)
      return sequence === 0 ? undefined : failed("OUT_OF_ORDER_SEQUENCE_NUMBER", `a new epoch begins at ${sequence}`);
    const lastSequence = sequencePlus(sequence, count - 1);
    const same = state.batches.find((known) => known.sequence === sequence && known.lastSequence === lastSequence);
    if (same !== undefined) return this.#stored(same.baseOffset);
    const expected = sequencePlus(state.batches.at(-1)!.lastSequence, 1);
    return sequence === expected
      ? undefined
      : failed("OUT_OF_ORDER_SEQUENCE_NUMBER", `sequence ${sequence}, ${expected} was expected`);
  }

  #remember(producerId: number, epoch: number, sequence: number, count: number, baseOffset: number): void {
    const before = this.producers.get(producerId);
    const batches = before?.epoch === epoch ? before.batches : [];
    const batch = { sequence, lastSequence: sequencePlus(sequence, count - 1), baseOffset };
    this.producers.set(producerId, { epoch, batches: [...batches, batch].slice(-5) });
  }
}
