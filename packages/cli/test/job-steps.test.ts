// `varve job desc`, `varve job notify` and --restart, on a queue with steps.

import { connect, type Varve } from "@varve/client";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { server, varve } from "./in-process.ts";

const patience = { timeout: 30_000 };
let client: Varve;

const cli = (line: string) => varve(...line.split(" "));
const json = async (line: string) => JSON.parse((await cli(`${line} --format json`)).out);
const has = (text: string) => expect.stringContaining(text);

beforeAll(async () => {
  client = await connect(server.address);
});
afterAll(() => client.close());

function queueWith(name: string, order) {
  const queue = client.queue(name, { steps: true, retry: { attempts: 1 } });
  const worker = queue.work({ order }, { onError() {} });
  onTestFinished(() => worker.close());
  return queue;
}

test("a job shows its steps, its wait and its pending events, and takes an event", async () => {
  const queue = queueWith("shop", async (job) => {
    await job.step("charge\u001b[2J", () => ({ id: "ch_1" }));
    await job.step("label", () => Uint8Array.of(1, 2));
    await job.step("mail", () => Promise.reject(new Error("no \u001b[2J route"))).catch(() => {});
    return job.waitFor("shipped", { timeoutMs: 7_200_000 });
  });
  const job = await queue.add("order", null, { id: "o1" });
  await expect.poll(async () => (await job.status()).state, patience).toBe("delayed");
  expect(await cli("job retry shop o1 --restart --yes")).toMatchObject({ code: 7, err: has("only a dead letter") });
  expect(await json("job notify shop --at shop:0:0 noted")).toEqual({ groupId: "shop", event: "noted", sent: true });

  const { out } = await cli("job desc shop o1");
  expect(out).toMatch(/waits for +event shipped, until \S+Z \(in 1h 59m\)/);
  expect(out).toMatch(/^charge\S+ +step +done +\S+Z +\d+m?s +\{"id":"ch_1"\}$/m);
  expect(out).toMatch(/^mail +step +failed .* no \S+ route$/m);
  expect(out).toMatch(/^noted +event +not taken /m);
  expect(out).not.toContain("\u001b");
  expect((await json("job desc shop o1")).steps).toMatchObject([
    { state: "done", result: { id: "ch_1" } },
    { name: "label", result: { b64: "AQI=" } },
    { name: "mail", state: "failed", attempts: 1 },
    { kind: "wait", event: "shipped", state: "waiting", dueTimeMs: expect.any(Number) },
    { kind: "event", name: "noted", state: "pending", result: true },
  ]);

  expect(await cli('job notify shop o1 shipped {"by":"DHL"}')).toMatchObject({
    code: 0,
    out: "sent shipped to job o1 of shop\n",
  });
  expect(await job.result()).toEqual({ by: "DHL" });
  expect((await cli("job desc shop o1")).out).toMatch(/^shipped +wait +done .*\{"by":"DHL"\}$/m);
  expect(await cli("job notify shop o1 shipped")).toMatchObject({ code: 7, err: has("takes no more events") });
  expect(await cli("job notify shop typo shipped")).toMatchObject({ code: 3, err: has("there is no job typo") });
  expect(await cli("job notify shop o1 shipped DHL")).toMatchObject({ code: 2, err: has("must be JSON") });
  expect(await cli("job notify shop o1")).toMatchObject({ code: 2, err: has("the event's name") });
});

test("a job without steps lists none, and takes no events", async () => {
  await client.queue("plain").add("order", null, { id: "o1" });
  expect(await json("job desc plain o1")).not.toHaveProperty("steps");
  expect(await cli("job notify plain o1 shipped")).toMatchObject({ code: 2, err: has("has no steps") });
});

test("a dead letter continues at its failed step, unless it is restarted", async () => {
  const runs = { charge: 0, ship: 0 };
  const queue = queueWith("failing", async (job) => {
    await job.step("charge", () => ++runs.charge);
    await job.step("ship", () => Promise.reject(new Error(`failure ${++runs.ship}`)));
  });
  const failsAfter = async (expected: typeof runs) => {
    await expect
      .poll(async () => (await json("job desc failing o1")).job?.error, patience)
      .toContain(`failure ${expected.ship}`);
    await expect.poll(async () => (await queue.counts()).deadLetters, patience).toBe(1);
    expect(runs).toEqual(expected);
  };
  await queue.add("order", null, { id: "o1" });
  await failsAfter({ charge: 1, ship: 1 });
  await cli("job retry failing o1 --restart --yes");
  await failsAfter({ charge: 2, ship: 2 });
  await cli("job retry failing o1 --yes");
  await failsAfter({ charge: 2, ship: 3 });
  await cli("queue redrive failing --restart --yes");
  await failsAfter({ charge: 3, ship: 4 });
  expect((await cli("job desc failing o1")).out).toMatch(/^ship +step +failed .*failure 4$/m);
});
