// Builds and measures the responses of a fetch stream.

import type { FetchResult } from "@varve/api";
import type { Failure } from "@varve/model";
import type { FetchResponse } from "./fetch-codec.ts";

export function batchBytes(response: FetchResponse): number {
  return response.results.reduce((bytes, result) => (result.kind === "batches" ? bytes + result.byteLength : bytes), 0);
}

export function failures(count: number, failure: Failure): readonly FetchResult[] {
  const result = { kind: "failed", failure: { code: failure.code, message: failure.message } } as const;
  return new Array<FetchResult>(count).fill(result);
}

/** Keeps the offsets and failures. */
export function withoutBatches({ correlation, results }: FetchResponse): FetchResponse {
  return { correlation, results: results.map((result) => (result.kind === "batches" ? { ...result, chunks: [], byteLength: 0 } : result)) };
}
