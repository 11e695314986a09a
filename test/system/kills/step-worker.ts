// A worker of step-kills.test.ts. Its parent is the payment service, which it calls over IPC.

import { connect, type StepContext } from "@varve/client";

const [bootstrap, version, timeoutMs] = process.argv.slice(2);
const replies = new Map<number, (charge: string) => void>();
let callCount = 0;
process.on("message", ({ id, result }: { id: number; result: string }) => replies.get(id)!(result));
process.on("disconnect", () => process.exit());

const varve = await connect(bootstrap!, { onWarning() {} });
await varve.queue("shop", { steps: true, lockMs: 3_000 }).work(
  {
    async order(job) {
      const step = (name: string) =>
        job.step(name, ({ idempotencyKey: key }: StepContext) => {
          const id = callCount++;
          process.send!({ id, name, order: job.id, key });
          return new Promise<string>((resolve) => replies.set(id, resolve)).finally(() => replies.delete(id));
        });
      const [charge] = await (version === "old"
        ? Promise.all([step("charge"), step("mail")])
        : step("screen").then(() => Promise.all([step("charge")])));
      const parcel = await job.waitFor("shipped", { timeoutMs: Number(timeoutMs) });
      if (parcel === undefined) await step("refund");
      else await job.sleep("before-review", 200);
      return charge;
    },
  },
  { concurrency: 32, onError() {} },
);
