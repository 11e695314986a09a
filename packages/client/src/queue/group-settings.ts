// Translates the options of `work` that are group settings, and stores those that differ.

import {
  ClusterError,
  compileJobFilter,
  type JobFilter,
  parseQueueConfig,
  type QueueConfigKey,
  type QueueSettings,
  queueConfigTable,
  toFailure,
  topicNameProblem,
} from "@varve/model";
import type { ClientContext } from "../client-context.ts";
import { checkChoice } from "../group/group-options.ts";
import { withDefaults } from "../options/options.ts";
import type { Wait } from "../retries/wait-warnings.ts";
import { isTransient } from "../routing/brokers.ts";
import { DeadLetterTopic } from "../run/dead-letter-topic.ts";
import type { RateLimit, WorkOptions } from "./work-options.ts";

export type Settings = { readonly [Key in QueueConfigKey]?: string };

/** Without a backoff, a short outage would use up a job's attempts. */
export const newWorkGroup: Settings = { "share.retry.backoff.ms": "1000" };

export const deadLetterKey = "errors.deadletterqueue.topic.name";

export class GroupSettings {
  /** After `store`: whether the group has neither a backoff nor a delivery limit, and the options did not ask for that. */
  retriesAtOnce = false;
  readonly #context: ClientContext;
  readonly #topics: readonly string[];
  readonly #group: string;
  readonly #given = new Map<QueueConfigKey, string>();
  readonly #newGroup: Settings;

  /**
   * @param newGroup the defaults for a group that has no settings yet.
   * @throws {ClusterError} for invalid options.
   */
  constructor(context: ClientContext, topics: readonly string[], options: WorkOptions, newGroup: Settings) {
    const { group, lockMs, orderBy, deadLetter, deadLetterExpired, rateLimit, filter, retry = {} } = options;
    this.#context = context;
    this.#topics = topics;
    this.#group = group;
    this.#newGroup = newGroup;
    if (typeof retry !== "object" || retry === null)
      throw new ClusterError("INVALID_CONFIG", "retry must be an object, such as { attempts: 5 }");
    checkChoice("orderBy", orderBy, queueConfigTable["share.order"].choices);
    const numbers = [
      ["lockMs", "share.record.lock.duration.ms", lockMs],
      ["backoffMs", "share.retry.backoff.ms", retry.backoffMs],
      ["backoffMsMax", "share.retry.backoff.max.ms", retry.backoffMsMax],
      ["deduplicationWindowMs", "share.deduplication.window.ms", options.deduplicationWindowMs],
      ["resultRetentionMs", "share.result.retention.ms", options.resultRetentionMs],
    ] as const;
    for (const [name, key, value] of numbers) if (value !== undefined) this.#given.set(key, textOf(name, key, value));
    const { attempts } = retry;
    const attemptsKey = "share.delivery.count.limit";
    if (attempts !== undefined)
      this.#given.set(attemptsKey, attempts === Infinity ? "-1" : textOf("attempts", attemptsKey, attempts));
    if (rateLimit !== undefined) for (const [key, text] of rateLimitSettings(rateLimit)) this.#given.set(key, text);
    if (filter !== undefined) this.#given.set("share.filter", filterText(filter));
    if (deadLetterExpired !== undefined && typeof deadLetterExpired !== "boolean")
      throw new ClusterError("INVALID_CONFIG", "deadLetterExpired must be true or false");
    if (deadLetterExpired !== undefined) this.#given.set("share.expired.dead.letter", String(deadLetterExpired));
    if (orderBy !== undefined) this.#given.set("share.order", orderBy);
    if (deadLetter !== undefined)
      this.#given.set(deadLetterKey, deadLetter === false ? "" : this.#deadLetterTopic(deadLetter).name);
  }

  /** Writes nothing if the group already has these settings, so that a worker needs only read permissions. */
  async store(signal: AbortSignal, wait?: Wait): Promise<void> {
    const { brokers } = this.#context;
    const groupId = this.#group;
    const stored = await brokers.retry(
      `describing queue ${groupId}`,
      async (within) =>
        (await brokers.callAny(({ queues }, each) => queues.describeQueueConfig(groupId, each), within)).value,
      signal,
      0,
      wait,
    );
    const isKept = (key: QueueConfigKey, text: string) => !this.#given.has(key) && stored.get(key) === text;
    this.retriesAtOnce = isKept("share.retry.backoff.ms", "0") && isKept("share.delivery.count.limit", "-1");
    const set = new Map<string, string>(stored.size === 0 ? Object.entries(this.#newGroup) : []);
    // A newer broker may have more keys. The stored texts may have units.
    const current = parseQueueConfig(new Map([...stored].filter(([key]) => this.#given.has(key as QueueConfigKey))));
    for (const [key, text] of this.#given) if (stored.size === 0 || String(current[key]) !== text) set.set(key, text);
    if (!this.#given.has(deadLetterKey) && !stored.has(deadLetterKey) && !set.has(deadLetterKey))
      set.set(deadLetterKey, this.#defaultDeadLetterName());
    if (set.size === 0) return;
    try {
      const deadLetter = set.get(deadLetterKey) ?? "";
      if (deadLetter !== "") await this.#deadLetterTopic(deadLetter).createIfMissing(signal);
      const change = { groupId, set, unset: [], validateOnly: false };
      await brokers.change(
        `configuring queue ${groupId}`,
        ({ queues }, within) => queues.alterQueueConfig(change, within),
        signal,
      );
    } catch (error) {
      const { code, message } = toFailure(error);
      if (isTransient(error)) wait?.retrying({ code, message });
      if (!code.endsWith("_AUTHORIZATION_FAILED")) throw explainOlderBroker(error);
      const settings = [...set].map(([key, text]) => `${key}=${text}`).join(", ");
      throw new ClusterError(
        code,
        `queue ${groupId} needs ${settings}, which an administrator can set in advance: ${message}`,
        {
          cause: error,
        },
      );
    }
  }

  /** Creates the dead-letter topic again, if this user may. Never rejects. */
  async restoreDeadLetterTopic(name: string, signal: AbortSignal): Promise<void> {
    try {
      await this.#deadLetterTopic(name).createIfMissing(signal);
    } catch {
      // The coordinator goes on reporting the missing topic, which the worker turns into a warning.
    }
  }

  #deadLetterTopic(name: string): DeadLetterTopic {
    return new DeadLetterTopic(this.#context, name, this.#group, this.#topics);
  }

  #defaultDeadLetterName(): string {
    const name = `dlq.${this.#group}`;
    if (topicNameProblem(name) === undefined) return name;
    const advice = `name one in the queue setting ${deadLetterKey} (the SDK's deadLetter option)`;
    throw new ClusterError("INVALID_CONFIG", `${JSON.stringify(name)} cannot name a dead-letter topic; ${advice}`);
  }
}

/** @throws {ClusterError} INVALID_CONFIG */
export function rateLimitSettings(limit: RateLimit | false): [QueueConfigKey, string][] {
  if (limit === false) return [["share.rate.limit.jobs", "-1"]];
  const { jobs, intervalMs = queueConfigTable["share.rate.limit.interval.ms"].default, ...others } = limit ?? {};
  if (jobs === undefined || Object.keys(others).length > 0)
    throw new ClusterError("INVALID_CONFIG", "a rate limit is { jobs, intervalMs }, such as { jobs: 10 }, or false");
  return [
    ["share.rate.limit.jobs", textOf("rateLimit.jobs", "share.rate.limit.jobs", jobs)],
    ["share.rate.limit.interval.ms", textOf("rateLimit.intervalMs", "share.rate.limit.interval.ms", intervalMs)],
  ];
}

/** A released broker calls the newer settings unknown, and says so only in its message. */
export function explainOlderBroker(error: unknown): unknown {
  const key = error instanceof ClusterError && /"([a-z.]+)" is not a queue setting/.exec(error.message)?.[1];
  if (!key || !Object.hasOwn(queueConfigTable, key)) return error;
  return new ClusterError("UNSUPPORTED_VERSION", `the cluster is too old for ${key}; upgrade every node`, {
    cause: error,
  });
}

type NumberKey = { [Key in QueueConfigKey]: QueueSettings[Key] extends number ? Key : never }[QueueConfigKey];

/** The -1 of a setting has another spelling as an option. */
function textOf(name: string, key: NumberKey, value: number): string {
  const { min, ...bounds } = queueConfigTable[key];
  return String(withDefaults({ [name]: { ...bounds, min: min < 0 ? 1 : min } }, { [name]: value })[name]);
}

function filterText(filter: JobFilter | false): string {
  if (filter === false) return "";
  const text = JSON.stringify(filter) ?? "null";
  compileJobFilter(text);
  return text;
}
