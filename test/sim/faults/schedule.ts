// When faults happen: one after the other at drawn pauses until the time is over; then everything is healed.

import { noFaults, simulationStartMs } from "@varve/sim";
import type { Configuration } from "../configuration.ts";
import { clusterDeeds } from "./cluster-deeds.ts";
import { type FaultContext, serverDeeds } from "./deeds.ts";
import { lostDataDeeds } from "./lost-data.ts";

const deeds = { ...serverDeeds, ...clusterDeeds, ...lostDataDeeds };

/** Plans the faults of a seed. `healed` is called when there will be none any more. */
export function scheduleFaults(context: FaultContext, { faults, span }: Configuration, healed: () => void): void {
  const { world, random, servers, history } = context;
  const during = (delayMs: number, act: () => void) => {
    world.after(delayMs, () => {
      if (world.nowMs < span.faultsUntilMs) act();
    });
  };
  const next = (): void => {
    const pauseMs = random.exponential(faults.pauseMs);
    world.after(pauseMs, () => {
      if (world.nowMs >= span.faultsUntilMs) return;
      if (faults.kinds.length > 0) {
        const kind = random.pick(faults.kinds);
        world.trace.event(world.nowMs, "fault", "", kind);
        world.trace.count(`fault.${kind}`);
        const server = random.pick(servers);
        history.add("nemesis", "info", { f: "fault", fault: `deed: ${kind}`, node: server.name });
        deeds[kind]({ ...context, server, next: during });
      }
      next();
    });
  };
  world.after(span.faultsFromMs, () => {
    // Whatever goes wrong by itself from now on has no event of its own.
    history.add("nemesis", "info", { f: "fault", fault: "weather", node: "" });
    world.setFaults(faults.world);
    next();
  });
  world.after(span.faultsUntilMs, () => {
    heal(context);
    healed();
  });
}

/** Disks and a network that do nothing wrong; clocks that show the right time and run at the right rate. */
function heal({ world, servers, sight, clients, capacityBytes, openFilesMax, atTopicChange }: FaultContext): void {
  world.setFaults(noFaults);
  world.network.healAll();
  atTopicChange(() => {});
  sight.atNextElection(undefined);
  for (const server of servers) {
    const { disk } = server.node;
    disk.capacityBytes = capacityBytes;
    disk.openFilesMax = openFilesMax;
    // Takes the place of a failure that has not come yet, and never comes itself.
    disk.failNextSync("no such file");
    server.spare();
    if (disk.hasStopped) server.kill("power");
  }
  for (const { node } of [...servers, ...clients]) {
    node.clock.setRate(1);
    node.clock.jump(Math.round(simulationStartMs + world.nowMs - node.clock.wallMs));
  }
}
