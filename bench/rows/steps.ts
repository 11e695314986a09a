// Durable steps: their rate and time against DBOS and Restate, how soon an event wakes a job, and their cost if unused.

import { connect } from "@varve/client";
import { percentiles } from "../bare/meter.ts";
import { startCluster, whenInSync } from "../cluster-processes.ts";
import { addAndFinish, varveQueueObjects } from "../delivery/job-loads.ts";
import { pairedRow } from "../delivery/paired-row.ts";
import type { Measure } from "../figures.ts";
import { interleaved, type Row, type RunContext, type Samples, shown } from "../row.ts";
import { concurrency, peerEngines, varveEngine } from "../steps/engines.ts";
import { sleepingJobs } from "../steps/sleeping-jobs.ts";
import { type Engine, runJob } from "../steps/step-job.ts";
import { withTimeout } from "../versus/polling.ts";
import { atLeast, rateOf, startVarve, warmRow } from "../warm-row.ts";

const noSlower: Measure = { unit: "ms", goal: { kind: "ratio at most", ratio: 1 } };

/** A row that runs one load on each engine, and turns their three outcomes into samples. */
function versusPeers<Outcome>(
  row: Pick<Row, "name" | "about" | "measures" | "pairs">,
  load: (engine: Engine, context: RunContext) => Promise<Outcome>,
  samplesOf: (varve: Outcome, dbos: Outcome, restate: Outcome) => Samples,
): Row {
  const about = `${row.about}: one broker against DBOS on PostgreSQL and Restate, all with fsync`;
  return warmRow({ ...row, about }, async (resources, context) => {
    const varve = await varveEngine(await startVarve(resources, context.directory, 1));
    const { dbos, restate } = await peerEngines(resources, context.directory);
    const cell = (engine: Engine) => () => load(engine, context);
    return async (at) => samplesOf(...(await interleaved(at, [cell(varve), cell(dbos), cell(restate)] as const)));
  });
}

const rateRow = versusPeers(
  {
    name: "steps-rate",
    about: `${concurrency} concurrent jobs of ten steps with results of 200 bytes`,
    measures: {
      "the faster peer": atLeast("steps/s", 4),
      DBOS: { unit: "steps/s", goal: shown },
      Restate: { unit: "steps/s", goal: shown },
    },
  },
  (engine, { seconds }) => rateOf(concurrency, seconds, () => async () => (await runJob(engine, 10)).length),
  (value, dbos, restate) => ({
    "the faster peer": { value, floor: Math.max(dbos, restate) },
    DBOS: { value, floor: dbos },
    Restate: { value, floor: restate },
  }),
);

/** The mean time from one step to the next, and its median in the first and in the last tenth of the job. */
async function timeSteps(engine: Engine, steps: number): Promise<Record<"meanMs" | "firstMs" | "lastMs", number>> {
  const times = await runJob(engine, steps);
  const gaps = times.slice(1).map((atMs, at) => atMs - times[at]!);
  return {
    meanMs: (times.at(-1)! - times[0]!) / gaps.length,
    firstMs: percentiles(gaps.slice(0, steps / 10)).p50,
    lastMs: percentiles(gaps.slice(-steps / 10)).p50,
  };
}

const serialRow = versusPeers(
  {
    name: "steps-serial",
    pairs: 3,
    about: "one job of 1,000 steps with results of 200 bytes",
    measures: {
      "per step, DBOS": noSlower,
      "per step, Restate": { unit: "ms", goal: shown },
      "the last 100 steps, against the first 100": noSlower,
    },
  },
  (engine, { isQuick }) => timeSteps(engine, isQuick ? 100 : 1_000),
  ({ meanMs, firstMs, lastMs }, dbos, restate) => ({
    "per step, DBOS": { value: meanMs, floor: dbos.meanMs },
    "per step, Restate": { value: meanMs, floor: restate.meanMs },
    "the last 100 steps, against the first 100": { value: lastMs, floor: firstMs },
  }),
);

const notifyRow = warmRow(
  {
    name: "steps-notify",
    pairs: 3,
    about: "from notify to the next step, for 500 suspended jobs one after another, on one broker with fsync",
    measures: { p50: { unit: "ms", goal: shown }, p99: { unit: "ms", goal: { kind: "at most", value: 20 } } },
  },
  async (resources, { directory, isQuick }) => {
    const varve = await startVarve(resources, directory, 1);
    const count = isQuick ? 50 : 500;
    let queueCount = 0;
    return async () => {
      const jobs = await sleepingJobs(varve, `notify-${queueCount++}`, count);
      const times: number[] = [];
      for (let id = 0; id < count; id++) times.push(await jobs.wake(id));
      await jobs.whenSettled();
      const { p50, p99 } = percentiles(times);
      return { p50: { value: p50 }, p99: { value: p99 } };
    };
  },
);

const failoverRow = warmRow(
  {
    name: "steps-failover",
    pairs: 3,
    about:
      "from a kill -9 of the queue's leader to the next step of a job that is notified at once, among 100,000 sleeping jobs on three nodes with fsync",
    measures: { wake: { unit: "ms", goal: { kind: "at most", value: 2_000 } } },
  },
  async (resources, { directory, isQuick }) => {
    const cluster = resources.adopt(await startCluster({ directory }), (one) => one.end());
    const varve = resources.use(await connect(cluster.bootstrap));
    const count = isQuick ? 1_000 : 100_000;
    const jobs = await sleepingJobs(varve, "sleepers", count);
    let kills = 0;
    return async () => {
      await whenInSync(varve, "sleepers");
      const { leader } = (await varve.admin.describeTopic("sleepers")).partitions[0]!;
      // A prime stride spreads the notified jobs over the queue.
      const id = (++kills * 61_813) % count;
      const [, value] = await Promise.all([cluster.supervisor.kill(leader!), jobs.wake(id)]);
      await jobs.whenSettled();
      cluster.supervisor.start([leader!]);
      await cluster.whenServing();
      return { wake: { value } };
    };
  },
);

const unusedRow = pairedRow(
  "steps-unused",
  "1 KiB jobs without steps, added one by one and finished, on one broker with fsync: a queue with steps against one without",
  atLeast("jobs/s", 1),
  async ({ bootstrap, isQuick }) => {
    const cell = (steps: boolean) => (queue: string) =>
      withTimeout("the jobs", addAndFinish(varveQueueObjects(bootstrap, { steps }), queue, isQuick ? 1 : 2, 1));
    return [cell(true), cell(false)];
  },
);

export const stepRows: readonly Row[] = [rateRow, serialRow, notifyRow, failoverRow, unusedRow];
