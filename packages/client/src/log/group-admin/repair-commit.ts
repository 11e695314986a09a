// Replaces a running group's offsets in one topic, while the coordinator withholds that topic from the members.

import type { PartitionRepair } from "@varve/api";
import { ClusterError, hasCode, type Offset, type TopicId } from "@varve/model";
import { retry, sleep } from "@varve/runtime";
import type { CoordinatorCall } from "../../connection/brokers/coordinator-calls.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { fetchOffsets, type GroupOffset } from "./queries.ts";

/** If this process dies, the members get the topic back after this long. */
const leaseMs = 3_000;
const pollMsMin = 20;
/** How long the other partitions wait for one whose handler does not return. */
const releaseMsMax = 60_000;
const attemptsMax = 5;

export interface RepairCommit {
  readonly partition: number;
  readonly offset: number;
  readonly metadata: string;
  readonly repair: PartitionRepair;
}

export interface RepairRequest {
  readonly topic: string;
  readonly topicId: TopicId;
  /** Computes the commits from the group's offsets in the topic. It is called again if they have moved meanwhile. */
  readonly decide: (offsets: readonly GroupOffset[]) => Promise<readonly RepairCommit[]>;
  readonly signal?: AbortSignal | undefined;
}

export async function commitRepair(context: ClientContext, groupId: string, request: RepairRequest): Promise<void> {
  const { topic, topicId, decide, signal } = request;
  const { clock } = context.ports;
  const call = <T>(work: CoordinatorCall<T>, within: AbortSignal | undefined) =>
    context.coordinators.call(groupId, `repairing group ${groupId}`, work, { signal: within });
  const withhold = (durationMs: number, within = signal) =>
    call((groups, limit) => groups.withholdTopic({ groupId, topicId, durationMs }, limit), within);

  async function untilReleased(): Promise<void> {
    const startMs = clock.monotonicMs();
    for (let busy = await withhold(leaseMs); busy.length > 0; busy = await withhold(leaseMs)) {
      const waitedMs = clock.monotonicMs() - startMs;
      if (waitedMs >= releaseMsMax) {
        const problem = `a member of group ${groupId} has not given up ${topic}-${busy[0]} in ${releaseMsMax / 1_000} s`;
        const advice = `That member resumes when its handler returns; \`varve group desc ${groupId}\` shows what it waits for. If its handlers take that long, stop the group, repeat this, and start it again`;
        throw new ClusterError("NON_EMPTY_GROUP", `nothing was changed, since ${problem}. ${advice}`);
      }
      await sleep(clock, Math.max(pollMsMin, waitedMs / 100), signal);
    }
  }

  async function commitOnce(): Promise<void> {
    await untilReleased();
    const renewing = new AbortController();
    const renewal = (async () => {
      for (;;) await sleep(clock, leaseMs / 3, renewing.signal).then(() => withhold(leaseMs, renewing.signal));
    })().catch(() => {});
    try {
      const commits = await decide((await fetchOffsets(context, groupId, signal)).filter((one) => one.topic === topic));
      const offsets = commits.map(({ partition, offset, ...rest }) => ({
        ...rest,
        id: { topicId, partition },
        offset: offset as Offset,
        leaderEpoch: undefined,
      }));
      if (offsets.length === 0) return;
      await call((groups, limit) => groups.commitOffsets({ groupId, member: undefined, offsets }, limit), signal);
    } finally {
      renewing.abort();
      await renewal;
    }
  }

  const shouldRetry = (error: unknown, failures: number) =>
    hasCode(error, "REBALANCE_IN_PROGRESS") && failures < attemptsMax;
  try {
    await retry(commitOnce, { clock, signal, backoff: 0, shouldRetry });
  } finally {
    // If this fails, the lease runs out.
    await withhold(0).catch(() => {});
  }
}
