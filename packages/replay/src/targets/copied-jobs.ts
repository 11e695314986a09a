// Finds the records after a replay's range that cancel jobs within it. A queue would run the copies of those jobs.

import { ClusterError } from "@varve/client";
import { queueHeaders } from "@varve/model";
import { murmur2, type RecordHeader } from "@varve/record";
import type { Context } from "../context.ts";
import { listStarts, offsetsAfter, type TopicRange } from "../range.ts";
import { readRange } from "../reader.ts";

const idsMax = 200_000;
/**
 * The most bytes after a replay's range that are searched for cancel records, since a short range may have a long
 * log behind it.
 */
const searchedBytesMax = 256 * 1024 * 1024;

const advice = `To keep them cancelled, replay the records with the header ${queueHeaders.cancel} before a worker starts:`;

/** The ids of the jobs that a replay has copied without a record that cancels them. */
export class CopiedJobs {
  /** Whether any run of the replay has copied a job with an id. */
  hasAny: boolean;
  /**
   * The hashes of the copied jobs' ids. Undefined if some are unknown, after a resume or beyond `idsMax`; every
   * cancel record then counts.
   */
  #hashes: Set<number> | undefined;

  constructor(hasAny: boolean) {
    this.hasAny = hasAny;
    this.#hashes = hasAny ? undefined : new Set();
  }

  /**
   * Notes the job id or cancellation in a copied record's headers.
   * @param partition the record's partition in the source.
   */
  note(partition: number, headers: readonly RecordHeader[]): void {
    for (const { key, value } of headers) {
      if (value === null) continue;
      if (key === queueHeaders.cancel) this.#hashes?.delete(hashOf(partition, value));
      if (key !== queueHeaders.jobId) continue;
      this.hasAny = true;
      if (this.#hashes !== undefined && this.#hashes.add(hashOf(partition, value)).size > idsMax)
        this.#hashes = undefined;
    }
  }

  /**
   * Warns if records after the replay's range cancel copied jobs. It reads the source from the range's end on,
   * unless no copied job can be cancelled.
   */
  async warnings(context: Context, range: TopicRange): Promise<string[]> {
    if (!this.hasAny || this.#hashes?.size === 0) return [];
    let rest = range.partitions.map((each) => ({ ...each, from: each.until }));
    const unchecked = (why: string) =>
      `Records after the range may cancel copied jobs, which a queue would run; ${why}. ${advice} ${listStarts(range.topic, rest)}.`;
    try {
      rest = await offsetsAfter(context, range.topic, range.partitions, range.isolation ?? "read-committed");
      const found = await this.#search(context, { ...range, partitions: rest });
      if (found === "too long") return [unchecked("there are too many to check")];
      if (found === "none") return [];
      const problem = `Records after the range cancel jobs${this.#hashes ? " within it" : ""}, so a queue may run the copies of cancelled jobs.`;
      return [`${problem} ${advice} ${listStarts(range.topic, rest)}.`];
    } catch (error) {
      // A failed check must not fail a complete replay.
      if (!(error instanceof ClusterError)) throw error;
      context.signal.throwIfAborted();
      return [unchecked(`the check failed: ${error.message}`)];
    }
  }

  async #search(context: Context, rest: TopicRange): Promise<"found" | "none" | "too long"> {
    let bytes = 0;
    for await (const { partition, records } of readRange(context, rest)) {
      if (bytes > searchedBytesMax) return "too long";
      bytes += records.bytes.length;
      for (const { headers } of records) {
        const jobId = headers.find(({ key }) => key === queueHeaders.cancel)?.value;
        if (jobId && (this.#hashes?.has(hashOf(partition, jobId)) ?? true)) return "found";
      }
    }
    return "none";
  }
}

/** Hashes a job id together with its partition, since a cancel record acts only on its own partition. */
function hashOf(partition: number, jobId: Uint8Array): number {
  return partition * 2 ** 32 + (murmur2(jobId) >>> 0);
}
