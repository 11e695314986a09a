// The workers of one queue each store their options when they start. While they disagree, the queue keeps
// whichever value loses no job, and every worker is told.

import type { QueueConfig, QueueConfigChange, QueueProblem } from "@varve/api";
import {
  isOverruled,
  parseQueueConfig,
  type QueueConfigKey,
  type QueueSettings,
  unionOfJobFilters,
} from "@varve/model";

/** A live worker, with the queue settings that its own options ask for. */
export interface WorkerOptions {
  readonly memberId: string;
  readonly clientId: string;
  readonly topicNames: readonly string[];
  readonly settings: QueueConfig;
}

type Safer = { readonly [Key in QueueConfigKey]?: (stored: QueueSettings[Key], wanted: QueueSettings[Key]) => unknown };

/**
 * For each queue setting on which workers can disagree, a function that combines the stored value with
 * the value that a starting worker wants. It picks the result that loses no job, such as the higher
 * delivery limit.
 */
const safer: Safer = {
  // No function here uses the values in other workers' heartbeats, since those workers may lack the
  // permission to set them.
  "share.filter": unionOfJobFilters,
  "share.delivery.count.limit": (stored, wanted) => (Math.min(stored, wanted) < 0 ? -1 : Math.max(stored, wanted)),
  "errors.deadletterqueue.topic.name": (stored, wanted) => stored || wanted,
  "share.expired.dead.letter": (stored, wanted) => stored || wanted,
  "share.deduplication.window.ms": Math.min,
  "share.result.retention.ms": Math.max,
  "share.record.lock.duration.ms": Math.max,
  "share.order": (stored, wanted) => (stored === "key" ? stored : wanted),
};
const quotedLengthMax = 200;

/**
 * Adjusts the queue settings that a starting worker wants to store. Where live workers disagree on a
 * setting, the value that loses no job wins, such as the higher delivery limit. The values
 * that a declared policy or an operator overrules are left out. A change without a `workerId` is returned as it is.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function reconciled(
  change: QueueConfigChange,
  config: QueueConfig,
  workers: readonly WorkerOptions[],
): QueueConfigChange {
  const { workerId } = change;
  if (workerId === undefined) return change;
  const set = new Map([...change.set].filter(([key, text]) => !isOverruled(config, key, text)));
  const unset = change.unset.filter((key) => !isOverruled(config, key, ""));
  const self = workers.find(({ memberId }) => memberId === workerId);
  if (self === undefined) return { ...change, set, unset };
  const [stored, wanted] = [parseQueueConfig(config), parseQueueConfig(set)];
  const entries = [...set].map(([name, text]): [string, string] => {
    const key = name as QueueConfigKey;
    const choose = safer[key] as ((stored: unknown, wanted: unknown) => unknown) | undefined;
    // A worker that omits an option leaves it to the others of its topics, but still expects all of their jobs.
    const relies = (other: WorkerOptions) =>
      config.size > 0 && (key === "share.filter" || topicsOf(other) !== topicsOf(self));
    const objects = (other: WorkerOptions) => (other.settings.get(key) ?? (relies(other) ? undefined : text)) !== text;
    const isDisputed = choose !== undefined && self.settings.has(key) && workers.some(objects);
    return [key, isDisputed ? String(choose(stored[key], wanted[key])) : text];
  });
  return { ...change, set: new Map(entries), unset };
}

/** Describes the first difference in settings or topics between this worker and another worker of its queue. */
export function disagreement(
  groupId: string,
  self: WorkerOptions,
  config: QueueConfig,
  workers: readonly WorkerOptions[],
): QueueProblem | undefined {
  const problem = (other: WorkerOptions, about: string, own: string, others: string, next: string): QueueProblem => ({
    kind: "workers-disagree",
    what: `workers of queue ${groupId} disagree about ${about}: this one has ${own}, and one with the clientId ${JSON.stringify(other.clientId)} has ${others}`,
    next,
  });
  for (const other of config.get("share.policy") === "declared" ? [] : workers) {
    const key =
      differingKey(self.settings, other.settings, config) ?? differingKey(other.settings, self.settings, config);
    if (key === undefined) continue;
    const [own, others] = [self, other].map(({ settings }) => shown(settings.get(key)));
    const next = "the queue uses the value that loses no job until they agree; give all its workers the same options";
    return problem(other, key, own!, others!, next);
  }
  const own = topicsOf(self);
  const other = workers.find((worker) => topicsOf(worker) !== own);
  const next = "they share one policy and one set of job ids; give each topic's queue a name of its own";
  return other && problem(other, "its topics", shown(own), "other topics", next);
}

function topicsOf({ topicNames }: WorkerOptions): string {
  return topicNames.toSorted().join(", ");
}

function differingKey(one: QueueConfig, other: QueueConfig, stored: QueueConfig): string | undefined {
  for (const [key, text] of one)
    if (!isOverruled(stored, key, text) && (other.get(key) ?? stored.get(key)) !== text) return key;
  return undefined;
}

function shown(text: string | undefined): string {
  return text === undefined ? "no such option" : text === "" ? "false" : text.slice(0, quotedLengthMax).toWellFormed();
}
