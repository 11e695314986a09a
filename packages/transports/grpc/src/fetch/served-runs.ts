// The server's side of omitting the items that repeat a fetch stream's previous message (see runs.ts). The stream
// must keep its last request and response for that, so only a limited number of streams may do it.

import type { FetchEntry } from "@varve/api";
import { fetchRunStreamsMax } from "../limits.ts";
import { repeatedPartition } from "../wire/request-validation.ts";
import type { DecodedFetch, FetchResponse } from "./fetch-codec.ts";
import { RunPacker, RunUnpacker, repeatableEntries, repeatableResults } from "./repeated-runs.ts";

export class ServedRuns {
  readonly #shared: { runStreams: number };
  readonly #requests = new RunUnpacker(repeatableEntries);
  readonly #responses = new RunPacker(repeatableResults);
  /** The entries of each pending request whose response may omit repeated results, by correlation id. */
  readonly #pending = new Map<number, readonly FetchEntry[]>();
  #isAdmitted = false;

  /**
   * Creates the state with which a server's fetch stream omits items that repeat its previous message (runs).
   * @param shared counts the process's streams that do so.
   */
  constructor(shared: { runStreams: number }) {
    this.#shared = shared;
  }

  /**
   * Restores the entries that a fetch request has omitted because they repeat the previous one. Pass every
   * request, in order.
   * @throws {ClusterError} INVALID_REQUEST for a reference that does not fit the previous request.
   */
  unpack(decoded: DecodedFetch): DecodedFetch {
    if (decoded.kind === "credit" || decoded.runs === undefined) return decoded;
    const { correlation, creditBytes, runs } = decoded;
    const entries = this.#requests.unpack(runs, decoded.kind === "request" ? decoded.request.entries : decoded.entries);
    if (entries.length === 0) return { kind: "credit", creditBytes };
    const failure = decoded.kind === "invalid" ? decoded.failure : repeatedPartition(entries);
    if (failure !== undefined || !this.#admit()) this.#requests.clear();
    else this.#pending.set(correlation, entries);
    if (decoded.kind === "request" && failure === undefined)
      return { ...decoded, request: { ...decoded.request, entries } };
    return { kind: "invalid", correlation, creditBytes, entries, failure: failure! };
  }

  /**
   * Replaces the results that repeat the previous response with references to it (runs). Pass every response, in
   * the order of sending.
   */
  pack(response: FetchResponse): FetchResponse {
    const { correlation, results } = response;
    const entries = this.#pending.get(correlation);
    if (entries === undefined) return response;
    if (!response.continues) this.#pending.delete(correlation);
    const { runs, rest } = this.#responses.pack(entries, results);
    return { ...response, results: rest, runs };
  }

  /**
   * Frees this fetch stream's place among the limited number that may omit repeated entries and results. Call it
   * once, when the stream ends.
   */
  dispose(): void {
    if (this.#isAdmitted) this.#shared.runStreams -= 1;
  }

  #admit(): boolean {
    if (this.#isAdmitted || this.#shared.runStreams >= fetchRunStreamsMax) return this.#isAdmitted;
    this.#shared.runStreams += 1;
    this.#isAdmitted = true;
    return true;
  }
}
