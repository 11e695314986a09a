// Checks jobs against their cluster and topic before they are sent: an older broker would ignore an
// id, a priority or an expiry, and retention could delete a job before it is due.

import type { JobTopic } from "@varve/api";
import { ClusterError, featureLevels, requireFeature } from "@varve/model";
import { abandonable } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { topicsMax } from "../../connection/metadata/recent-entries.ts";
import type { PreparedJob } from "./prepare-jobs.ts";

const refreshMs = 10_000;
/**
 * How long to wait before asking for a topic's retention again after the request was denied. The wait
 * is long because each denial adds to the broker's audit log.
 */
const deniedRefreshMs = 600_000;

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
  /**
   * Whether the cluster is known to support job ids, priorities, expiry and results. It is never reset,
   * since a cluster's feature level cannot fall.
   */
  #hasJobsLevel = false;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /**
   * Whether cached information already shows that the cluster and topic can honour these jobs' options,
   * so that the asynchronous `check` can be skipped.
   */
  passes(name: string, jobs: readonly PreparedJob[]): boolean {
    return jobs.every((job) => (this.#hasJobsLevel || !job.newOption) && this.#isKeptUntilDue(name, job));
  }

  #isKeptUntilDue(name: string, job: PreparedJob): boolean {
    if (job.dueAgeMs === undefined) return true;
    const { found, expiresAtMs = 0 } = this.#lookups.get(name) ?? {};
    if (found === undefined || expiresAtMs <= this.#context.ports.clock.monotonicMs()) return false;
    return job.dueAgeMs < (found.retentionMs ?? Number.POSITIVE_INFINITY) && delayError(name, job, found) === undefined;
  }

  /**
   * Checks that the cluster supports these jobs' options, and that the topic's retention keeps delayed
   * jobs until they are due.
   * @throws {ClusterError} UNSUPPORTED_VERSION; INVALID_REQUEST if a job could be deleted before it is
   * due.
   */
  async check(name: string, jobs: readonly PreparedJob[], signal: AbortSignal | undefined): Promise<void> {
    if (this.passes(name, jobs)) return;
    const newOption = jobs.find((job) => job.newOption !== undefined)?.newOption;
    const latest = jobs.reduce((one, other) => ((other.dueAgeMs ?? -1) > (one.dueAgeMs ?? -1) ? other : one));
    const { dueAgeMs = -1 } = latest;
    const errorOf = (topic: JobTopic) => levelError(newOption, topic) ?? delayError(name, latest, topic);
    let topic = await abandonable(this.#lookUp(name, 0, false), signal);
    // The settings may have changed.
    if (errorOf(topic) !== undefined) topic = await abandonable(this.#lookUp(name, 0, true), signal);
    const error = errorOf(topic);
    if (error !== undefined) throw error;
    // Rounded up by at most an eighth, so that similar delays share a request.
    const stepMs = 2 ** Math.max(0, Math.floor(Math.log2(Math.max(1, dueAgeMs))) - 3);
    if (dueAgeMs >= (topic.retentionMs ?? Number.POSITIVE_INFINITY))
      await abandonable(this.#lookUp(name, (Math.floor(dueAgeMs / stepMs) + 1) * stepMs, false), signal);
  }

  #lookUp(name: string, holdMs: number, isFresh: boolean): Promise<JobTopic> {
    const { clock } = this.#context.ports;
    const known = this.#lookups.get(name);
    const neededUntilMs = isFresh ? Number.MAX_VALUE : clock.monotonicMs();
    if (known !== undefined && known.expiresAtMs > neededUntilMs && known.holdMs >= holdMs) return known.topic;
    const keep = (forMs: number, topic: JobTopic) => {
      lookup.expiresAtMs = clock.monotonicMs() + forMs;
      lookup.found = topic;
      this.#hasJobsLevel ||= topic.featureLevel >= featureLevels.jobs;
      return topic;
    };
    const topic = this.#describe(name, holdMs).then(
      (found) => keep(found === undefined ? deniedRefreshMs : refreshMs, found ?? olderTopic(undefined)),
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

  /**
   * Asks a broker for the topic's retention and the cluster's feature level, and to keep jobs that are
   * delayed by up to `holdMs`. Undefined if an older broker denies access to the topic's settings.
   */
  async #describe(name: string, holdMs: number): Promise<JobTopic | undefined> {
    const { brokers, metadata } = this.#context;
    const what = `describing ${name}`;
    await metadata.resolve(name, brokers.signal);
    const topic = await brokers
      .lookUp(what, ({ queues }, signal) => queues.prepareJobTopic(name, holdMs, signal))
      .catch(ignoring("UNSUPPORTED_VERSION"));
    if (topic !== undefined) return topic;
    const config = await brokers
      .lookUp(what, ({ admin }, signal) => admin.describeConfigs(name, signal))
      .catch(ignoring("TOPIC_AUTHORIZATION_FAILED"));
    const setting = (wanted: string) => config?.find(({ key }) => key === wanted)?.value;
    const retentionMs = Number(setting("retention.ms"));
    const isLimited = retentionMs >= 0 && setting("cleanup.policy")?.includes("delete");
    return config && olderTopic(isLimited ? retentionMs : undefined);
  }
}

/** Asks for the cluster's feature level, which needs only the permission to send jobs to the topic. */
export async function featureLevelAt(
  { brokers }: ClientContext,
  topic: string,
  signal: AbortSignal | undefined,
): Promise<number> {
  const found = await brokers
    .lookUp(`describing ${topic}`, ({ queues }, within) => queues.prepareJobTopic(topic, 0, within), signal)
    .catch(ignoring("UNSUPPORTED_VERSION"));
  return found?.featureLevel ?? featureLevels.queues;
}

/**
 * Checks that the cluster is new enough for per-job retries, deduplication and flows, whose headers an
 * older broker would silently ignore.
 * @param feature names what the caller needs, for the error message.
 * @throws {ClusterError} UNSUPPORTED_VERSION
 */
export async function requireJobRules(
  context: ClientContext,
  feature: string,
  topic: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  requireFeature(feature, featureLevels.jobRules, await featureLevelAt(context, topic, signal));
}

function olderTopic(retentionMs: number | undefined): JobTopic {
  return { featureLevel: featureLevels.queues, retentionMs, delayMsMax: retentionMs };
}

function ignoring(code: ClusterError["code"]): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof ClusterError && error.code === code)) throw error;
  };
}

function levelError(option: string | undefined, { featureLevel }: JobTopic): ClusterError | undefined {
  if (option === undefined || featureLevel >= featureLevels.jobs) return undefined;
  const problem = `${option} needs feature level ${featureLevels.jobs}, and this cluster would ignore it`;
  return new ClusterError("UNSUPPORTED_VERSION", `${problem}: upgrade every node, and check feature.level.max`);
}

function delayError(name: string, { dueAgeMs, clockNote }: PreparedJob, topic: JobTopic): ClusterError | undefined {
  const { retentionMs, delayMsMax, featureLevel } = topic;
  if (dueAgeMs === undefined || delayMsMax === undefined || dueAgeMs < delayMsMax) return undefined;
  const isStrict = featureLevel >= featureLevels.queueRetention && delayMsMax === retentionMs;
  const limit =
    delayMsMax === retentionMs
      ? `topic ${name} has retention.ms=${retentionMs}`
      : `topic ${name} keeps a job beyond its retention.ms=${retentionMs} only for 366 days`;
  const advice = `shorten the delay or raise the retention${isStrict ? ", and check retention.strict" : ""}`;
  return new ClusterError(
    "INVALID_REQUEST",
    `the record is due after ${dueAgeMs} ms, but ${limit}; ${advice}${clockNote}`,
  );
}
