// Warns when jobs of two names share an id or a deduplication id, so that one drops or replaces the other.

import { queueHeaders } from "@varve/model";
import { nameOf, textOf } from "../../log/job-records/job-fields.ts";
import { recordsAt } from "../listing/peek.ts";
import type { NewJob } from "./job-records.ts";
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

/**
 * Warns when jobs with different names share an id, so that one silently drops or replaces the other. It
 * checks until its one warning, remembers a bounded number of ids, and never delays an add.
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
  /** Whether new jobs are still checked for shared ids. False once the single warning has been emitted. */
  #isChecking = true;

  constructor(host: QueueHost, queue: string) {
    this.#host = host;
    this.#queue = queue;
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
    if (added?.outcome === "added") return;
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
