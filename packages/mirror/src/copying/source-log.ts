// Reads one partition of the source outside of the fetch loops, for the checks that append nothing.

import type { Outcome, SourceBounds, SourcePartition } from "@varve/api";
import { ClusterError, type NodeId, type Offset } from "@varve/model";
import { checkStoredBatch, lastOffsetOf, walkBatches } from "@varve/record";
import { releaseAll } from "@varve/runtime";
import type { MirrorContext } from "../context.ts";

/**
 * Reads one partition of the source cluster, within one epoch of its leader. Methods throw
 * `ClusterError`.
 */
export class SourceLog {
  readonly #context: MirrorContext;
  readonly #leader: NodeId;
  readonly #partition: SourcePartition;
  readonly #isInternal: boolean;

  constructor(context: MirrorContext, leader: NodeId, partition: SourcePartition, isInternal: boolean) {
    this.#context = context;
    this.#leader = leader;
    this.#partition = partition;
    this.#isInternal = isInternal;
  }

  async bounds(): Promise<SourceBounds> {
    const { source, signal } = this.#context;
    return unwrap((await source.describeBounds(this.#leader, [this.#partition], signal))[0]);
  }

  /**
   * Fetches once from the source partition.
   * @returns at least one verified batch, which the caller owns. The last may extend past `below`.
   */
  async read(from: Offset, below: Offset, maxBytes: number): Promise<Uint8Array[]> {
    const { source, ports, signal } = this.#context;
    const read = { ...this.#partition, from, below: this.#isInternal ? below : undefined };
    const limits = { maxWaitMs: 500, maxBytes, partitionBytesMax: maxBytes };
    const { chunks } = unwrap((await source.fetch(this.#leader, [read], limits, signal))[0]);
    const batches = batchesOf(chunks.map((chunk) => new Uint8Array(chunk))).filter(
      (one) => lastOffsetOf(one, 0) >= from,
    );
    releaseAll(chunks);
    for (const batch of batches) {
      const failure = checkStoredBatch(batch, 0, ports.compression);
      if (failure !== undefined) throw new ClusterError(failure.code, failure.message);
    }
    if (batches.length === 0)
      throw new ClusterError("OFFSET_NOT_AVAILABLE", `the source sent nothing at offset ${from}`);
    return batches;
  }
}

/** Returns a view of each whole record batch in the fetched buffers. */
export function batchesOf(chunks: readonly Uint8Array[]): Uint8Array[] {
  const batches: Uint8Array[] = [];
  for (const chunk of chunks) walkBatches(chunk, (at, size) => batches.push(chunk.subarray(at, at + size)));
  return batches;
}

export function unwrap<Value>(outcome: Outcome<Value> | undefined): Value {
  if (outcome?.kind === "ok") return outcome.value;
  throw new ClusterError(
    outcome?.failure.code ?? "INVALID_REQUEST",
    outcome?.failure.message ?? "the source left it out",
  );
}
