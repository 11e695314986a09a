// Write unavailability while Kubernetes replaces every pod of the Helm chart, paced only by its probes.

import { connect } from "@varve/client";
import { backlogWriter } from "../../test/peers/kubernetes/backlog.ts";
import { ControlPlane } from "../../test/peers/kubernetes/control-plane.ts";
import { Release } from "../../test/peers/kubernetes/release.ts";
import { ProduceGaps } from "../load/produce-gaps.ts";
import { type Row, type RunContext, rowOfPairs, type Samples, shown } from "../row.ts";

const topic = "bench";
const partitionCount = 6;

async function pair({ directory, isQuick }: RunContext): Promise<Samples> {
  await using plane = await ControlPlane.start(directory || undefined);
  await plane.createNamespace("bench", 3);
  await using release = new Release(plane, "bench");
  await release.apply({ insecure: true });
  await using varve = await connect(await release.bootstrap());
  await varve.admin.createTopic({ name: topic, partitions: partitionCount, replicationFactor: 3 });
  // The backlog goes to the measured partitions, so that their ISRs wait for it.
  const writeBacklog = backlogWriter(plane, release, topic, isQuick ? 5e6 : 500e6);
  const gaps = new ProduceGaps(varve.producer(), topic, partitionCount);
  try {
    await gaps.settled();
    gaps.reset();
    const startMs = performance.now();
    await release.roll(writeBacklog);
    const elapsedMs = performance.now() - startMs;
    return { "longest gap": { value: Math.max(...(await gaps.settled())) }, "whole update": { value: elapsedMs } };
  } finally {
    gaps.stop();
  }
}

export const chartRestart: Row = rowOfPairs(
  {
    name: "chart-restart",
    about: "longest gap between acks in the Helm chart's rolling update, 3 pods, 500 MB of backlog each, acks=all",
    measures: {
      "longest gap": { unit: "ms", goal: { kind: "always at most", value: 1_000 } },
      "whole update": { unit: "ms", goal: shown },
    },
    pairs: 3,
    // Runs only when named, since it needs Helm and Kubernetes on the PATH.
    longSeconds: 40,
  },
  pair,
);
