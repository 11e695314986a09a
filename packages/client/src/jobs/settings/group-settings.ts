// Stores the settings that a worker or a declaration asks for, if they differ from the queue's.

import {
  ClusterError,
  isOverruled,
  parseQueueConfig,
  type QueueConfigKey,
  toFailure,
  topicNameProblem,
  unionOfJobFilters,
} from "@varve/model";
import type { Wait } from "../../base/retries/wait-warnings.ts";
import { isTransient } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { DeadLetterTopic } from "../../log/run/dead-letter-topic.ts";
import { deadLetterKey, describeDifference } from "./option-settings.ts";

export type Settings = { readonly [Key in QueueConfigKey]?: string };

/** The options of `GroupSettings.store`, which say on whose behalf a queue's settings are written. */
export interface StoreOptions {
  /**
   * Says who is storing the queue's settings: a worker's member id, or "" for the automatic setup at
   * the first use of a `varve.queue` object. Neither may overwrite limits and retry rules that an
   * earlier `varve.queue` has stored. If undefined, the settings are written regardless.
   */
  readonly workerId?: string | undefined;
  /**
   * Whether a running worker is writing its queue settings again, rather than at its start. It does
   * that when a conflict between the options of the queue's workers begins or ends. Such a write
   * leaves the stored rate limit alone, and widens the stored filter instead of replacing it.
   */
  readonly isRepeat?: boolean;
  readonly wait?: Wait | undefined;
}

/**
 * The settings that a worker stores only at its start. Operators often change the rate limit while
 * workers run, and storing it again would undo that.
 */
const operatorKeys: readonly QueueConfigKey[] = ["share.rate.limit.jobs", "share.rate.limit.interval.ms"];

/**
 * The queue settings that one worker or queue object asks for, and the calls that compare them with the
 * stored settings and write the differences.
 */
export class GroupSettings {
  /**
   * Whether the queue retries a failed job at once and without limit, although this worker did not ask
   * for that. Set by `store`, and used for a warning.
   */
  retriesAtOnce = false;
  /** Whether the queue is new: `store` found that it had no settings yet. False until `store` has run. */
  isNew = false;
  readonly given: ReadonlyMap<QueueConfigKey, string>;
  readonly #context: ClientContext;
  readonly #topics: readonly string[];
  readonly #group: string;
  readonly #newGroup: Settings;

  /**
   * Holds the settings that the application has `given` for a queue, and checks the dead-letter topic's
   * name.
   * @param newGroup the defaults for a queue that has no settings yet.
   * @throws {ClusterError} for invalid options.
   */
  constructor(
    context: ClientContext,
    topics: readonly string[],
    group: string,
    given: ReadonlyMap<QueueConfigKey, string>,
    newGroup: Settings,
  ) {
    this.#context = context;
    this.#topics = topics;
    this.#group = group;
    this.given = given;
    this.#newGroup = newGroup;
    if (given.get(deadLetterKey)) this.#deadLetterTopic(given.get(deadLetterKey)!);
  }

  /**
   * Stores the wanted settings that differ from the queue's, and creates a newly named dead-letter
   * topic. If none differs it writes nothing, so that a worker needs only read permissions.
   */
  async store(signal: AbortSignal, { workerId, isRepeat = false, wait }: StoreOptions = {}): Promise<void> {
    const stored = await this.read(signal, wait);
    this.isNew ||= stored.size === 0;
    const storedFilter = stored.get("share.filter") ?? "";
    if (workerId && !isRepeat && storedFilter !== "" && !this.given.has("share.filter")) {
      const advice = "pass it as the filter option, or remove it with filter: false";
      this.#warn(`it skips the records that fail its stored filter ${storedFilter}; ${advice}`);
    }
    if (workerId !== undefined && !isRepeat) this.warnOfDifferences(stored);
    if (workerId !== undefined && stored.get("share.policy") === "declared") return this.storeOrder(stored, signal);
    const isKept = (key: QueueConfigKey, text: string) => !this.given.has(key) && stored.get(key) === text;
    this.retriesAtOnce = isKept("share.retry.backoff.ms", "0") && isKept("share.delivery.count.limit", "-1");
    const set = new Map<string, string>(stored.size === 0 ? Object.entries(this.#newGroup) : []);
    for (const [key, text] of stored.size === 0 ? this.given : this.#differences(stored)) {
      if (isRepeat && operatorKeys.includes(key)) continue;
      if (workerId !== undefined && isOverruled(stored, key, text)) continue;
      // The worker whose jobs the stored filter keeps may only be restarting.
      set.set(key, isRepeat && key === "share.filter" ? unionOfJobFilters(storedFilter, text) : text);
    }
    if (!this.given.has(deadLetterKey) && !stored.has(deadLetterKey) && !set.has(deadLetterKey))
      set.set(deadLetterKey, this.#defaultDeadLetterName());
    if (set.size > 0) await this.#write(set, signal, { workerId, wait });
  }

  /**
   * Adds order per key to a declared policy, if these settings ask for it. It writes as no worker, since a broker of
   * release 0.5 would ignore one.
   */
  async storeOrder(stored: ReadonlyMap<string, string>, signal: AbortSignal): Promise<void> {
    if (this.given.get("share.order") === "key" && stored.get("share.order") !== "key")
      await this.#write(new Map([["share.order", "key"]]), signal, {});
  }

  async #write(set: ReadonlyMap<string, string>, signal: AbortSignal, { workerId, wait }: StoreOptions): Promise<void> {
    const { brokers } = this.#context;
    const groupId = this.#group;
    try {
      const deadLetter = set.get(deadLetterKey) ?? "";
      if (deadLetter !== "") await this.#deadLetterTopic(deadLetter).createIfMissing(signal);
      const change = { groupId, set, unset: [], validateOnly: false, ...(workerId !== undefined && { workerId }) };
      await brokers.change(
        `configuring queue ${groupId}`,
        ({ queues }, within) => queues.alterQueueConfig(change, within),
        signal,
      );
    } catch (error) {
      const { code, message } = toFailure(error);
      if (isTransient(error)) wait?.retrying({ code, message });
      if (!code.endsWith("_AUTHORIZATION_FAILED")) throw error;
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

  async read(signal: AbortSignal, wait?: Wait): Promise<ReadonlyMap<string, string>> {
    const { brokers } = this.#context;
    const describe = async (within: AbortSignal) =>
      (await brokers.callAny(({ queues }, each) => queues.describeQueueConfig(this.#group, each), within)).value;
    return brokers.retry(`describing queue ${this.#group}`, describe, signal, 0, wait);
  }

  /**
   * Warns of each option that has no effect, because an earlier `varve.queue` call or an operator has
   * stored a different value for the queue.
   */
  warnOfDifferences(stored: ReadonlyMap<string, string>): void {
    const overruled = this.#differences(stored).filter(([key, text]) => isOverruled(stored, key, text));
    if (overruled.length === 0) return;
    const differences = overruled.map(([key, text]) => describeDifference(key, stored.get(key), text)).join("; ");
    const unset = overruled.map(([key]) => `--unset ${key}`).join(" ");
    this.#warn(
      stored.get("share.policy") === "declared"
        ? `it keeps its stored policy (${differences}); queue.update() replaces it`
        : `it keeps what an operator has set (${differences}); varve queue config ${this.#group} ${unset} undoes that`,
    );
  }

  /** Creates the dead-letter topic again, if this user may. Never rejects. */
  async restoreDeadLetterTopic(name: string, signal: AbortSignal): Promise<void> {
    try {
      await this.#deadLetterTopic(name).createIfMissing(signal);
    } catch {
      // The coordinator goes on reporting the missing topic, which the worker turns into a warning.
    }
  }

  #differences(stored: ReadonlyMap<string, string>): [QueueConfigKey, string][] {
    // A newer broker may have more keys. The stored texts may have units.
    const current = parseQueueConfig(new Map([...stored].filter(([key]) => this.given.has(key as QueueConfigKey))));
    return [...this.given].filter(([key, text]) => String(current[key]) !== text);
  }

  #warn(message: string): void {
    this.#context.warn(`queue ${this.#group}: ${message}`, { group: this.#group });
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
