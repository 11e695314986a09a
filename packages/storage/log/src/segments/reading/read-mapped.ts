// Serves a read as a view of the segment file, without touching its bytes. This needs batches that
// are verified and in the page cache; read.ts handles all others.

import type { Offset } from "@varve/model";
import { batchSize, lastOffsetOf } from "@varve/record";
import type { ReadResult } from "../../log.ts";
import { epochProblem } from "../scanning/epoch-audit.ts";
import { inspectBatch } from "../scanning/scan.ts";
import type { LogState } from "../state/state.ts";

/**
 * Returns batches straight from the page cache as a memory mapping, if their checksums were verified earlier. It
 * needs no lock, since any code that replaces or truncates a file first forgets what was verified in it.
 * @param from in [logStart, below).
 * @returns undefined if the batches must be read.
 */
export function readMapped(state: LogState, from: Offset, bytesMax: number, below: number): ReadResult | undefined {
  const { generation } = state;
  const { files } = state.context;
  const { verified } = files;
  if (verified === undefined || state.corruption.at(from) !== undefined) return undefined;
  const path = state.segmentOf(from)?.path;
  const pages = path === undefined ? undefined : files.pagesOf(path);
  if (path === undefined || pages === undefined) return undefined;
  const span = verified.find(path, pages, from, state.hints.at(from), bytesMax, below);
  if (span === undefined || span.end - span.position < pages.mappedBytesMin) return undefined;
  const byteLength = span.end - span.position;
  const chunk = pages.map(span.position, byteLength, (copy) => {
    const isIntact = copy.length === byteLength && areValid(state, generation, copy, from);
    // The next read then finds and reports the corruption.
    if (!isIntact) verified.forget(path);
    return isIntact;
  });
  if (chunk === undefined) return undefined;
  const nextOffset = span.nextOffset as Offset;
  state.hints.note(from, nextOffset, span.end);
  state.mappedEnd = Math.max(state.mappedEnd, nextOffset);
  return { kind: "batches", chunks: [chunk], byteLength, nextOffset };
}

function areValid(state: LogState, generation: number, batches: Uint8Array, from: number): boolean {
  const { compression } = state.context.ports;
  for (let at = 0, offset = from; at < batches.length; at += batchSize(batches, at)) {
    if (inspectBatch(batches, at, batches.length, batches.length - at, offset, compression).kind !== "valid")
      return false;
    // After a truncation, the epochs may describe other batches.
    if (state.generation === generation && epochProblem(state, batches, at) !== undefined) return false;
    offset = lastOffsetOf(batches, at) + 1;
  }
  return true;
}
