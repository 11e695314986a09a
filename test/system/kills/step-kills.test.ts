// Orders with durable steps pass through kills of workers and brokers, and a deploy that changes their steps.
// `VARVE_TEST_ORDERS` sets their number.

import { type ChildProcess, fork } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { connect } from "@varve/client";
import { LocalCluster } from "@varve/local-cluster";
import { Random } from "@varve/sim";
import { expect, onTestFinished, test } from "vitest";
import { bareEnvironment, varve as program } from "../../support/processes/server-process.ts";

const orderCount = Number(process.env.VARVE_TEST_ORDERS ?? 400);
const rounds = Math.max(2, Math.round(orderCount / 1_000));
const waitMs = 3_000;
const patiently = { timeout: 180_000, interval: 50 };

interface Order {
  /** The idempotency keys under which the payment service has charged or refunded it. */
  readonly keys: { charge: Set<string>; refund: Set<string> };
  event?: { readonly sentMs: number; readonly ackedMs: number };
}

test(`${orderCount} orders are charged once, and refunded exactly if their parcels were late`, {
  timeout: 600_000 + rounds * 120_000,
}, async ({ signal }) => {
  const directory = mkdtempSync(join(tmpdir(), "varve-steps-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const errors: string[] = [];
  const cluster = await LocalCluster.open({
    folder: directory,
    brokers: 3,
    areRolesApart: false,
    port: 0,
    program: {
      file: process.execPath,
      args: [program],
      environment: { ...bareEnvironment(), VARVE_LOG_LEVEL: "error" },
    },
    isPretty: false,
    tell: (nodeId, event) => event.kind === "line" && errors.push(`node ${nodeId}: ${event.text}`),
    say: (line) => errors.push(line),
  });
  onTestFinished(async () => void (await cluster.stop(60_000)));
  const { supervisor, bootstrap } = cluster;
  supervisor.start();
  await supervisor.whenServing(signal);
  await using varve = await connect(bootstrap, { onWarning() {} });
  const shop = varve.queue("shop", { steps: true, lockMs: 3_000 });
  const random = new Random(Date.now());

  const orders = new Map<string, Order>();
  const parcels: Promise<void>[] = [];
  async function ship(id: string): Promise<void> {
    await delay(random.pick([0, 20, 1_000, waitMs, 2 * waitMs]));
    const sentMs = Date.now();
    await shop.job(id).notify("shipped");
    orders.get(id)!.event = { sentMs, ackedMs: Date.now() };
  }
  let chargeCalls = 0;
  const workers: ChildProcess[] = [];
  onTestFinished(() => workers.forEach((worker) => void worker.kill("SIGKILL")));
  function replaceWorker(at: number, version: "old" | "new"): void {
    workers[at]?.kill("SIGKILL");
    const worker = fork(join(import.meta.dirname, "step-worker.ts"), [bootstrap, version, `${waitMs}`], {
      execArgv: [],
    });
    worker.on("exit", (code) => code === null || errors.push(`a worker exited with ${code}`));
    worker.on("message", ({ id, name, order, key }: { id: number; name: string; order: string; key: string }) => {
      const { keys } = orders.get(order)!;
      if (name === "charge" && keys.charge.size === 0) parcels.push(ship(order));
      if (name === "charge") chargeCalls += 1;
      keys[name as keyof typeof keys]?.add(key);
      worker.send({ id, result: key }, () => {});
    });
    workers[at] = worker;
  }

  await shop.ready();
  for (const at of [0, 1]) replaceWorker(at, "old");
  const awaitCharges = (count: number) => expect.poll(() => parcels.length, patiently).toBeGreaterThanOrEqual(count);
  for (let round = 0; round < rounds; round += 1) {
    const [first, end] = [orders.size, Math.round(((round + 1) * orderCount) / rounds)];
    const ids = Array.from({ length: end - first }, (_, at) => `order-${first + at}`);
    for (const id of ids) orders.set(id, { keys: { charge: new Set(), refund: new Set() } });
    await shop.addBulk(ids.map((id) => ({ name: "order", id })));
    await awaitCharges(first + ids.length / 4);
    replaceWorker(round % 2, round < rounds / 2 ? "old" : "new");
    await awaitCharges(first + ids.length / 2);
    const victim = (await varve.admin.describeTopic("shop")).partitions[0]!.leader!;
    await supervisor.kill(victim);
    if (round === rounds - 1) replaceWorker((round + 1) % 2, "new");
    await awaitCharges(end);
    supervisor.start([victim]);
    await supervisor.whenServing(signal);
    for (const topic of ["shop", "__share_group_state"]) {
      const isrSizes = async () =>
        new Set((await varve.admin.describeTopic(topic)).partitions.map(({ inSyncReplicas }) => inSyncReplicas.length));
      await expect.poll(isrSizes, patiently).toEqual(new Set([3]));
    }
  }
  await Promise.all(parcels);
  await expect.poll(() => shop.counts(), patiently).toMatchObject({ depth: 0, accepted: orderCount });

  const wrong: string[] = [];
  const unchecked = orders.entries();
  async function check(): Promise<void> {
    for (const [id, { keys, event }] of unchecked) {
      const wait = (await shop.job(id).steps()).find(({ kind }) => kind === "wait")!;
      const deadlineMs = wait.startTimeMs + waitMs;
      const isRefunded = wait.state === "timedOut";
      // A worker knows the leader's time from a response, and so may be a little behind.
      const isUnfair = isRefunded ? event!.ackedMs < deadlineMs : event!.sentMs > deadlineMs + 1_000;
      if (keys.charge.size !== 1 || keys.refund.size !== Number(isRefunded) || isUnfair)
        wrong.push(`${id}: ${JSON.stringify({ charges: keys.charge.size, refunds: keys.refund.size, event, wait })}`);
    }
  }
  await Promise.all(Array.from({ length: 16 }, check));
  const refunded = [...orders.values()].filter(({ keys }) => keys.refund.size > 0).length;
  console.log(`${orderCount} orders, ${refunded} refunded, ${rounds} brokers killed, ${chargeCalls} calls of charge`);
  expect(wrong).toEqual([]);
  // A kill may interrupt the 32 steps of each of two workers, and only those run again.
  expect(chargeCalls).toBeLessThanOrEqual(orderCount + (2 * rounds + 1) * 64);
  expect(refunded).toBeGreaterThan(0);
  expect(refunded).toBeLessThan(orderCount);
  expect(errors).toEqual([]);
});
