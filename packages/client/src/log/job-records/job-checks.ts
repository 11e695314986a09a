// Checks delayed jobs against their topic before they are sent, since retention could delete a job before it is due.

import type { JobTopic } from "@varve/api";
import { ClusterError } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import type { ClientContext } from "../../connection/client-context.ts";
import { topicsMax } from "../../connection/metadata/recent-entries.ts";
import type { PreparedJob } from "./prepare-jobs.ts";

const refreshMs = 10_000;

interface Lookup {
  found?: JobTopic;
  readonly topic: Promise<JobTopic>;
  /**
   * The job delay that this request announced to the broker, so that retention keeps such jobs until
   * they are due. 0 if it announced none.
   */
  readonly holdMs: number;
  /**
   * When this cached description of a topic becomes stale, on the monotonic clock. Infinity while its
   * request is in flight.
   */
  expiresAtMs: number;
}

export class JobChecks {
  readonly #context: ClientContext;
  readonly #lookups = new Map<string, Lookup>();

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /**
   * Whether cached information already shows that the topic keeps these jobs until they are due, so that the
   * asynchronous `check` can be skipped.
   */
  passes(name: string, jobs: readonly PreparedJob[]): boolean {
    return jobs.every((job) => this.#isKeptUntilDue(name, job));
  }

  #isKeptUntilDue(name: string, job: PreparedJob): boolean {
    if (job.dueAgeMs === undefined) return true;
    const { found, expiresAtMs = 0 } = this.#lookups.get(name) ?? {};
    if (found === undefined || expiresAtMs <= this.#context.ports.clock.monotonicMs()) return false;
    return job.dueAgeMs < (found.retentionMs ?? Number.POSITIVE_INFINITY) && delayError(name, job, found) === undefined;
  }

  /**
   * Checks that the topic's retention keeps delayed jobs until they are due.
   * @throws {ClusterError} INVALID_REQUEST if a job could be deleted before it is due.
   */
  async check(name: string, jobs: readonly PreparedJob[], signal: AbortSignal | undefined): Promise<void> {
    if (this.passes(name, jobs)) return;
    const latest = jobs.reduce((one, other) => ((other.dueAgeMs ?? -1) > (one.dueAgeMs ?? -1) ? other : one));
    const { dueAgeMs = -1 } = latest;
    let topic = await untilAborted(this.#lookUp(name, 0, false), signal);
    // The settings may have changed.
    if (delayError(name, latest, topic) !== undefined) topic = await untilAborted(this.#lookUp(name, 0, true), signal);
    const error = delayError(name, latest, topic);
    if (error !== undefined) throw error;
    // Rounded up by at most an eighth, so that similar delays share a request.
    const stepMs = 2 ** Math.max(0, Math.floor(Math.log2(Math.max(1, dueAgeMs))) - 3);
    if (dueAgeMs >= (topic.retentionMs ?? Number.POSITIVE_INFINITY))
      await untilAborted(this.#lookUp(name, (Math.floor(dueAgeMs / stepMs) + 1) * stepMs, false), signal);
  }

  #lookUp(name: string, holdMs: number, isFresh: boolean): Promise<JobTopic> {
    const { clock } = this.#context.ports;
    const known = this.#lookups.get(name);
    const neededUntilMs = isFresh ? Number.MAX_VALUE : clock.monotonicMs();
    if (known !== undefined && known.expiresAtMs > neededUntilMs && known.holdMs >= holdMs) return known.topic;
    const topic = this.#describe(name, holdMs).then(
      (found) => {
        lookup.expiresAtMs = clock.monotonicMs() + refreshMs;
        lookup.found = found;
        return found;
      },
      (error: unknown) => {
        this.#lookups.delete(name);
        throw error;
      },
    );
    const lookup: Lookup = { topic, holdMs, expiresAtMs: Number.POSITIVE_INFINITY };
    if (this.#lookups.size >= topicsMax) this.#lookups.clear();
    this.#lookups.set(name, lookup);
    return topic;
  }

  /** Asks a broker for the topic's retention, and to keep jobs that are delayed by up to `holdMs`. */
  async #describe(name: string, holdMs: number): Promise<JobTopic> {
    const { brokers, metadata } = this.#context;
    await metadata.resolve(name, brokers.signal);
    return brokers.lookUp(`describing ${name}`, ({ queues }, signal) => queues.prepareJobTopic(name, holdMs, signal));
  }
}

function delayError(name: string, { dueAgeMs, clockNote }: PreparedJob, topic: JobTopic): ClusterError | undefined {
  const { retentionMs, delayMsMax } = topic;
  if (dueAgeMs === undefined || delayMsMax === undefined || dueAgeMs < delayMsMax) return undefined;
  const isStrict = delayMsMax === retentionMs;
  const limit = isStrict
    ? `topic ${name} has retention.ms=${retentionMs}`
    : `topic ${name} keeps a job beyond its retention.ms=${retentionMs} only for 366 days`;
  const advice = `shorten the delay or raise the retention${isStrict ? ", and check retention.strict" : ""}`;
  return new ClusterError(
    "INVALID_REQUEST",
    `the record is due after ${dueAgeMs} ms, but ${limit}; ${advice}${clockNote}`,
  );
}
