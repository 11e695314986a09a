// Takes and acknowledges jobs for callers without a lasting connection. The node keeps no state
// between the two, and renews no lock.

import type { JobAction } from "@varve/api";
import type { JobLocation, RawJobs, TakenJob, TakeOptions } from "@varve/client";
import { type Failure, throwIfFailed } from "@varve/model";
import type { Session } from "@varve/security";
import type { Gateway } from "../gateway.ts";
import { actingClient } from "./acting-client.ts";

type Worker = Pick<Session<unknown>, "principal" | "permissions" | "fetchQuota">;
type TakeRequest = Pick<TakeOptions, "limit" | "waitMs" | "from"> & { readonly stopWaiting: AbortSignal };
type AckFailures = Awaited<ReturnType<RawJobs["acknowledge"]>>;

export interface Take extends Disposable {
  readonly jobs: readonly TakenJob[];
  /**
   * Requeues the jobs from index `from` on, without counting their deliveries. If the request fails, their
   * locks expire.
   */
  giveBack(from: number): Promise<unknown>;
}

/**
 * Locks jobs for a client that polls without a lasting connection. Creates a missing queue if the
 * caller's ACLs allow it.
 * @throws {ClusterError} only if no job stays locked.
 */
export async function takeJobs(
  gateway: Gateway,
  caller: Worker,
  groupId: string,
  topic: string,
  request: TakeRequest,
): Promise<Take> {
  const outage = Promise.withResolvers<never>();
  const stopWatching = gateway.cluster.watchRequest?.(outage.reject);
  const taking = lockJobs(gateway, caller, groupId, topic, request);
  try {
    return await Promise.race([taking, outage.promise]);
  } catch (error) {
    // A take cannot be cancelled, so it may still lock jobs after an outage.
    taking.then((late) => late.giveBack(0).finally(() => late[Symbol.dispose]())).catch(() => {});
    throw error;
  } finally {
    stopWatching?.();
  }
}

async function lockJobs(
  gateway: Gateway,
  caller: Worker,
  groupId: string,
  topic: string,
  request: TakeRequest,
): Promise<Take> {
  throwIfFailed(denialOf(caller, groupId, topic));
  const client = await actingClient(gateway, caller.principal, [topic], request.stopWaiting);
  const raw = client.varve.raw.jobs;
  try {
    const jobs = await (client.isShared
      ? takeAsNode(gateway, raw, caller, groupId, topic, request)
      : raw.take(groupId, topic, request));
    return {
      jobs,
      giveBack: (from) => giveBack(raw, groupId, jobs.slice(from)),
      [Symbol.dispose]: () => client[Symbol.dispose](),
    };
  } catch (error) {
    client[Symbol.dispose]();
    throw error;
  }
}

/**
 * Acknowledges jobs under the caller's ACLs.
 * @returns for each job its failure, or undefined if the ack is stored.
 */
export async function acknowledgeJobs(
  gateway: Gateway,
  caller: Worker,
  groupId: string,
  jobs: readonly JobLocation[],
  action: JobAction,
  signal: AbortSignal,
): Promise<AckFailures> {
  // The client rejects a location whose topic id does not belong to its name.
  const topics = [...new Set(jobs.map(({ topic }) => topic))];
  const denials = new Map(topics.map((topic) => [topic, denialOf(caller, groupId, topic)]));
  const allowed = jobs.filter(({ topic }) => denials.get(topic) === undefined);
  using client = await actingClient(gateway, caller.principal, topics, signal);
  const failures = await client.varve.raw.jobs.acknowledge(groupId, allowed, action, { signal });
  let next = 0;
  return jobs.map(({ topic }) => {
    const denial = denials.get(topic);
    return denial === undefined ? failures[next++] : { ...denial, outcome: "refused" };
  });
}

async function takeAsNode(
  gateway: Gateway,
  raw: RawJobs,
  caller: Worker,
  groupId: string,
  topic: string,
  request: TakeRequest,
): Promise<readonly TakenJob[]> {
  const { limit, from, stopWaiting: signal } = request;
  if (!(await raw.isPrepared(groupId, topic, gateway.node.signal))) {
    // The brokers decide whether the caller may configure the queue and create its dead-letter topic.
    using own = await gateway.acquire(caller.principal, signal);
    await own.varve.raw.jobs.prepare(groupId, topic, gateway.node.signal);
  }
  const isAllowed = () => isReader(caller, groupId, topic);
  const poll = (untilMs: number) =>
    gateway.queueNode.poll(groupId, topic, from, { limit, untilMs, signal, quota: caller.fetchQuota, isAllowed });
  const nowMs = gateway.ports.clock.monotonicMs();
  // A short wait would end before the jobs that are there already have been locked.
  let jobs = await poll(nowMs);
  if (jobs.length === 0 && request.waitMs > 0 && isAllowed()) jobs = await poll(nowMs + request.waitMs);
  if (jobs.length === 0 && !isAllowed()) throwIfFailed(denialOf(caller, groupId, topic));
  return jobs;
}

function giveBack(raw: RawJobs, groupId: string, jobs: readonly TakenJob[]): Promise<unknown> {
  const locations = jobs.map(({ location }) => location);
  return raw.acknowledge(groupId, locations, { kind: "return" });
}

/** Whether the caller may read both the group and the topic. A denial is not audited. */
function isReader({ permissions }: Worker, groupId: string, topic: string): boolean {
  return (
    permissions.allows("read", { type: "group", name: groupId }) &&
    permissions.allows("read", { type: "topic", name: topic })
  );
}

function denialOf({ permissions }: Worker, groupId: string, topic: string): Failure | undefined {
  return (
    permissions.check("read", { type: "group", name: groupId }) ??
    permissions.check("read", { type: "topic", name: topic }) ??
    permissions.check("describe", { type: "topic", name: topic })
  );
}
