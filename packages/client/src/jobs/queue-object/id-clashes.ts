// Detects jobs of two names that share an id or a deduplication id, so that one drops or replaces the other.

import { ClusterError, type Offset, queueHeaders } from "@varve/model";
import { withDeadline } from "../../base/retries/deadline.ts";
import { nameOf, textOf } from "../../log/job-records/job-fields.ts";
import { recordsAt } from "../listing/peek.ts";
import type { Admission } from "./admissions.ts";
import { jobPartition, type NewJob } from "./job-records.ts";
import type { QueueHost } from "./queue-host.ts";
import type { AddedJob } from "./queue-options.ts";

const rememberedIdsMax = 10_000;
/**
 * The shortest time, per job name, between two checks of whether a duplicate job shares its id with a
 * job of another name. A check takes several requests, and only serves a warning.
 */
const lookupIntervalMs = 10_000;
/**
 * How many of the latest finished jobs are searched for the job that deduplication replaced with a new one. The
 * search serves a warning about jobs with different names that share an id.
 */
const searchedJobs = 50;

/** How long an add waits for the names of the jobs that have its ids. Its duplicates count as its own after that. */
const nameLookupMsMax = 10_000;

interface AdmittedJob extends NewJob, Admission {
  readonly offset: Offset | undefined;
}

/**
 * Fails an add whose job was dropped because a job of another name has its id. It only warns, once, of a shared
 * deduplication id, and of a clash with a job outside the add's transaction, which is not known before the commit.
 */
export class IdClashes {
  readonly #host: QueueHost;
  readonly #queue: string;
  /** For each job id and deduplication id, the name of the latest job that this queue object added with it. */
  readonly #names = { id: new Map<string, string>(), "deduplication id": new Map<string, string>() };
  /**
   * By job name, when the client may next ask the broker which job a duplicate shared its id with, on
   * the monotonic clock.
   */
  readonly #lookupsMs = new Map<string, number>();
  /** The names of recent jobs that have an id, by topic id and offset. */
  readonly #namesAt = new Map<string, string | undefined>();
  /** Whether new jobs are still checked for shared ids. False once the single warning has been emitted. */
  #isChecking = true;

  constructor(host: QueueHost, queue: string) {
    this.#host = host;
    this.#queue = queue;
  }

  /**
   * Checks that each job which was dropped for its id has the name of the job that has the id.
   * @throws {ClusterError} DUPLICATE_RESOURCE
   */
  async requireOwnIds(jobs: readonly AdmittedJob[], signal: AbortSignal | undefined): Promise<void> {
    const withIds = jobs.filter(({ options }) => options.id !== undefined);
    if (withIds.length === 0) return;
    const { context } = this.#host;
    const topic = context.metadata.get(this.#queue);
    const keyOf = (offset: Offset | undefined) => `${topic?.kind === "known" ? topic.topicId : ""} ${offset}`;
    if (this.#namesAt.size >= rememberedIdsMax) this.#namesAt.clear();
    for (const { offset, kind } of withIds) this.#namesAt.set(keyOf(offset), kind.name);
    const dropped = withIds.filter(({ outcome, original }) => outcome === "dropped" && original !== undefined);
    const names = new Map(dropped.map(({ original }) => [original!, this.#namesAt.get(keyOf(original))]));
    const unknown = [...names.keys()]
      .filter((offset) => names.get(offset) === undefined)
      .sort((one, other) => one - other);
    const lookUp = async (within: AbortSignal) => {
      const items = unknown.map((offset) => ({ offset }));
      const place = { topic: this.#queue, partition: jobPartition };
      for await (const [{ offset }, record] of recordsAt(context, place, items, within)) {
        names.set(offset, nameOf(record));
        this.#namesAt.set(keyOf(offset), nameOf(record));
      }
    };
    // The jobs are stored, so an error would make the application add them again.
    if (unknown.length > 0)
      await withDeadline(context.ports.clock, nameLookupMsMax, "reading jobs", signal, lookUp).catch(() => {});
    const [clash, ...more] = dropped.filter(({ kind, original }) => (names.get(original!) ?? kind.name) !== kind.name);
    if (clash === undefined) return;
    const rest = `; of the call's other jobs, ${more.length} clash too, and the rest are added`;
    throw this.#clashError(clash, names.get(clash.original!)!, jobs.length === 1 ? "" : rest);
  }

  /**
   * Checks jobs against the others of their transaction.
   * @param names by id, the names of the transaction's earlier jobs. These jobs are added to it.
   * @throws {ClusterError} DUPLICATE_RESOURCE
   */
  checkInTransaction(jobs: readonly NewJob[], names: Map<string, string>): void {
    for (const job of jobs) {
      const { id } = job.options;
      const other = id === undefined ? undefined : names.get(id);
      if (other !== undefined && other !== job.kind.name) throw this.#clashError(job, other);
      if (id !== undefined) names.set(id, job.kind.name);
      this.check(job, undefined);
    }
  }

  #clashError({ kind: { name }, options: { id } }: NewJob, other: string, rest = ""): ClusterError {
    const problem = `the job ${name} was not added, because a job named ${other} has its id ${JSON.stringify(id)}`;
    const advice = `put the name into the id, as in ${JSON.stringify(`${name}:${id}`)}`;
    return new ClusterError("DUPLICATE_RESOURCE", `queue ${this.#queue}: ${problem}; ${advice}${rest}`);
  }

  /**
   * Warns if a new job's id or deduplication id is also used by a job with another name.
   * @param added undefined in a transaction, where it is not yet known whether the job is a duplicate.
   */
  check({ kind: { name }, options }: NewJob, added: AddedJob | undefined): void {
    const id = options.id ?? options.deduplication?.id;
    if (id === undefined || !this.#isChecking) return;
    const option = options.id === undefined ? "deduplication id" : "id";
    const names = this.#names[option];
    const earlier = names.get(id);
    if (names.size >= rememberedIdsMax) names.clear();
    names.set(id, name);
    if (added !== undefined && (added.outcome === "added" || (option === "id" && added.outcome === "dropped"))) return;
    const compare = (other: string | undefined) => {
      if (other === undefined || other === name || !this.#isChecking) return;
      this.#isChecking = false;
      const problem = `jobs named ${other} and ${name} share the ${option} ${JSON.stringify(id)}, so one drops or replaces the other`;
      const advice = `to run both, put the name into the id, as in ${JSON.stringify(`${name}:${id}`)}`;
      this.#host.context.warn(`queue ${this.#queue}: ${problem}; ${advice}`, { group: this.#queue });
    };
    if (earlier !== undefined) compare(earlier);
    else if ((added?.outcome === "dropped" || added?.outcome === "replaced") && this.#mayLookUp(name))
      // The job is stored, so a failed lookup costs only the warning.
      this.#nameOfOther(added, id)
        .then(compare)
        .catch(() => {});
  }

  #mayLookUp(name: string): boolean {
    const nowMs = this.#host.context.ports.clock.monotonicMs();
    if (nowMs < (this.#lookupsMs.get(name) ?? nowMs)) return false;
    if (this.#lookupsMs.size >= rememberedIdsMax) this.#lookupsMs.clear();
    this.#lookupsMs.set(name, nowMs + lookupIntervalMs);
    return true;
  }

  async #nameOfOther(added: AddedJob, id: string): Promise<string | undefined> {
    const { admin, context } = this.#host;
    const { signal } = context.brokers;
    if (added.outcome === "replaced") {
      const finished = await admin.queues.finished(this.#queue, { limit: searchedJobs, signal });
      return finished.find(
        ({ state, record }) => state === "deduplicated" && textOf(record, queueHeaders.deduplicationId) === id,
      )?.name;
    }
    const { duplicateOf } = await added.status({ signal });
    if (duplicateOf === undefined) return undefined;
    for await (const [, record] of recordsAt(context, duplicateOf, [duplicateOf], signal)) return nameOf(record);
    return undefined;
  }
}
