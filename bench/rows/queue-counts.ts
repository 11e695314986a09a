// What a job costs the broker, in counts that do not depend on the machine's speed.

import { startCountedBroker } from "../counts/counted-broker.ts";
import { varveQueues } from "../delivery/job-loads.ts";
import { type Row, rowOfPairs, shown } from "../row.ts";

const job = { addedMs: 0, text: "job ".repeat(246) };

export const queueCounts: Row = rowOfPairs(
  {
    name: "queue-counts",
    about: "one 1 KiB job in flight, from its send to its confirmed accept",
    pairs: 1,
    measures: {
      fsyncs: { unit: "per job", goal: { kind: "at most", value: 2.1 } },
      promises: { unit: "per job", goal: { kind: "at most", value: 40 } },
      allocation: { unit: "KB per job", goal: { kind: "at most", value: 40 } },
      timers: { unit: "per job", goal: shown },
    },
  },
  async ({ directory, isQuick }) => {
    const jobs = isQuick ? 100 : 3_000;
    await using broker = await startCountedBroker(directory);
    let finished = Promise.withResolvers<void>();
    await using queue = await varveQueues([broker.address])(
      "jobs",
      4,
      () => {},
      () => finished.resolve(),
    );
    const run = async () => {
      for (let count = 0; count < jobs; count++) {
        finished = Promise.withResolvers();
        await Promise.all([queue.add([job]), finished.promise]);
      }
    };
    await run();
    const { fsyncs, promises, bytes, timers } = await broker.count(jobs, run);
    return {
      fsyncs: { value: fsyncs },
      promises: { value: promises },
      allocation: { value: bytes / 1_000 },
      timers: { value: timers },
    };
  },
);
