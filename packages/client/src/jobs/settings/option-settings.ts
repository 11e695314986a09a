// Translates the options that belong to a queue into its settings.

import {
  ClusterError,
  compileJobFilter,
  type JobFilter,
  type QueueConfigKey,
  type QueueSettings,
  queueConfigTable,
  queueOptionNames,
  validateTopicName,
} from "@varve/model";
import { checkNames } from "../../base/options/option-names.ts";
import { withDefaults } from "../../base/options/options.ts";
import { checkChoice } from "../../log/group/group-options.ts";
import { type RateLimit, type WorkOptions, workBounds } from "./work-options.ts";

export const deadLetterKey = "errors.deadletterqueue.topic.name";

/**
 * Translates the options of `work` that apply to the whole queue into queue settings.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function settingsOf(options: Omit<WorkOptions, "group">): Map<QueueConfigKey, string> {
  const { lockMs, orderBy, deadLetter, deadLetterExpired, rateLimit, filter, retry = {} } = options;
  const given = new Map<QueueConfigKey, string>();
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
  for (const [name, key, value] of numbers) if (value !== undefined) given.set(key, settingText(name, key, value));
  const { attempts } = retry;
  const attemptsKey = "share.delivery.count.limit";
  if (attempts !== undefined)
    given.set(attemptsKey, attempts === Infinity ? "-1" : settingText("attempts", attemptsKey, attempts));
  if (rateLimit !== undefined) for (const [key, text] of rateLimitSettings(rateLimit)) given.set(key, text);
  if (filter !== undefined) given.set("share.filter", filterText(filter));
  if (deadLetterExpired !== undefined && typeof deadLetterExpired !== "boolean")
    throw new ClusterError("INVALID_CONFIG", "deadLetterExpired must be true or false");
  if (deadLetterExpired !== undefined) given.set("share.expired.dead.letter", String(deadLetterExpired));
  if (orderBy !== undefined) given.set("share.order", orderBy);
  if (deadLetter !== undefined && deadLetter !== false && typeof deadLetter !== "string")
    throw new ClusterError("INVALID_CONFIG", "deadLetter must be the name of a topic");
  if (typeof deadLetter === "string") validateTopicName(deadLetter);
  if (deadLetter !== undefined) given.set(deadLetterKey, deadLetter || "");
  return given;
}

/**
 * Translates a rate limit into queue settings, for the whole queue or, with the scope "share.key", for
 * each key. `false` means no limit.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function rateLimitSettings(
  limit: RateLimit | false,
  scope: "share" | "share.key" = "share",
): [QueueConfigKey, string][] {
  const [jobsKey, intervalKey] = [`${scope}.rate.limit.jobs`, `${scope}.rate.limit.interval.ms`] as const;
  if (limit === false) return [[jobsKey, "-1"]];
  const { jobs, intervalMs = queueConfigTable[intervalKey].default, ...others } = limit ?? {};
  if (jobs === undefined || Object.keys(others).length > 0)
    throw new ClusterError("INVALID_CONFIG", "a rate limit is { jobs, intervalMs }, such as { jobs: 10 }, or false");
  return [
    [jobsKey, settingText("rateLimit.jobs", jobsKey, jobs)],
    [intervalKey, settingText("rateLimit.intervalMs", intervalKey, intervalMs)],
  ];
}

type NumberKey = { [Key in QueueConfigKey]: QueueSettings[Key] extends number ? Key : never }[QueueConfigKey];

/**
 * Checks a numeric option against the range of its queue setting, and returns it as text. A setting's -1
 * for "no limit" is rejected, since options spell that differently.
 */
export function settingText(name: string, key: NumberKey, value: number): string {
  const { min, ...bounds } = queueConfigTable[key];
  return String(withDefaults({ [name]: { ...bounds, min: min < 0 ? 1 : min } }, { [name]: value })[name]);
}

function filterText(filter: JobFilter | false): string {
  if (filter === false) return "";
  const text = JSON.stringify(filter) ?? "null";
  compileJobFilter(text);
  return text;
}

/**
 * Describes for a warning how a queue's stored setting differs from the value that the application
 * wants. The text uses the SDK option's name, as in "lockMs is 30000, not 5000".
 */
export function describeDifference(key: QueueConfigKey, stored: string | undefined, wanted: string): string {
  const print = (text: string) => (text === "-1" ? "unlimited" : text || "false");
  return `${queueOptionNames[key] ?? key} is ${print(stored ?? String(queueConfigTable[key].default))}, not ${print(wanted)}`;
}

export function checkRetry(retry: WorkOptions["retry"]): void {
  if (retry !== undefined) checkNames("retry", retry, ["attempts", "backoffMs", "backoffMsMax"]);
}

export function checkTimeoutMs(timeoutMs: number | undefined): number {
  return withDefaults({ timeoutMs: workBounds.processingTimeoutMs }, { timeoutMs }).timeoutMs;
}
