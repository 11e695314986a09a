// The phase of a cluster seed that holds a gray failure, on whatever state the other faults have left.

import { connect } from "@varve/client";
import type { Simulation } from "../simulation.ts";
import { holdGrayFailure } from "./episode.ts";

const phaseMsMax = 900_000;

/** Requires a healthy cluster. */
export async function degradeOneNode(sim: Simulation): Promise<void> {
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
