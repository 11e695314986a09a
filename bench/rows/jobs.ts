// Jobs against BullMQ, on a Redis that syncs every write and on one with its defaults, and against JetStream.

import { startBullMq } from "../delivery/bullmq.ts";
import { startJetStream } from "../delivery/jetstream.ts";
import {
  addAndFinish,
  addAndFinishFlows,
  addToStart,
  debounce,
  type FeatureQueue,
  type OpenQueue,
  varveQueueObjects,
  varveQueues,
} from "../delivery/job-loads.ts";
import { pairedRow } from "../delivery/paired-row.ts";
import type { Goal } from "../figures.ts";
import { type Row, shown } from "../row.ts";

type Load = (open: OpenQueue, name: string, seconds: number) => Promise<number>;

/** The goal applies to the durable Redis. */
function versusBullMq(name: string, about: string, unit: string, goal: Goal, load: Load): Row[] {
  return [true, false].map((isDurable) =>
    pairedRow(
      isDurable ? name : `${name}-unsynced`,
      `${about}: one broker with fsync against BullMQ on Redis with ${isDurable ? "appendfsync always" : "its defaults"}`,
      { unit, goal: isDurable ? goal : shown },
      async ({ bootstrap, directory, resources, isQuick }) => {
        const bullMq = await startBullMq(directory, resources, isDurable);
        const seconds = isQuick ? 1 : 2;
        return [(queue) => load(varveQueues(bootstrap), queue, seconds), (queue) => load(bullMq, queue, seconds)];
      },
    ),
  );
}

function queueObjectRow(
  name: string,
  about: string,
  unit: string,
  ratio: number,
  load: (open: OpenQueue<FeatureQueue>, name: string, seconds: number) => Promise<number>,
): Row {
  return pairedRow(
    name,
    `${about}: a queue object on one broker with fsync against BullMQ on Redis with appendfsync always`,
    { unit, goal: { kind: "ratio at least", ratio } },
    async ({ bootstrap, directory, resources, isQuick }) => {
      const cell = (open: OpenQueue<FeatureQueue>) => (queue: string) => load(open, queue, isQuick ? 1 : 2);
      return [cell(varveQueueObjects(bootstrap)), cell(await startBullMq(directory, resources, true))];
    },
  );
}

const threeTimes: Goal = { kind: "ratio at least", ratio: 3 };

export const jobRows: readonly Row[] = [
  ...versusBullMq("jobs-single", "1 KiB jobs added one by one and finished", "jobs/s", threeTimes, (...load) =>
    addAndFinish(...load, 1),
  ),
  ...versusBullMq("jobs-bulk", "1 KiB jobs added 100 at a time and finished", "jobs/s", threeTimes, (...load) =>
    addAndFinish(...load, 100),
  ),
  ...versusBullMq(
    "jobs-latency",
    "from add to start at 500 jobs a second",
    "ms, p99",
    { kind: "ratio at most", ratio: 0.8 },
    (...load) => addToStart(...load, 500),
  ),
  queueObjectRow("jobs-named", "1 KiB named jobs added one by one and finished", "jobs/s", 5, (...load) =>
    addAndFinish(...load, 1),
  ),
  queueObjectRow(
    "jobs-flows",
    "flows of a parent and four children, added and finished",
    "jobs/s",
    3,
    addAndFinishFlows,
  ),
  queueObjectRow("jobs-debounce", "debounced sends to 1,000 ids", "sends/s", 3, debounce),
  pairedRow(
    "jobs-jetstream",
    "1 KiB jobs added one by one and finished: one broker with fsync against a JetStream work queue with sync_interval always",
    { unit: "jobs/s", goal: { kind: "ratio at least", ratio: 2 } },
    async ({ bootstrap, resources, isQuick }) => {
      const cell = (open: OpenQueue) => (queue: string) => addAndFinish(open, queue, isQuick ? 1 : 2, 1);
      return [cell(varveQueues(bootstrap)), cell(await startJetStream(resources))];
    },
  ),
];
