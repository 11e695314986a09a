// Reads what a queue or consumer group still has to do, in words for a failing test.

import { ClusterError, type Varve } from "@varve/client";

export interface RemainingWork {
  /** Describes the work that the queue or group has left. Empty if there is none. */
  readonly left: readonly string[];
  /** A text that changes whenever the queue or group gets or finishes work. */
  readonly progress: string;
  /** When the first delayed job is due, if only delayed jobs are left. */
  readonly idleUntilMs?: number | undefined;
}

/** How many of a queue's jobs are examined to find the next due time, which is enough for a test. */
const peekedJobsMax = 100;

export async function remainingWorkOf(
  varve: Varve,
  group: string,
  ignoreDelayed: boolean,
  signal: AbortSignal,
): Promise<RemainingWork> {
  const found = await Promise.all([
    queueBacklog(varve, group, ignoreDelayed, signal).catch(ignoreMissing),
    groupBacklog(varve, group, signal).catch(ignoreMissing),
  ]);
  const [queue, members] = found;
  if (queue !== undefined && members !== undefined)
    return { left: [...queue.left, ...members.left], progress: queue.progress + members.progress };
  return (
    queue ?? members ?? { left: [`no queue or consumer group ${group} reads a topic; has it started?`], progress: "" }
  );
}

async function queueBacklog(
  varve: Varve,
  group: string,
  ignoreDelayed: boolean,
  signal: AbortSignal,
): Promise<RemainingWork | undefined> {
  const { partitions, members, config } = await varve.admin.queues.describe(group, { signal });
  if (partitions.length === 0) return undefined;
  const left: string[] = [];
  let [depth, delayed, isKnown] = [0, 0, true];
  for (const { topic, partition, status, error } of partitions) {
    const name = `${topic}-${partition}`;
    if (status === undefined) {
      isKnown = false;
      left.push(`${name}: ${error?.message ?? "no worker has read it yet"}`);
      continue;
    }
    depth += status.depth;
    delayed += status.delayed;
    if (status.depth === (ignoreDelayed ? status.delayed : 0)) continue;
    const waiting = status.depth - status.locked - status.delayed;
    const lastError = status.lastError === "" ? "" : `; last error: ${status.lastError}`;
    left.push(`${name}: ${waiting} waiting, ${status.locked} running, ${status.delayed} delayed${lastError}`);
  }
  const progress = partitions.map(({ status }) => `${status?.startOffset}+${status?.depth}+${status?.accepted}`).join();
  if (left.length === 0) return { left, progress };
  const isIdle = isKnown && depth === delayed;
  const idleUntilMs = isIdle && depth <= peekedJobsMax ? await nextDueMs(varve, group, signal) : undefined;
  const notes = [
    ...(members.length === 0 ? ["it has no worker"] : []),
    ...(config["share.paused"] === "true" ? ["it is paused"] : []),
    ...(idleUntilMs === undefined ? [] : [`its next job is due at ${new Date(idleUntilMs).toISOString()}`]),
    ...(isIdle ? ["raise timeoutMs, or pass ignoreDelayed"] : []),
  ];
  return { left: [...left, ...notes].map((line) => `queue ${group}: ${line}`), progress, idleUntilMs };
}

async function nextDueMs(varve: Varve, group: string, signal: AbortSignal): Promise<number | undefined> {
  const jobs = await varve.admin.queues.peek(group, { limit: peekedJobsMax, signal });
  const dueMs = Math.min(...jobs.map(({ dueTimeMs }) => dueTimeMs ?? Number.NaN));
  return Number.isFinite(dueMs) ? dueMs : undefined;
}

async function groupBacklog(varve: Varve, group: string, signal: AbortSignal): Promise<RemainingWork | undefined> {
  const { partitions } = await varve.admin.groups.lag(group, { signal, findHeld: false });
  if (partitions.length === 0) return undefined;
  const left = partitions
    .filter(({ lag }) => lag > 0)
    .map(({ topic, partition, lag, start, committed, memberId }) => {
      const owner = memberId === undefined ? ", and no member" : "";
      return `group ${group}: ${topic}-${partition}: a lag of ${lag} from offset ${committed ?? start}${owner}`;
    });
  return { left, progress: partitions.map(({ end }) => end).join() };
}

function ignoreMissing(error: unknown): undefined {
  if (!(error instanceof ClusterError) || error.code !== "GROUP_ID_NOT_FOUND") throw error;
}
