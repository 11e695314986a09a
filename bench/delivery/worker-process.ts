// A process of queue workers, each with a client of its own. `worker-processes.ts` drives it.

import { connect } from "@varve/client";

export type WorkerCommand =
  | { readonly kind: "connect"; readonly bootstrap: readonly string[]; readonly workers: number }
  | { readonly kind: "work"; readonly topic: string }
  | { readonly kind: "close" };

/** Times are Unix milliseconds, so that processes can compare them. */
export interface WorkerProgress {
  /** Confirmed accepts since the last report. */
  readonly accepted: number;
  readonly firstStartedMs: number;
  readonly lastAcceptedMs: number;
}

const reportMs = 50;
const nowMs = (): number => performance.timeOrigin + performance.now();
let clients: Awaited<ReturnType<typeof connect>>[] = [];
let reports: NodeJS.Timeout | undefined;

function work(topic: string): void {
  const progress = { accepted: 0, firstStartedMs: 0, lastAcceptedMs: 0 };
  const accepted = () => {
    progress.accepted += 1;
    progress.lastAcceptedMs = nowMs();
  };
  for (const client of clients)
    void client.work(topic, { group: topic, deadLetter: false }, (job) => {
      progress.firstStartedMs ||= nowMs();
      void job.accept().then(accepted);
    });
  reports = setInterval(() => {
    if (progress.accepted > 0) process.send!(progress);
    progress.accepted = 0;
  }, reportMs);
}

process.on("message", async (command: WorkerCommand) => {
  if (command.kind === "work") return work(command.topic);
  clearInterval(reports);
  await Promise.all(clients.splice(0).map((client) => client.close()));
  if (command.kind === "connect")
    clients = await Promise.all(Array.from({ length: command.workers }, () => connect(command.bootstrap)));
  process.send!("done");
});
process.on("disconnect", () => process.exit());
