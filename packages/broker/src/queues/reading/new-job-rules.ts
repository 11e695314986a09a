// Adds the rules in a record's headers to its job, and keeps a flow's records within one read.

import { jobIdHasher, type NewJob, recordRulesOf } from "@varve/coordinators";
import type { PartitionId } from "@varve/model";
import { redriveMarkOf } from "@varve/record";
import type { QueuePlace } from "../queue-context.ts";
import type { RecordRun } from "../records/record-run.ts";

/**
 * Builds the start of the header that tells where a dead letter's job was first added: the topic id and
 * partition. The caller appends the job's offset.
 */
export function originPrefixOf({ topicId, partition }: PartitionId): string {
  return `${topicId} ${partition} `;
}

export class NewJobRules {
  readonly #place: QueuePlace;
  readonly #hash: ReturnType<typeof jobIdHasher>;
  /**
   * The record whose headers `addTo` is parsing at the moment. The `originOf` callback needs the record
   * to check that it is a dead letter that was sent back to this queue.
   */
  #run: RecordRun | undefined;
  readonly #context = { hash: (id: Uint8Array) => this.#hash(id), originOf: (text: string) => this.#originOf(text) };

  constructor(place: QueuePlace) {
    this.#place = place;
    this.#hash = jobIdHasher(place.groupId);
  }

  addTo(job: NewJob, run: RecordRun, nowMs: number): NewJob {
    this.#run = run;
    const rules = recordRulesOf(run.rules, this.#context, run.timestamp < 0 ? nowMs : run.timestamp);
    this.#run = undefined;
    if (rules === undefined) return job;
    if (typeof rules === "string") return { ...job, isDelayed: false, cause: job.cause ?? rules };
    // A job that will never run must not replace one that would.
    const isUndeliverable = job.cause !== undefined || (job.expiresMs! > 0 && job.expiresMs! <= nowMs);
    return { ...job, rules: isUndeliverable ? { ...rules, deduplication: undefined } : rules };
  }

  #originOf(text: string): number | undefined {
    const { groupId, partition } = this.#place;
    const prefix = originPrefixOf(partition.id);
    const origin = text.startsWith(prefix) ? Number(text.slice(prefix.length)) : Number.NaN;
    if (!(Number.isSafeInteger(origin) && origin >= 0 && origin < this.#run!.offset)) return undefined;
    return redriveMarkOf(this.#run!.record(), partition.id.topicId)?.groupId === groupId ? origin : undefined;
  }
}

/**
 * How many of a read's jobs to add now, so that no flow (a parent job with its children) is split. A flow
 * that the read has cut short is left to the next read, which starts with it.
 */
export function wholeFlowsCount(jobs: readonly NewJob[]): number {
  const last = jobs.at(-1)?.rules;
  if (last?.flow === undefined || last.origin !== undefined || last.flow.index === last.flow.size - 1)
    return jobs.length;
  const rootAt = jobs.length - 1 - last.flow.index;
  return rootAt > 0 ? rootAt : jobs.length;
}
