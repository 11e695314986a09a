// Builds and measures the responses of a fetch stream.

import { releaseAll } from "@varve/runtime";
import type { RateQuota } from "@varve/security";
import { fetchBytesMax, fetchBytesUnderPressureMax } from "../limits.ts";
import type { ServedContext } from "../server-streams/served-stream.ts";
import type { FetchResponse } from "./fetch-codec.ts";

export function batchBytes(response: FetchResponse): number {
  return response.results.reduce((bytes, result) => (result.kind === "batches" ? bytes + result.byteLength : bytes), 0);
}

/** Releases the reference-counted buffers that hold a fetch response's batches. */
export function releaseBatches({ results }: FetchResponse): void {
  for (const result of results) if (result.kind === "batches") releaseAll(result.chunks);
}

/** The batch bytes that one response may hold, given the server's unsent bytes and the user's quota. */
export function fetchBytesMaxNow({ fetches }: ServedContext, quota: RateQuota): number {
  const bytesMax = fetches.unsentBytes.held > fetches.unsentBytes.max ? fetchBytesUnderPressureMax : fetchBytesMax;
  return Math.min(bytesMax, Math.ceil(quota.bytesPerSecond));
}
