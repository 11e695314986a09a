// Warns when jobs of two names share an id or a deduplication id, so that one drops or replaces the other.

import { queueHeaders } from "@varve/model";
import { nameOf, textOf } from "../../log/job-records/job-fields.ts";
import { recordsAt } from "../listing/peek.ts";
import type { NewJob } from "./job-records.ts";
import type { QueueHost } from "./queue-host.ts";
import type { AddedJob } from "./queue-options.ts";

const rememberedIdsMax = 10_000;
/** Finding the job of another sender takes several requests, so each job name does it at most this often. */
const lookupIntervalMs = 10_000;
/** A job that was just replaced is looked for among this many of the latest finished ones. */
const searchedJobs = 50;

export class IdClashes {
  readonly #host: QueueHost;
  readonly #queue: string;
  /** By option and id, the name of this sender's latest job. */
  readonly #names = { id: new Map<string, string>(), "deduplication id": new Map<string, string>() };
  /** By job name, when the next lookup may start (monotonic). */
  readonly #lookupsMs = new Map<string, number>();
  /** False after the warning, which is given once. */
  #isChecking = true;

  constructor(host: QueueHost, queue: string) {
    this.#host = host;
    this.#queue = queue;
  }

  /** Checks a new job. @param added undefined in a transaction, where the job has no outcome yet. */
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
