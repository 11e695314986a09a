// Loads that add and finish jobs at the same time, on any job queue, and Varve's side of them.

import { setTimeout as sleep } from "node:timers/promises";
import { connect, type QueueJob, type QueueOptions } from "@varve/client";

export interface JobData {
  readonly addedMs: number;
  readonly text: string;
}

export interface JobQueue extends AsyncDisposable {
  /** Resolves once the jobs are stored. */
  add(jobs: readonly JobData[]): Promise<unknown>;
}

/** A queue that also has flows and debouncing. */
export interface FeatureQueue extends JobQueue {
  /** The parent reads its children's results. */
  addFlow(parent: JobData, children: readonly JobData[]): Promise<unknown>;
  /** Replaces the waiting job with this id, and restarts its delay. */
  debounce(id: string, job: JobData, delayMs: number): Promise<unknown>;
}

/** Opens a new queue with one worker. @param finished is called once the server has confirmed a job's end. */
export type OpenQueue<Opened = JobQueue> = (
  name: string,
  concurrency: number,
  started: (job: JobData) => void,
  finished: () => void,
) => Promise<Opened>;

/** About 1 KiB as JSON. */
const text = "job ".repeat(246);
const concurrency = 128;
const jobsInFlight = 1_000;

/** The sender and the worker each have a client, as in BullMQ. */
export function varveQueues(bootstrap: readonly string[]): OpenQueue {
  return async (name, concurrency, started, finished) => {
    const [sender, receiver] = await Promise.all([connect(bootstrap), connect(bootstrap)]);
    await sender.admin.createTopic({ name, partitions: 1 });
    const worker = receiver.work(name, { group: name, concurrency }, (job) => {
      started(job.json());
      void job.accept().then(finished);
    });
    await worker.ready();
    return {
      add: (jobs) =>
        sender.send(
          name,
          jobs.map((job) => ({ value: JSON.stringify(job) })),
        ),
      async [Symbol.asyncDispose]() {
        await receiver.close();
        await sender.admin.deleteTopic(name);
        await sender.close();
      },
    };
  };
}

/** As `varveQueues`, with queue objects and job names. */
export function varveQueueObjects(bootstrap: readonly string[], options: QueueOptions = {}): OpenQueue<FeatureQueue> {
  return async (name, concurrency, started, finished) => {
    const [sender, receiver] = await Promise.all([connect(bootstrap), connect(bootstrap)]);
    const queue = sender.queue(name, options);
    const finish = ({ data, raw }: QueueJob, result?: number) => {
      started(data as JobData);
      void raw.accept(result).then(finished);
    };
    const handlers = {
      job: finish,
      child: (job: QueueJob) => finish(job, 1),
      parent: async (job: QueueJob) => finish(job, (await job.children()).length),
    };
    await receiver.queue(name, options).work(handlers, { concurrency }).ready();
    return {
      add: (jobs) =>
        jobs.length === 1 ? queue.add("job", jobs[0]) : queue.addBulk(jobs.map((data) => ({ name: "job", data }))),
      addFlow: (data, children) =>
        queue.addFlow({ name: "parent", data, children: children.map((child) => ({ name: "child", data: child })) }),
      debounce: (id, data, delayMs) => queue.add("job", data, { delayMs, deduplication: { id, mode: "debounce" } }),
      async [Symbol.asyncDispose]() {
        await receiver.close();
        await queue.delete();
        await sender.close();
      },
    };
  };
}

/** @returns jobs per second, from the first add to the last confirmed end. */
export function addAndFinish(open: OpenQueue, name: string, seconds: number, perCall: number): Promise<number> {
  return finishAll(open, name, seconds, perCall, (queue, jobs) => queue.add(jobs));
}

/** As `addAndFinish`, with flows of a parent and four children. */
export function addAndFinishFlows(open: OpenQueue<FeatureQueue>, name: string, seconds: number): Promise<number> {
  return finishAll(open, name, seconds, 5, (queue, [parent, ...children]) => queue.addFlow(parent!, children));
}

/** Each sender debounces its own id, with a delay that outlasts the load. @returns confirmed sends per second. */
export async function debounce(open: OpenQueue<FeatureQueue>, name: string, seconds: number): Promise<number> {
  const ignore = () => {};
  await using queue = await open(name, concurrency, ignore, ignore);
  const startMs = performance.now();
  let sent = 0;
  const send = async (_: unknown, id: number) => {
    for (; performance.now() - startMs < 1_000 * seconds; sent += 1)
      await queue.debounce(`id-${id}`, { addedMs: 0, text }, 60_000);
  };
  await Promise.all(Array.from({ length: jobsInFlight }, send));
  return sent / ((performance.now() - startMs) / 1_000);
}

async function finishAll<Opened extends JobQueue>(
  open: OpenQueue<Opened>,
  name: string,
  seconds: number,
  perCall: number,
  addJobs: (queue: Opened, jobs: readonly JobData[]) => Promise<unknown>,
): Promise<number> {
  const drained = Promise.withResolvers<void>();
  let added = 0;
  let finished = 0;
  let isAdding = true;
  await using queue = await open(
    name,
    concurrency,
    () => {},
    () => {
      if (++finished === added && !isAdding) drained.resolve();
    },
  );
  const startMs = performance.now();
  const add = async () => {
    while (performance.now() - startMs < 1_000 * seconds) {
      added += perCall;
      await addJobs(
        queue,
        Array.from({ length: perCall }, () => ({ addedMs: 0, text })),
      );
    }
  };
  await Promise.all(Array.from({ length: jobsInFlight / perCall }, add));
  isAdding = false;
  if (finished < added) await drained.promise;
  return added / ((performance.now() - startMs) / 1_000);
}

/** Adds single jobs at a steady rate, without waiting for each. @returns the p99 from add to start, in ms. */
export async function addToStart(open: OpenQueue, name: string, seconds: number, perSecond: number): Promise<number> {
  // The first half second opens connections and is not timed.
  const untimed = perSecond / 2;
  const count = untimed + seconds * perSecond;
  const latencies: number[] = [];
  const drained = Promise.withResolvers<void>();
  const started = ({ addedMs }: JobData) => {
    if (latencies.push(performance.now() - addedMs) === count) drained.resolve();
  };
  await using queue = await open(name, concurrency, started, () => {});
  const startMs = performance.now();
  for (let added = 0; added < count; added++) {
    const waitMs = startMs + (1_000 * added) / perSecond - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    queue.add([{ addedMs: performance.now(), text }]).catch(drained.reject);
  }
  await drained.promise;
  return latencies.slice(untimed).sort((one, other) => one - other)[Math.floor(0.99 * (count - untimed))]!;
}
