// Creates a queue object's topic and group on first use, and stores its policy unless it has one.

import {
  ClusterError,
  ignoring,
  newQueueObject,
  type QueueConfigKey,
  queueConfigTable,
  type TopicId,
} from "@varve/model";
import { anySignal, untilAborted } from "@varve/runtime";
import { checkNames } from "../../base/options/option-names.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { describeTopics, partitionsOf } from "../../connection/routing/partition-ranges.ts";
import { createTopicIfMissing } from "../../log/topic-setup/create-topic.ts";
import { startQueue } from "../admin/create.ts";
import type { QueueAdmin } from "../admin/queue-admin.ts";
import { ownTopicKey } from "../queue-state/describe.ts";
import { warnOfEarlierRecords } from "../settings/first-start.ts";
import { GroupSettings } from "../settings/group-settings.ts";
import { checkRetry, deadLetterKey, rateLimitSettings, settingsOf, settingText } from "../settings/option-settings.ts";
import type { JobDefinitions, QueueOptions, QueuePolicy } from "./queue-options.ts";

export const policyNames: readonly (keyof QueuePolicy)[] = [
  "retry",
  "concurrency",
  "rateLimit",
  "perKey",
  "orderBy",
  "lockMs",
  "deadLetter",
  "deadLetterExpired",
  "deduplicationWindowMs",
  "resultRetentionMs",
  "keepFinished",
];

/** The queue settings that a `QueuePolicy` controls. `queue.update` resets each one that the policy omits. */
const policyKeys = (Object.keys(queueConfigTable) as QueueConfigKey[]).filter((key) =>
  /^share\.(retry|rate|key|order|record|delivery|expired|dedup|result|history|partition\.concurrency)/.test(key),
);

/**
 * Creates the topic and share group behind `varve.queue` on first use, and stores the queue's limits
 * and retry rules. Concurrent callers share one attempt.
 *
 * Rules that an application has stored this way are replaced only by `update`. Otherwise two versions
 * of the application would overwrite each other's rules at every start.
 */
export class Declaration {
  /** Whether the queue is known to exist, so that an add need not wait for `ensure`. */
  isDone = false;
  readonly #context: ClientContext;
  readonly #name: string;
  readonly #policy: ReadonlyMap<QueueConfigKey, string>;
  readonly #hasSteps: boolean;
  #isUpdating = false;
  /**
   * The id of the topic that this client has just created for the queue. Cleared once it is saved in
   * the queue's settings, where it allows `queue.delete` to delete the topic.
   */
  #createdTopicId: TopicId | undefined;
  #declaring: Promise<void> | undefined;

  /**
   * Validates the queue's limits and retry rules, without contacting the cluster.
   * @throws {ClusterError} INVALID_CONFIG
   */
  constructor(context: ClientContext, name: string, policy: QueueOptions<JobDefinitions>) {
    this.#hasSteps = policy.steps === true;
    this.#context = context;
    this.#name = name;
    this.#policy = policySettings(policy);
    this.#settings(this.#policy);
  }

  /**
   * Creates the queue and stores its limits and retry rules, unless that is done. Concurrent callers
   * share one attempt, and after a failure the next call tries again.
   */
  ensure(): Promise<void> {
    const { brokers, ports, requestTimeoutMs } = this.#context;
    this.#declaring ??= withDeadline(
      ports.clock,
      requestTimeoutMs,
      `creating queue ${this.#name}`,
      undefined,
      (deadline) => this.#declare(anySignal([deadline, brokers.signal])),
    ).then(
      () => {
        this.isDone = true;
      },
      (error: unknown) => {
        this.forget();
        throw error;
      },
    );
    return this.#declaring;
  }

  /**
   * Stores the order per key that this client has declared, whatever policy the queue has. Call it after `ensure`,
   * before a worker starts.
   * @throws {ClusterError} GROUP_AUTHORIZATION_FAILED, since the worker must not run without that order.
   */
  async requireOrder(signal: AbortSignal): Promise<void> {
    if (this.#policy.get("share.order") !== "key") return;
    const settings = this.#settings(this.#policy);
    await settings.storeOrder(await settings.read(signal), signal);
  }

  /** Forgets that the queue exists, so that its next use creates it again. */
  forget(): void {
    this.isDone = false;
    this.#declaring = undefined;
  }

  /**
   * Makes the next use check that the queue still exists, since another client may have deleted it. A
   * check that is under way is kept.
   */
  invalidate(): void {
    if (this.isDone) this.forget();
  }

  /**
   * Replaces the queue's stored limits and retry rules with those that this client passed to
   * `varve.queue`.
   */
  async update(admin: QueueAdmin, signal: AbortSignal | undefined): Promise<void> {
    const set = {
      ...newQueueObject,
      [deadLetterKey]: `dlq.${this.#name}`,
      ...Object.fromEntries(this.#policy),
      "share.policy": "declared",
    };
    this.#isUpdating = true;
    this.invalidate();
    await untilAborted(this.ensure(), signal).finally(() => {
      this.#isUpdating = false;
    });
    await admin.configure(this.#name, { set, unset: policyKeys.filter((key) => !(key in set)) }, { signal });
  }

  async #declare(signal: AbortSignal): Promise<void> {
    const context = this.#context;
    const name = this.#name;
    await this.#createTopic(signal);
    const partitions = partitionsOf(await describeTopics(context, [name], "throw", signal));
    if (partitions.length > 1)
      context.warn(
        `queue ${name}: its topic has ${partitions.length} partitions; it adds jobs to the first, and its limits and order apply to each by itself`,
        { group: name },
      );
    const settings = this.#settings(this.#policy);
    // A user who may only add jobs cannot see the queue's settings.
    const stored = await settings.read(signal).catch(ignoring("GROUP_AUTHORIZATION_FAILED"));
    if (stored === undefined) return;
    const state = stored.get("share.policy") ?? "workers";
    const wanted = this.#policy.size > 0 ? "declared" : "default";
    if (state === "declared") {
      this.#warnOfDifferences(stored);
      await settings.storeOrder(stored, signal).catch(ignoring("GROUP_AUTHORIZATION_FAILED"));
    } else if (state !== wanted) {
      const defaults = Object.entries(newQueueObject).filter(([key]) => !stored.has(key)) as [QueueConfigKey, string][];
      const storing = this.#settings(new Map([...defaults, ...this.#policy, ["share.policy", wanted]])).store(signal, {
        workerId: "",
      });
      await (wanted === "declared" ? storing : storing.catch(ignoring("GROUP_AUTHORIZATION_FAILED")));
      // Another client may have been first.
      const declared = await settings.read(signal);
      if (declared.get("share.policy") === "declared") this.#warnOfDifferences(declared);
    }
    // A topic that was there before may be one that others read.
    if (this.#createdTopicId !== undefined && this.#createdTopicId === partitions[0]?.topicId)
      await this.#settings(new Map([[ownTopicKey, this.#createdTopicId]]))
        .store(signal)
        .catch(ignoring("GROUP_AUTHORIZATION_FAILED"));
    const isNewOnOlderTopic = stored.size === 0 && this.#createdTopicId === undefined;
    this.#createdTopicId = undefined;
    await startQueue(context, name, partitions, "earliest", signal).catch(ifDenied);
    if (isNewOnOlderTopic) await warnOfEarlierRecords(context, name, [name], signal);
  }

  #warnOfDifferences(stored: ReadonlyMap<string, string>): void {
    if (!this.#isUpdating) this.#settings(this.#policy).warnOfDifferences(stored);
  }

  async #createTopic(signal: AbortSignal): Promise<void> {
    const config = { "cleanup.policy": "delete", ...(this.#hasSteps && { "job.steps": true }) };
    const spec = { name: this.#name, partitions: 1, config };
    const need = `queue ${this.#name} needs its topic`;
    this.#createdTopicId = (await createTopicIfMissing(this.#context, spec, need, signal)) ?? this.#createdTopicId;
    await this.#context.metadata.resolve(this.#name, signal);
    if (this.#hasSteps && this.#createdTopicId === undefined) await this.#addSteps(signal);
  }

  /** Gives steps to a queue that has had none. */
  async #addSteps(signal: AbortSignal): Promise<void> {
    const { brokers, metadata } = this.#context;
    const topicName = this.#name;
    const what = `turning on the steps of queue ${topicName}`;
    if ((await metadata.resolveFresh(topicName, signal)).recordLimits?.hasSteps) return;
    const change = { topicName, set: new Map([["job.steps", "true"]]), unset: [], validateOnly: false };
    await brokers
      .change(what, ({ admin }, within) => admin.alterConfigs(change, within), signal)
      .catch((error: unknown) => {
        ifDenied(error);
        const { code, message } = error as ClusterError;
        throw new ClusterError(
          code,
          `queue ${topicName} has no steps yet: ${message}; set job.steps=true on its topic`,
        );
      });
  }

  #settings(given: ReadonlyMap<QueueConfigKey, string>): GroupSettings {
    return new GroupSettings(this.#context, [this.#name], this.#name, given, {});
  }
}

/**
 * Translates a queue's limits and retry rules into share group settings.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function policySettings(policy: QueuePolicy): Map<QueueConfigKey, string> {
  const { concurrency, perKey = {}, keepFinished } = policy;
  checkRetry(policy.retry);
  checkNames("perKey", perKey, ["concurrency", "rateLimit"]);
  const settings = settingsOf(policy);
  // As for a job, a long backoff is not cut to the default maximum.
  const { backoffMs = 0, backoffMsMax } = policy.retry ?? {};
  const maxKey = "share.retry.backoff.max.ms";
  if (backoffMsMax === undefined && backoffMs > queueConfigTable[maxKey].default)
    settings.set(maxKey, String(backoffMs));
  const numbers = [
    ["concurrency", "share.partition.concurrency", concurrency],
    ["perKey.concurrency", "share.key.concurrency", perKey.concurrency],
    ["keepFinished", "share.history.jobs", keepFinished],
  ] as const;
  for (const [name, key, value] of numbers) if (value !== undefined) settings.set(key, settingText(name, key, value));
  if (perKey.rateLimit !== undefined)
    for (const [key, text] of rateLimitSettings(perKey.rateLimit, "share.key")) settings.set(key, text);
  return settings;
}

function ifDenied(error: unknown): undefined {
  if (!(error instanceof ClusterError && error.code.endsWith("_AUTHORIZATION_FAILED"))) throw error;
}
