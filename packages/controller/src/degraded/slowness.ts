// Finds the brokers that commits keep waiting for. The leaders' measurements of that wait decide; a broker's
// own measurements of its disk and CPU name the cause. See docs/internals/node-health.md.

import type { NodeObservations, RecentLatency, ReplicaWait } from "@varve/api";
import { countNodes, type NodeId, nodeOfBroker, roundedDuration } from "@varve/model";
import type { ObservedBroker } from "./observed-broker.ts";

/** A wait gets a warning if it reaches `waitMs`, and is `factor` times what commits take without the broker. */
const notable = { waitMs: 25, factor: 2 };
/** A wait is worth the loss of a replica if it also keeps reaching these limits. */
const severe = { waitMs: 50, factor: 3 };
/** A disk or a CPU is the cause of a wait if its own delay is at least this share of it. */
const causeShare = 1 / 4;
/** A broker is busy if it does this many times the work of its peers, plus the resource's `workMargin`. */
const workFactor = 1.5;

const resources = {
  cpu: {
    latency: ({ loopDelay }: NodeObservations) => loopDelay,
    work: ({ cpuPercent }: NodeObservations) => cpuPercent,
    workMargin: 3,
    /** Half of the core or the quota that a peer has. That peer would be no faster with the work. */
    busyWork: ({ cpuLimitPercent = 100 }: NodeObservations) => Math.min(100, cpuLimitPercent) / 2,
    describe: (own: string) => `its event loop runs ${own} late`,
  },
  disk: {
    latency: ({ commit }: NodeObservations) => commit,
    work: ({ diskBytesPerSecond }: NodeObservations) => diskBytesPerSecond,
    workMargin: 4 * 2 ** 20,
    busyWork: () => 64 * 2 ** 20,
    describe: (own: string) => `its fsyncs take ${own}`,
  },
};
type Resource = "cpu" | "disk";

type Wait = Omit<ReplicaWait, "brokerId" | "seconds" | "hasOnePeer">;

export interface SlowBroker {
  readonly cause: Resource | "link";
  readonly evidence: string;
  /** Whether the delay is long and steady enough for a demotion. */
  readonly isSevere: boolean;
  /** Whether a demotion would end the delay. It would not if the broker is busy, or others are as slow. */
  readonly isCurable: boolean;
}

/**
 * Finds the slow brokers.
 * @param explained the brokers that have another fault. They are not judged, and their reports do not count.
 */
export function findSlowBrokers(
  brokers: readonly ObservedBroker[],
  explained: (id: NodeId) => boolean,
): ReadonlyMap<NodeId, SlowBroker> {
  const judged = brokers.filter(({ id }) => !explained(id));
  const minority = Math.max(1, (countNodes(brokers.map(({ id }) => id)) - 1) >> 1);
  const awaited = awaitedBrokers(judged);
  if (countNodes(awaited.keys()) > minority) awaited.clear();
  const found = judged.flatMap((broker) => {
    const slow = judgeBroker(broker, awaited.get(broker.id), brokers);
    return slow === undefined ? [] : [[broker.id, slow] as const];
  });
  const isShared = (cause: SlowBroker["cause"]) =>
    countNodes(found.flatMap(([id, slow]) => (slow.cause === cause ? id : []))) > minority;
  return new Map(found.map(([id, slow]) => [id, isShared(slow.cause) ? { ...slow, isCurable: false } : slow]));
}

/** Whether commits wait for a broker long enough for a warning. */
export function isNotable({ sustainedMs, peakMs, baseMs }: Wait): boolean {
  return Math.max(sustainedMs, peakMs) >= notable.waitMs && sustainedMs >= notable.factor * baseMs;
}

/** A demoted broker needs only the lower factor, so that it does not come and go at the limit. */
function isSevere({ sustainedMs, peakMs, baseMs }: Wait, isDemoted = false): boolean {
  return peakMs >= severe.waitMs && sustainedMs >= (isDemoted ? notable : severe).factor * baseMs;
}

/**
 * Finds the brokers with a notable wait, the longest first. A slow leader finds its followers slow, so the
 * reports of each broker that is found do not count against the rest.
 */
function awaitedBrokers(brokers: readonly ObservedBroker[]): Map<NodeId, Wait> {
  const reports = Map.groupBy(
    brokers.flatMap(({ id: leader, observations }) =>
      (observations?.commitWaits ?? []).map((wait) => ({
        ...wait,
        leader,
        baseMs: baseOf(wait, leader, observations!),
      })),
    ),
    ({ brokerId }) => brokerId,
  );
  const found = new Map<NodeId, Wait>();
  for (;;) {
    const candidates = brokers.flatMap(({ id }) => {
      const counted = found.has(id) ? [] : (reports.get(id) ?? []).filter(({ leader }) => !found.has(leader));
      // A broker's wait for itself shows nothing of its network, so it must not dilute the others' reports.
      const sides = Map.groupBy(counted, ({ leader }) => leader === id).values();
      return Array.from(sides, (waits) => ({ id, wait: pooled(waits) })).filter(({ wait }) => isNotable(wait));
    });
    const [worst] = candidates.sort((one, other) => other.wait.sustainedMs - one.wait.sustainedMs);
    if (worst === undefined) return found;
    found.set(worst.id, worst.wait);
  }
}

/**
 * What a leader's commits would take if this replica were healthy. A leader that pauses, or whose own network is slow,
 * gets its followers' responses late. The measured base of an only follower is the leader's fsync, which includes
 * neither delay.
 */
function baseOf({ brokerId, baseMs, hasOnePeer }: ReplicaWait, leader: NodeId, own: NodeObservations): number {
  const [loopMs, tripMs] = [own.loopDelay?.sustainedMs ?? 0, own.roundTrip?.peakMs ?? 0];
  return hasOnePeer && brokerId !== leader ? baseMs + loopMs + tripMs : Math.max(baseMs, loopMs, tripMs);
}

/** The mean of several leaders' reports, weighted by the seconds that they cover. */
function pooled(waits: readonly ReplicaWait[]): Wait {
  const seconds = waits.reduce((sum, wait) => sum + wait.seconds, 0);
  const mean = (field: keyof Wait) => waits.reduce((sum, wait) => sum + wait[field] * wait.seconds, 0) / seconds;
  return { sustainedMs: mean("sustainedMs"), peakMs: mean("peakMs"), baseMs: mean("baseMs") };
}

/**
 * Names the cause of a broker's wait. Without a wait, its own delay can still earn it a warning, or keep it
 * demoted: leaders see no wait for a partition's only replica, or for one of two that are equally slow.
 */
function judgeBroker(
  { id, observations, demotedFor }: ObservedBroker,
  wait: Wait | undefined,
  brokers: readonly ObservedBroker[],
): SlowBroker | undefined {
  const peers = brokers.flatMap((peer) =>
    nodeOfBroker(peer.id) === nodeOfBroker(id) ? [] : (peer.observations ?? []),
  );
  const cpu = delayOf(resources.cpu.latency, observations, peers);
  const disk = delayOf(resources.disk.latency, observations, peers);
  // A late event loop delays a replica twice: before its fsync, and after it.
  const explainedMs = Math.max(2 * cpu.sustainedMs, disk.sustainedMs);
  const [cause, delay] = explainedMs > disk.sustainedMs ? (["cpu", cpu] as const) : (["disk", disk] as const);
  const isDemoted = demotedFor === cause;
  if (wait === undefined && !isSevere(delay, isDemoted)) return distantLeader(observations, peers, explainedMs);
  const waitText = wait && `commits wait ${typical(wait)} for it, and take ${roundedDuration(wait.baseMs)} without it`;
  if (wait !== undefined && explainedMs < causeShare * wait.sustainedMs) {
    // A distant replica may be deliberate, so an operator decides.
    const evidence = `${waitText}, which its disk and CPU do not explain`;
    return { cause: "link", evidence, isSevere: isSevere(wait), isCurable: false };
  }
  const { latency, describe } = resources[cause];
  const ownText = `${describe(typical(latency(observations!)!))}, against ${roundedDuration(delay.baseMs)} on its fastest peer`;
  return {
    cause,
    evidence: waitText === undefined ? ownText : `${waitText}; ${ownText}`,
    // Another slow replica hides a part of the wait, which the broker's own delay then shows.
    isSevere: isSevere(wait ?? delay, isDemoted) || isSevere(delay, isDemoted),
    // A demoted broker that lags does extra work to catch up, which is no sign of recovery.
    isCurable: isDemoted || (wait !== undefined && !isBusy(cause, observations!, peers)),
  };
}

/** A leader whose own network is slow waits for all its followers alike, so no replica stands out. */
function distantLeader(
  own: NodeObservations | undefined,
  peers: readonly NodeObservations[],
  explainedMs: number,
): SlowBroker | undefined {
  const delay = delayOf(({ roundTrip }) => roundTrip, own, peers);
  const wait = { ...delay, baseMs: delay.baseMs + (own?.commit?.sustainedMs ?? 0) };
  if (!own?.commitWaits.length || !isNotable(wait) || explainedMs >= causeShare * wait.sustainedMs) return undefined;
  const evidence = `its commits wait for round trips of ${typical(own.roundTrip!)}, against ${roundedDuration(delay.baseMs)} between other nodes`;
  return { cause: "link", evidence, isSevere: isSevere(wait), isCurable: false };
}

/** How much slower a broker's disk, event loop or network is than that of its fastest peer. Zero if either is unknown. */
function delayOf(
  latency: (observations: NodeObservations) => RecentLatency | undefined,
  own: NodeObservations | undefined,
  peers: readonly NodeObservations[],
): Wait {
  const baseMs = Math.min(...peers.flatMap((peer) => latency(peer)?.sustainedMs ?? []));
  const { sustainedMs = 0, peakMs = 0 } = (own && latency(own)) ?? {};
  return { sustainedMs: Math.max(0, sustainedMs - baseMs), peakMs: Math.max(0, peakMs - baseMs), baseMs };
}

/** Whether the broker's load explains its delay. A demotion would only move that load to the next broker. */
function isBusy(resource: Resource, own: NodeObservations, peers: readonly NodeObservations[]): boolean {
  const { work, workMargin, busyWork } = resources[resource];
  const median = peers.map(work).sort((one, other) => one - other)[peers.length >> 1]!;
  // In a saturated cluster, all waiting can occur at one of several equally busy nodes.
  return work(own) > Math.min(Math.max(...peers.map(busyWork)), workFactor * median + workMargin);
}

function typical({ sustainedMs, peakMs }: RecentLatency): string {
  return roundedDuration(Math.max(sustainedMs, peakMs));
}
