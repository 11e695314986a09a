// Pauses and resumes the jobs of one key.

import { ClusterError, jobDelayMsMax, parsePausedKeys } from "@varve/model";
import { describeValue } from "../../base/errors/describe-value.ts";
import type { CallOptions } from "../../base/options/call-options.ts";
import { checkNames } from "../../base/options/option-names.ts";
import type { ClientContext } from "../../connection/client-context.ts";

export interface PauseKeyOptions extends CallOptions {
  /** The pause ends by itself after this long, up to 366 days. Default: when the key is resumed. */
  readonly delayMs?: number | undefined;
}

export interface PausedKey {
  readonly key: string;
  /** When the pause ends, in Unix milliseconds. Undefined if it lasts until the key is resumed. */
  readonly untilMs: number | undefined;
}

/**
 * Checks the options of `pauseKey`, and returns the pause's length, or undefined for no end. The length
 * is at least 1 ms, because 0 in a request would resume the key.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function pauseMsOf(options: PauseKeyOptions): number | undefined {
  checkNames("pauseKey", options, ["delayMs", "signal"]);
  const { delayMs } = options;
  if (delayMs === undefined) return undefined;
  if (typeof delayMs === "number" && delayMs >= 0 && delayMs <= jobDelayMsMax) return Math.max(1, Math.ceil(delayMs));
  throw new ClusterError(
    "INVALID_CONFIG",
    `delayMs is ${describeValue(delayMs)}; it must be from 0 to ${jobDelayMsMax}`,
  );
}

/**
 * Pauses the delivery of a queue's jobs with one key for `pauseMs`. Undefined pauses without end, and 0
 * resumes the key.
 */
export async function setKeyPause(
  { brokers }: ClientContext,
  groupId: string,
  pauseKey: string,
  pauseMs: number | undefined,
  signal: AbortSignal | undefined,
): Promise<void> {
  if (typeof pauseKey !== "string" || !pauseKey.isWellFormed())
    throw new ClusterError("INVALID_CONFIG", `the key is ${describeValue(pauseKey)}; it must be a string`);
  // The coordinator computes the new value of this setting.
  const change = {
    groupId,
    set: new Map([["share.paused.keys", ""]]),
    unset: [],
    validateOnly: false,
    pauseKey,
    pauseMs,
  };
  await brokers.change(
    `${pauseMs === 0 ? "resuming" : "pausing"} a key of queue ${groupId}`,
    ({ queues }, within) => queues.alterQueueConfig(change, within),
    signal,
  );
}

/** The keys that a queue with these settings has paused at `nowMs`. */
export function pausedKeysOf(config: Readonly<Record<string, string>>, nowMs: number): PausedKey[] {
  return [...parsePausedKeys(config["share.paused.keys"] ?? "")]
    .filter(([, untilMs]) => untilMs > nowMs)
    .map(([key, untilMs]) => ({ key, untilMs: Number.isFinite(untilMs) ? untilMs : undefined }));
}
