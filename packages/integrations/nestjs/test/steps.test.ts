// Handlers with durable steps.

import { defineQueue, OutageError } from "@varve/client";
import { InjectQueue, OnJob } from "@varve/nestjs";
import { fakeJob, startCluster } from "@varve/testing";
import { expect, test } from "vitest";
import { z } from "zod";
import { Shutdown } from "../src/shutdown.ts";
import { supervised } from "../src/supervision.ts";
import { patiently, provider, startApplication } from "./application.ts";

const queue = defineQueue("orders", { steps: true, events: { shipped: z.object({ carrier: z.string() }) } });
const subscription = { kind: "job", queue, name: "pay", options: {} } as const;

test("a handler runs steps, and gets an event from an injected queue", patiently, async () => {
  await using cluster = await startCluster({ brokers: 1, ports: true });
  class Orders {
    charges = 0;
    constructor(injected) {
      this.queue = injected;
    }
    async pay(job) {
      const charge = await job.step("charge", () => ++this.charges);
      await job.sleep("pack", 1);
      return { charge, ...(await job.waitFor("shipped")) };
    }
  }
  provider(Orders, { pay: OnJob(queue, "pay") }, [InjectQueue(queue)]);
  const app = await startApplication([Orders], { bootstrap: cluster.bootstrap });
  const injected = app.get(Orders).queue;
  const job = await injected.add("pay", null, { id: "a" });
  await expect.poll(async () => (await job.steps()).at(-1), patiently).toMatchObject({ kind: "wait" });
  await injected.job("a").notify("shipped", { carrier: "DHL" });
  expect(await job.result()).toEqual({ charge: 1, carrier: "DHL" });
  await app.close();
});

test("while no broker responds, the shutdown waits for a running step, but not for a suspended handler", async () => {
  const events: string[] = [];
  const describeCluster = ({ signal }) => {
    events.push("probe");
    return new Promise((_, reject) => signal.addEventListener("abort", reject));
  };
  const shutdown = new Shutdown({ admin: { describeCluster } });
  const never = new Promise<void>(() => {});
  async function call(job) {
    // This outlasts the shutdown's first check.
    await job.step("charge", () => new Promise((done) => setTimeout(done, 600)).then(() => events.push("charged")));
    await never;
  }
  void supervised({ ...subscription, call }, shutdown, undefined)(await fakeJob(queue, { name: "pay" }));
  await shutdown.stopWorkers([Object.assign(never, { close() {} })]);
  expect(events).toEqual(["charged", "probe"]);
}, 60_000);

test("the database classifies the error of a step's function, and not the StepError that follows", async () => {
  const classified: string[] = [];
  async function classify(error) {
    classified.push(error.message);
    return error.message === "restarting" ? new OutageError("waiting") : error;
  }
  const run = async (message: string) => {
    const call = (job) => job.step("write", () => Promise.reject(new Error(message)));
    const handler = supervised({ ...subscription, call }, new Shutdown({}), { classify });
    return handler(await fakeJob(queue, { name: "pay" }));
  };
  await expect(run("bad value")).rejects.toMatchObject({ name: "StepError" });
  expect(classified).toEqual(["bad value"]);
  await expect(run("restarting")).rejects.toBeInstanceOf(OutageError);
});
