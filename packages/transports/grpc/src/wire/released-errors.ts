// Recovers error details from the messages of Varve 0.1.0 and 0.2.0, which send none. No other code
// parses a peer's message text.

import type { ErrorDetails, ErrorReason, Failure } from "@varve/model";
import type { StreamStatus } from "@varve/runtime";

export function releasedProduceDetails({ code, message }: Failure): ErrorDetails | undefined {
  if (code === "INVALID_RECORD") return message.includes("has no key") ? { reason: "cleanup.policy" } : undefined;
  const [, key, bytes] = /(max\.message\.bytes|segment\.bytes) is (\d+)/.exec(message) ?? [];
  if (key !== undefined) return { reason: key as ErrorReason, limit: Number(bytes) };
  const [, limit, direction, nowMs] = /more than (\d+) ms (ahead of|behind) (\d+)/.exec(message) ?? [];
  if (limit === undefined) return undefined;
  return {
    reason: `message.timestamp.${direction === "behind" ? "before" : "after"}.max.ms`,
    limit: Number(limit),
    nowMs: Number(nowMs),
  };
}

export function releasedStatusReason({ error, message, isTlsFailure }: StreamStatus): ErrorReason | undefined {
  if (isTlsFailure) return message.includes("client's certificate") ? "client-certificate" : undefined;
  return error === "THROTTLING_QUOTA_EXCEEDED" && /quota of \d+ connections/.test(message)
    ? "connection-quota"
    : undefined;
}

/** Whether the peer lacks `method` itself, and not one that `method` relays. */
export function lacksMethod({ status, message }: StreamStatus, method: string): boolean {
  return status === "UNIMPLEMENTED" && message.includes(method);
}
