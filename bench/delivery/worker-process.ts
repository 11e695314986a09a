// A process of queue workers, each with a client of its own. `worker-processes.ts` drives it.

import { connect, type Job, type JobBatch } from "@varve/client";

/** Whether a handler gets one job or a batch. */
export type HandlerKind = "job" | "batch";

export type WorkerCommand =
  | { readonly kind: "connect"; readonly bootstrap: readonly string[]; readonly workers: number }
  | { readonly kind: "work"; readonly topic: string; readonly handler: HandlerKind }
  | { readonly kind: "close" };

/** Times are Unix milliseconds, so that processes can compare them. */
export interface WorkerProgress {
  /** Confirmed accepts since the last report. */
  readonly accepted: number;
  readonly firstStartedMs: number;
  readonly lastAcceptedMs: number;
}

/** As Java's `max.poll.records`. */
const batchSize = 500;
const reportMs = 50;
const nowMs = (): number => performance.timeOrigin + performance.now();
let clients: Awaited<ReturnType<typeof connect>>[] = [];
let reports: NodeJS.Timeout | undefined;

function work(topic: string, handler: HandlerKind): void {
  const progress = { accepted: 0, firstStartedMs: 0, lastAcceptedMs: 0 };
  const accepted = (count: number) => {
    progress.accepted += count;
    progress.lastAcceptedMs = nowMs();
  };
  const acceptedOne = () => accepted(1);
  const handleJob = (job: Job) => {
    progress.firstStartedMs ||= nowMs();
    void job.accept().then(acceptedOne);
  };
  const handleBatch = (jobs: JobBatch) => {
    const { length } = jobs;
    progress.firstStartedMs ||= nowMs();
    // Returning accepts the other jobs in the same request, so one response confirms the whole batch.
    void jobs[0].accept().then(() => accepted(length));
  };
  const options = { group: topic, deadLetter: false } as const;
  for (const client of clients) {
    if (handler === "job") void client.work(topic, options, handleJob);
    else void client.workBatches(topic, { ...options, batchSize }, handleBatch);
  }
  reports = setInterval(() => {
    if (progress.accepted > 0) process.send!(progress);
    progress.accepted = 0;
  }, reportMs);
}

process.on("message", async (command: WorkerCommand) => {
  if (command.kind === "work") return work(command.topic, command.handler);
  clearInterval(reports);
  await Promise.all(clients.splice(0).map((client) => client.close()));
  if (command.kind === "connect")
    clients = await Promise.all(Array.from({ length: command.workers }, () => connect(command.bootstrap)));
  process.send!("done");
});
// A failed automatic accept is only a warning, but its job would count as done.
process.on("warning", (warning) => {
  if (warning.message.includes("an ack failed")) throw warning;
});
process.on("disconnect", () => process.exit());
