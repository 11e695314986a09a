// Draws a gray failure, its victim, and the placement of the canary's partitions.

import { type NodeId, nodeOfBroker } from "@varve/model";
import type { Random } from "@varve/sim";
import type { ClusterObserver } from "../cluster-observer.ts";
import type { GrayFailure } from "../faults/gray-failures.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import { targets } from "./targets.ts";

export interface EpisodePlan {
  readonly failure: GrayFailure;
  readonly victim: SupervisedServer;
  /** A follower leads no partition of the canary, though it may lead others. */
  readonly role: (typeof roles)[number];
  readonly assignments: readonly (readonly NodeId[])[];
  /** Another server, which crashes while the victim is still sick. */
  readonly secondVictim: SupervisedServer | undefined;
  /** False if its settings keep the cluster from reacting. It must still lose nothing, and recover. */
  readonly hasTargets: boolean;
}

const grayFailureKinds = Object.keys(targets) as readonly GrayFailure["kind"][];
export const kindsWithRightClock = grayFailureKinds.filter((kind) => kind !== "wrong-clock");
const roles = ["follower", "leader", "controller"] as const;
const dayMs = 86_400_000;
const replicationFactor = 3;

/** Consecutive seeds take the kinds in turn, so that a short batch has them all. */
export function failureKindOf(seed: number, kinds = grayFailureKinds): GrayFailure["kind"] {
  return kinds[seed % kinds.length]!;
}

/** Requires a healthy cluster. */
export function drawEpisode(observer: ClusterObserver, seed: number, random: Random): EpisodePlan {
  const { image } = observer.committed!;
  const brokers = observer.servers.filter(({ nodeId }) => image.brokers.has(nodeId));
  const controller = observer.activeController!;
  const role = random.pick(roles);
  const victim = role === "controller" ? controller : random.pick(brokers.filter((one) => one !== controller));
  const others = brokers.filter(({ nodeId }) => nodeOfBroker(nodeId) !== nodeOfBroker(victim.nodeId));
  const peers = [...Map.groupBy(others, ({ nodeId }) => nodeOfBroker(nodeId)).values()].map((own) => random.pick(own));
  const ring = (brokers.includes(victim) ? [victim, ...peers] : peers).map(({ nodeId }) => nodeId);
  const assignments = ring
    .map((_, first) => [...ring, ...ring].slice(first, first + replicationFactor))
    .filter(([leader]) => role !== "follower" || leader !== victim.nodeId);
  // A cut link to the active controller ends in fencing, so the other links are the harder case.
  const bystanders = peers.filter((peer) => peer !== controller);
  const kind = failureKindOf(seed);
  // Without a silence timeout, the operator has asked that short outages demote no node.
  const isTolerated = kind === "flapping" && victim.config["broker.silence.timeout.ms"] === 0;
  return {
    failure: drawFailure(kind, random.chance(0.8) ? bystanders : peers, random),
    victim,
    role,
    assignments,
    secondVictim: random.chance(0.3) ? random.pick(peers) : undefined,
    hasTargets: !isTolerated,
  };
}

export function drawFailure(
  kind: GrayFailure["kind"],
  peers: readonly SupervisedServer[],
  random: Random,
): GrayFailure {
  if (kind === "cut-link") return { kind, peer: random.pick(peers) };
  if (kind === "slow-fsync") return { kind, delayMs: random.pick([200, 200, 2_000]) };
  // The default retention of records and offsets is seven days.
  if (kind === "wrong-clock") return { kind, offsetMs: random.pick([8, 8, -3]) * dayMs };
  return { kind };
}

export function describeEpisode({ failure, victim, role }: EpisodePlan): string {
  const { kind, ...amounts } = failure;
  const detail = kind === "cut-link" ? [`to ${failure.peer.name}`] : Object.values(amounts).map((ms) => `of ${ms} ms`);
  return [kind, ...detail, `on the ${role} ${victim.name}`].join(" ");
}
