// The gray failure of a cluster seed: beside its other faults, or on whatever state those have left.

import { connect } from "@varve/client";
import { degrade } from "../faults/gray-failures.ts";
import type { Simulation } from "../simulation.ts";
import { holdGrayFailure } from "./episode.ts";
import { drawFailure, kindsWithRightClock } from "./episode-plan.ts";

const phaseMsMax = 900_000;

/** Holds one failure through the whole fault phase, whose own faults step and reset the clocks. */
export function degradeDuringFaults(sim: Simulation): void {
  const { world, servers, configuration } = sim;
  const { faultsFromMs, faultsUntilMs } = configuration.timing;
  const random = world.random.stream("gray failure");
  const [victim, ...peers] = random.shuffle([...servers]);
  const failure = drawFailure(random.pick(kindsWithRightClock), peers, random);
  world.after(faultsFromMs, () => world.after(faultsUntilMs - faultsFromMs, degrade(sim, victim!, failure)));
}

/** Requires a healthy cluster. */
export async function degradeAfterFaults(sim: Simulation): Promise<void> {
  const { world, observer, configuration, history } = sim;
  // A corrupt log can keep a replica out of sync, whatever the gray failure does.
  if (sim.faultContext.corruption.any) return;
  const { config } = configuration.servers[0]!;
  const toleratesOneFailure = configuration.topics.every(
    ({ replicationFactor, inSyncMin }) => replicationFactor === 3 && inSyncMin < 3,
  );
  history.add("nemesis", "info", { f: "fault", fault: "gray failure", node: "" });
  const episode = holdGrayFailure(
    {
      world,
      observer,
      slackMs:
        config["broker.silence.timeout.ms"] === 0
          ? config["broker.session.timeout.ms"] + config["replica.lag.time.max.ms"]
          : 0,
      connect: (ports) => connect(configuration.bootstrap, { ports, onWarning: (text) => ports.logger.warn(text) }),
      watchWorkloads() {
        const before = sim.acknowledged;
        return () => (toleratesOneFailure && sim.acknowledged === before ? "no producer gets an ack" : undefined);
      },
      report: (what) => sim.report(what),
    },
    world.random.stream("gray failure"),
  );
  await world.run(episode, phaseMsMax);
}
