// Decides up to which time a task's entries close or expire now.

import type { EventTimeSettings } from "../tasks/operator.ts";
import type { Task } from "../tasks/task.ts";
import { noTime } from "../time/event-clock.ts";

/**
 * Returns a partition's current cutoff time: windows that end by then may be closed, and keys that
 * expire by then may be removed. With event-time `settings`, the cutoff follows stream time minus the
 * grace period. Without them it is `wallMs`.
 */
export function dueLimitMs(task: Task, settings: EventTimeSettings | undefined, wallMs: number): number {
  if (settings === undefined) return wallMs;
  const { closedMs, timeMs } = task.state!.header;
  const { finalMs } = task;
  if (finalMs !== undefined && settings.closeAtEnd) return Number.MAX_SAFE_INTEGER;
  const isSettled = settings.marginMs > 0 && task.keepsTime && task.inputs.every(({ isDrained }) => isDrained);
  const reachedMs = finalMs ?? (isSettled ? Math.min(timeMs, wallMs - settings.marginMs) : noTime);
  return Math.max(closedMs, task.grantedMs, reachedMs - settings.graceMs);
}
