// A notification queue: retries with backoff, a delayed reminder, and a dead letter for a bad address.
// Start a cluster with `varve up`, then run `node examples/notification-queue.ts`.

import { z } from "zod";
import { connect, topic } from "../packages/client/src/index.ts";

await using varve = await connect(process.env.VARVE_BOOTSTRAP ?? "127.0.0.1:7070");
const notifications = topic("notifications", z.object({ text: z.string() }));
const group = "notifications";
await varve.admin.createTopic({ name: notifications, partitions: 3, ifNotExists: true });

await varve.send(
  notifications,
  { key: "ada@example.com", value: { text: "your trial ends soon" } },
  { delayMs: 1_000 },
);
await varve.send(notifications, [
  { key: "grace@example.com", value: { text: "welcome" } },
  { key: "grace@example.com", value: { text: "your order has shipped" } },
  { key: "no address", value: { text: "welcome" } },
]);

let sent = 0;
const options = { group, concurrency: 8, orderBy: "key", retry: { attempts: 3, backoffMs: 100 } } as const;
const worker = varve.work(notifications, options, async (job) => {
  const address = job.keyText() ?? "";
  // No retry can fix this, so the job goes straight to the dead-letter topic.
  if (!address.includes("@")) return job.reject("not an e-mail address");
  // The job is retried, and the next mail to the same address waits for it.
  if (job.value.text === "welcome" && job.deliveryCount === 1) throw new Error("the mail server is busy");
  console.log(`to ${address}: ${job.value.text} (attempt ${job.deliveryCount})`);
  sent += 1;
  if (sent === 3) worker.close();
});
await worker;

for await (const letter of varve.consume(`dlq.${group}`, { group: "postmaster", from: "earliest", commit: "before" })) {
  console.log(`dead letter to ${letter.keyText()}: ${letter.header("varve.dlq.error")}`);
  break;
}
