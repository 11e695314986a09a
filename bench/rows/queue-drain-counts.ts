// What a job of a backlog costs the broker, in counts that hardly depend on the machine's speed.

import { readFileSync } from "node:fs";
import { connect } from "@varve/client";
import { type Counts, startCountedBroker } from "../counts/counted-broker.ts";
import { jobValue, workerCount } from "../delivery/jobs.ts";
import { WorkerProcesses } from "../delivery/worker-processes.ts";
import { type Row, rowOfPairs, shown } from "../row.ts";

/** Unmeasured drains, for the JIT compiler. */
const warmUpDrains = 3;

export const queueDrainCounts: Row = rowOfPairs(
  {
    name: "queue-drain-counts",
    about: `the broker's costs while ${workerCount} SDK workers drain a backlog of plain 1 KiB jobs`,
    pairs: 1,
    longSeconds: 3,
    measures: {
      reads: { unit: "bytes per byte delivered", goal: { kind: "at most", value: 1.1 } },
      allocation: { unit: "B per job", goal: { kind: "at most", value: 200 } },
      buffers: { unit: "B per job", goal: shown },
      collector: { unit: "% of CPU", goal: { kind: "at most", value: 5 } },
      cpu: { unit: "µs per job", goal: shown },
    },
  },
  async ({ directory, isQuick }) => {
    const jobs = isQuick ? 2_000 : 2_000_000;
    await using broker = await startCountedBroker(directory, [], ["--single-threaded-gc"], { countsCallbacks: false });
    await using varve = await connect([broker.address]);
    using workers = new WorkerProcesses(varve, [broker.address]);
    for (let drain = 0; drain < warmUpDrains; drain++) await workers.drain(`warm-up-${drain}`, jobs / 4);
    let counts!: Counts;
    let readBytes = 0;
    await workers.drain("jobs", jobs, async (work) => {
      const before = bytesReadBy(broker.pid);
      counts = await broker.count(jobs, work);
      readBytes = bytesReadBy(broker.pid) - before;
    });
    return {
      reads: { value: readBytes / (jobs * jobValue.length) },
      allocation: { value: counts.bytes + counts.bufferBytes },
      buffers: { value: counts.bufferBytes },
      collector: { value: (100 * counts.collectorMicros) / counts.cpuMicros },
      cpu: { value: counts.cpuMicros },
    };
  },
);

/** All bytes that a process has read from files and sockets. Needs Linux. */
function bytesReadBy(pid: number): number {
  return Number(/^rchar: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, "utf8"))![1]);
}
