// Faults aimed at group members and coordinators. They have their own schedule, on top of the
// seed's other faults.

import { offsetsTopicName } from "@varve/model";
import { isolate } from "../faults/network-partitions.ts";
import { type ClientNode, type FaultContext, undoLater } from "../faults/server-faults.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import type { Timing } from "../timing.ts";

const groupFaults = {
  "member-kill": (_, member) => member.replace(),
  // No connection is closed, so the coordinator has to wait for the session timeout.
  "member-power-cut": (_, member) => member.replace("power"),
  "member-pause": ({ random }, member) => member.node.pause(random.integer(500, 12_000)),
  "member-isolated": (context, member) => {
    const { world, servers, random } = context;
    // A member cut off from its coordinator alone can still fetch.
    const unreachable = random.chance(0.5) ? servers : [someCoordinator(context)];
    for (const { name } of unreachable) world.network.cut(member.name, name);
    undoLater(context, () => {
      for (const { name } of unreachable) world.network.heal(member.name, name);
    });
  },
  "coordinator-crash": (context) =>
    someCoordinator(context).scheduleCrash(context.random.integer(1, 60), context.random.pick(["process", "power"])),
  "coordinator-isolated": (context) => isolate(context, someCoordinator(context).name),
  // Long enough for the other replicas to compact a tombstone twice.
  "broker-outage": ({ servers, observer, random }) => {
    if (servers.every(({ isUp }) => isUp)) observer.someFollower(random)?.kill("process", 15_000);
  },
} as const satisfies Record<string, (context: FaultContext, member: ClientNode) => void>;

export type GroupFaultKind = keyof typeof groupFaults;
export const groupFaultKinds = Object.keys(groupFaults) as readonly GroupFaultKind[];

export interface GroupFaultPlan {
  readonly faults: readonly GroupFaultKind[];
  /** Mean time between two of those faults. */
  readonly faultIntervalMs: number;
}

export function scheduleGroupFaults(
  context: FaultContext,
  { faultsFromMs, faultsUntilMs }: Timing,
  { faults, faultIntervalMs }: GroupFaultPlan,
  members: readonly ClientNode[],
): void {
  const { world } = context;
  const random = world.random.stream("group faults");
  if (faults.length === 0) return;
  for (let atMs = faultsFromMs + 1; atMs < faultsUntilMs; atMs += random.exponential(faultIntervalMs)) {
    world.after(atMs, () => {
      const kind = random.pick(faults);
      world.trace.event(world.nowMs, "fault", "", kind);
      world.trace.count(`fault.${kind}`);
      groupFaults[kind]({ ...context, random }, random.pick(members));
    });
  }
}

/** Falls back to any server while the offsets topic has no leader. */
function someCoordinator({ observer, servers, random }: FaultContext): SupervisedServer {
  const leaders = [...(observer.topic(offsetsTopicName)?.partitions.values() ?? [])].map(({ leader }) => leader);
  const coordinators = servers.filter(({ nodeId }) => leaders.includes(nodeId));
  return random.pick(coordinators.length > 0 ? coordinators : servers);
}
