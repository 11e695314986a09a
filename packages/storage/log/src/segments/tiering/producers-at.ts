// Computes the producer state at an offset of the local log, for a replica that starts there.

import type { Offset } from "@varve/model";
import { baseOffsetOf, lastOffsetOf } from "@varve/record";
import type { ProducerSnapshot } from "../../producers/producer-snapshot.ts";
import { ProducerTable } from "../../producers/producers.ts";
import { scanBatches } from "../scanning/scan.ts";
import { readSnapshot } from "../snapshots/restore-producers.ts";
import type { LogState } from "../state/state.ts";
import { encodeExported } from "./tiering.ts";

const noProducers: ProducerSnapshot = { producers: [], restart: undefined };

/** Encodes a producer snapshot at an offset of the local log. Implements `LogTiering.producersAt`. */
export async function producersAt(state: LogState, offset: Offset): Promise<Uint8Array | undefined> {
  const { generation, context } = state;
  const { clock, compression } = context.ports;
  const segment = state.segmentOf(offset);
  if (segment === undefined) return undefined;
  const snapshot = segment.base === 0 ? noProducers : await readSnapshot(state, segment.base);
  if (snapshot === undefined) return undefined;
  const producers = new ProducerTable(compression, state.holdsKafkaTransactions);
  const nowMs = clock.monotonicMs();
  producers.load(snapshot, nowMs);
  let next: number = segment.base;
  // Replicas roll at different offsets, so a log may start in the middle of a segment.
  if (next < offset) {
    await scanBatches(context, segment.path, { bytes: 0, offset: segment.base }, segment.bytes, (bytes, at) => {
      if (baseOffsetOf(bytes, at) >= offset) return "stop-before";
      producers.note(bytes, at, nowMs);
      next = lastOffsetOf(bytes, at) + 1;
      return "continue";
    });
  }
  if (next !== offset || state.generation !== generation) return undefined;
  const { evicted, transactions } = producers;
  return encodeExported(state, [...producers.all()], evicted.bounds(nowMs), transactions.ended);
}
