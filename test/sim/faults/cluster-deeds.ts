// Faults that hit several servers, or choose a server by its role. See also network-partitions.ts.

import type { Death } from "@varve/sim";
import type { SupervisedServer } from "../server.ts";
import { cuts } from "./cuts.ts";
import type { Aimed, Deed, FaultContext } from "./deeds.ts";
import type { ClusterFaultKind } from "./kinds.ts";

/** Duration of each phase of `swapMajority`. */
const stageMsMin = 2_000;
const stageMsMean = 3_000;
/** Interval between the stops of a rolling restart. */
const turnMs = 3_000;
const longPauseMsMax = 10_000;
const topicChangeEffectsMax = 40;
/** A newly elected leader crashes within this many disk operations. */
const electionEffectsMax = 30;

const deaths: readonly Death[] = ["process", "power"];

export const clusterDeeds: Readonly<Record<ClusterFaultKind, Deed>> = {
  ...cuts,
  "minority-power-cut": (context) => cutPower(context, Math.ceil(context.servers.length / 2) - 1),
  "majority-power-cut": (context) => cutPower(context, Math.floor(context.servers.length / 2) + 1),
  "total-power-cut": (context) => cutPower(context, context.servers.length),
  "rolling-restart": ({ servers, random, next }) => {
    for (const [turn, server] of random.shuffle([...servers]).entries()) next(turn * turnMs, () => server.stop());
  },
  "long-pause": ({ server, random }) => server.node.pause(random.integer(100, longPauseMsMax)),
  "leader-death": ({ server, sight, random }) => (sight.someLeader(random) ?? server).kill(random.pick(deaths)),
  "follower-death": ({ server, sight, random }) => (sight.someFollower(random) ?? server).kill(random.pick(deaths)),
  "new-leader-death": ({ sight, random }) =>
    sight.atNextElection(({ leader }) => leader.doom(random.integer(1, electionEffectsMax), random.pick(deaths))),
  "controller-death": ({ server, sight, random }) => (sight.activeController ?? server).kill(random.pick(deaths)),
  "controller-death-at-topic-change": ({ server, sight, random, atTopicChange }) =>
    atTopicChange(() => (sight.activeController ?? server).doom(random.integer(1, topicChangeEffectsMax), random.pick(deaths))),
  "part-kill": (context) => {
    const { world, servers } = context;
    const others = (group: readonly SupervisedServer[]) => servers.filter((server) => !group.includes(server));
    const cut = (group: readonly SupervisedServer[], how: "cut" | "mend") => {
      for (const { name } of group) for (const other of others(group)) world.network[how](name, other.name);
    };
    handOver(context, {
      leaveOut: (group) => cut(group, "cut"),
      takeIn: (group) => cut(group, "mend"),
    });
  },
  "pause-kill": (context) =>
    handOver(context, {
      leaveOut: (group, durationMs) => {
        for (const { node } of group) node.pause(durationMs);
      },
      takeIn: () => {},
    }),
  // Spares controllers: Raft is unsafe if a voter forgets its vote.
  "disk-lost": ({ servers, sight, losses, random }) => {
    const victims = servers.filter((server) => !server.isController && losses.mayLoseDisk(server.nodeId, sight.committed?.image));
    if (victims.length > 0) random.pick(victims).loseDisk();
  },
};

/** Cuts the power of `count` servers simultaneously. */
function cutPower({ servers, random }: FaultContext, count: number): void {
  for (const server of random.shuffle([...servers]).slice(0, count)) server.kill("power");
}

interface Exclusion {
  readonly leaveOut: (group: readonly SupervisedServer[], durationMs: number) => void;
  readonly takeIn: (group: readonly SupervisedServer[]) => void;
}

/**
 * Jepsen's pause-kill and part-kill. A minority is excluded while the majority writes. Then one
 * majority node loses power and rejoins the stale minority, while the rest are excluded in turn. No
 * acked write may be lost.
 */
function handOver(context: Aimed, { leaveOut, takeIn }: Exclusion): void {
  const { world, server: crasher, servers, random, next } = context;
  const others = random.shuffle(servers.filter((server) => server !== crasher));
  const outsiders = others.slice(0, Math.ceil(servers.length / 2) - 1);
  const insiders = others.slice(outsiders.length);
  const stageMs = () => stageMsMin + random.exponential(stageMsMean);
  const [firstMs, secondMs] = [stageMs(), stageMs()];
  leaveOut(outsiders, firstMs);
  next(firstMs, () => {
    crasher.kill("power", secondMs / 4);
    takeIn(outsiders);
    leaveOut(insiders, secondMs);
  });
  world.after(firstMs + secondMs, () => takeIn(insiders));
}
