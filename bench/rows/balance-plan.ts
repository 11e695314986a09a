// The planner of `varve cluster balance`, on a large cluster that has just grown.

import { type PlacementBroker, type PlacementPartition, planPlacement } from "@varve/model";
import { type Row, rowOfPairs, type Samples, shown } from "../row.ts";

const [brokerCount, oldBrokerCount, rackCount] = [100, 80, 5];
const replicationFactor = 3;
const partitionsPerTopic = [1, 3, 6, 12, 24, 50, 104, 300];
const partitionCount = 10_000;

/** Round-robin on the old brokers. Topics have partitions of 1 MB to 10 GB, which vary by half. */
function placedPartitions(seed: number): readonly PlacementPartition[] {
  let state = seed + 1;
  const fraction = () => {
    state = (state * 48_271) % 2_147_483_647;
    return state / 2_147_483_647;
  };
  const partitions: PlacementPartition[] = [];
  for (let topic = 0; partitions.length < partitionCount; topic++) {
    const topicBytes = 10 ** (6 + 4 * fraction());
    for (let partition = 0; partition < partitionsPerTopic[topic % partitionsPerTopic.length]!; partition++) {
      const replicas = Array.from({ length: replicationFactor }, (_, at) => (partitions.length + at) % oldBrokerCount);
      partitions.push({ topic: `t${topic}`, partition, replicas, bytes: Math.round(topicBytes * (0.5 + fraction())) });
    }
  }
  return partitions;
}

function measure(seed: number): Samples {
  const brokers = Array.from(
    { length: brokerCount },
    (_, id): PlacementBroker => ({ id, rack: `r${id % rackCount}`, host: "", role: "member", freeBytes: 4e12 }),
  );
  const options = { scope: "all", evensBytes: true, evensLeaders: true, allowsSharedDomains: false } as const;
  const steps = planPlacement(brokers, placedPartitions(seed), options);
  const startMs = performance.now();
  let longestStepMs = 0;
  for (let lastMs = startMs; ;) {
    const step = steps.next();
    const nowMs = performance.now();
    longestStepMs = Math.max(longestStepMs, nowMs - lastMs);
    lastMs = nowMs;
    if (step.done !== true) continue;
    const { changes, brokers: loads } = step.value;
    const moves = changes.reduce((sum, { added }) => sum + added.length, 0);
    const share = (partitionCount * replicationFactor) / brokerCount;
    const movesMin = loads.reduce((sum, { before }) => sum + Math.max(0, share - before.replicas), 0);
    const column = (key: "replicas" | "leaders" | "bytes") => loads.map(({ after }) => after[key]);
    const spread = (values: readonly number[]) => Math.max(...values) - Math.min(...values);
    return {
      planning: { value: nowMs - startMs },
      "longest step": { value: longestStepMs },
      moves: { value: moves / movesMin },
      "count spread": { value: Math.max(spread(column("replicas")), spread(column("leaders"))) },
      "byte spread": { value: (100 * spread(column("bytes"))) / Math.max(...column("bytes")) },
    };
  }
}

export const balancePlan: Row = rowOfPairs(
  {
    name: "balance-plan",
    about: "planning for 10,000 partitions of 3 replicas and mixed sizes, after 80 brokers in 5 racks grew to 100",
    measures: {
      planning: { unit: "ms", goal: { kind: "at most", value: 2_000 } },
      "longest step": { unit: "ms", goal: shown },
      moves: { unit: "× the minimum", goal: { kind: "at most", value: 1.1 } },
      "count spread": { unit: "replicas or leaders", goal: { kind: "at most", value: 1 } },
      "byte spread": { unit: "% of the fullest broker", goal: shown },
    },
  },
  async (_, at) => measure(at),
);
