// Finds the brokers that are far slower than their peers, and not because they do more work.
// Demoting a busy broker would only move its load, and then the verdict, to the next one.

import type { NodeObservations, RecentLatency } from "@varve/api";
import { type NodeId, nodeOfBroker, roundedDuration } from "@varve/model";
import type { ObservedBroker } from "./observed-broker.ts";

/** A broker counts as slow if its latency is at least this many times that of its peers. */
const slowFactor = 5;
/**
 * The fraction of the latency limits above which a broker that was demoted as slow still counts as slow. It is
 * below 1, so that the broker does not flap at the limits.
 */
const recoveredFraction = 0.6;
/**
 * A broker's load explains its latency if it does this many times the work of its peers, plus
 * `Resource.workMargin`.
 */
const workFactor = 1.5;
/** A follower that confirms records sooner than this never counts as slow. */
const slowConfirmMsMin = 500;
/**
 * A broker whose event loop delay or fsync latency reaches this gets a warning, even if its peers are as slow, or
 * its work explains it.
 */
const notableDelayMs = 1_000;
/**
 * A broker whose event loop delay or fsync latency reaches this gets a warning if it is also `slowFactor` times as
 * slow as the fastest broker.
 */
const unevenDelayMs = 100;

interface Resource {
  readonly latency: (observed: NodeObservations) => RecentLatency | undefined;
  /**
   * The lowest latency for which a broker counts as slow. A lower one is not worth losing a replica, however fast
   * the peers are.
   */
  readonly slowMsMin: (observed: NodeObservations) => number;
  readonly work: (observed: NodeObservations) => number;
  readonly workMargin: number;
  /**
   * The load on the CPU or disk above which no latency counts against a broker. In a saturated cluster, all
   * waiting can occur at one of several equal nodes.
   */
  readonly busyWork: number;
  readonly describe: (own: string) => string;
}

const resources: Readonly<Record<"cpu" | "disk", Resource>> = {
  cpu: {
    latency: ({ loopDelay }) => loopDelay,
    slowMsMin: () => 12,
    work: ({ cpuPercent }) => cpuPercent,
    workMargin: 10,
    busyWork: 50,
    describe: (own) => `its event loop runs ${own} late`,
  },
  disk: {
    latency: ({ commit }) => commit,
    // A late event loop lengthens each commit too.
    slowMsMin: ({ loopDelay }) => Math.max(50, slowFactor * (loopDelay?.peakMs ?? 0)),
    work: ({ diskBytesPerSecond }) => diskBytesPerSecond,
    workMargin: 4 * 2 ** 20,
    busyWork: 64 * 2 ** 20,
    describe: (own) => `its fsyncs take ${own}`,
  },
};

/**
 * Describes how the broker's CPU or disk is slow compared with those of most other nodes, or returns undefined if
 * it is not.
 */
export function slownessEvidence(
  cause: keyof typeof resources,
  { id, observations, demotedFor }: ObservedBroker,
  brokers: readonly ObservedBroker[],
): string | undefined {
  const { latency, slowMsMin, work, workMargin, busyWork, describe } = resources[cause];
  if (observations === undefined) return undefined;
  const ownMs = latency(observations)?.sustainedMs ?? 0;
  const fraction = demotedFor === cause ? recoveredFraction : 1;
  if (ownMs < fraction * slowMsMin(observations)) return undefined;
  const peers = brokers.flatMap((peer) =>
    nodeOfBroker(peer.id) !== nodeOfBroker(id) && peer.observations && latency(peer.observations)
      ? [peer.observations]
      : [],
  );
  if (peers.length === 0) return undefined;
  const peersMs = upperMedian(peers.map((peer) => latency(peer)!.peakMs));
  if (ownMs < fraction * slowFactor * peersMs) return undefined;
  const workMax = Math.min(busyWork, workFactor * upperMedian(peers.map(work)) + workMargin);
  // A demoted broker that lags does extra work to catch up, which is no sign of recovery.
  if (demotedFor !== cause && work(observations) > workMax) return undefined;
  return `${describe(roundedDuration(ownMs))}, against ${roundedDuration(peersMs)} on its peers`;
}

/**
 * Describes a broker's CPU or disk latency if it is high enough to delay acks, even where the broker is busy or no
 * worse than most others. Undefined if it is not.
 */
export function delayEvidence(
  cause: keyof typeof resources,
  { observations }: ObservedBroker,
  brokers: readonly ObservedBroker[],
): string | undefined {
  const { latency, describe } = resources[cause];
  const ownMs = (observations && latency(observations)?.sustainedMs) ?? 0;
  if (ownMs < unevenDelayMs) return undefined;
  const own = describe(roundedDuration(ownMs));
  const fastestMs = Math.min(
    ...brokers.flatMap((peer) => (peer.observations && latency(peer.observations)?.peakMs) ?? []),
  );
  if (ownMs >= slowFactor * fastestMs) return `${own}, against ${roundedDuration(fastestMs)} on the fastest broker`;
  return ownMs >= notableDelayMs ? own : undefined;
}

/**
 * Finds the followers that confirm records far later than the other followers of a leader, each with a text that
 * describes the delay.
 */
export function slowFollowerEvidence(brokers: readonly ObservedBroker[]): ReadonlyMap<NodeId, string> {
  const found = new Map<NodeId, string>();
  for (const { id: leader, observations } of brokers) {
    const followers = observations?.followers ?? [];
    for (const { brokerId, sustainedMs } of followers) {
      if (sustainedMs < slowConfirmMsMin || followers.length < 2) continue;
      const othersMs = upperMedian(followers.filter((one) => one.brokerId !== brokerId).map(({ peakMs }) => peakMs));
      if (sustainedMs < slowFactor * othersMs) continue;
      const own = `it takes ${roundedDuration(sustainedMs)} to confirm the records of broker ${leader}`;
      found.set(brokerId, `${own}, at least ${slowFactor} times as long as the other followers`);
    }
  }
  return found;
}

/** The median, or the higher of two middle values, so that two slow nodes of three do not stand out. */
function upperMedian(values: readonly number[]): number {
  return values.toSorted((one, other) => one - other)[values.length >> 1]!;
}
