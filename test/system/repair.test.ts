// The steps of docs/repair.md on three real nodes, under steady load and through a failover.

import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@varve/client";
import { expect, test } from "vitest";
import { runCommand } from "../support/processes/command.ts";
import { startProtocolCluster } from "../support/processes/protocol-cluster.ts";

const keys = Array.from({ length: 40 }, (_, at) => `order-${at}`);
const currencyOf = (key) => (keys.indexOf(key) % 4 === 0 ? "EUR" : "USD");
const patiently = { timeout: 120_000, interval: 100 };

test("one command repairs what a bad version has handled, and only its group sees that", {
  timeout: 300_000,
}, async () => {
  await using cluster = await startProtocolCluster({ enable: [] });
  await using state = await mkdtempDisposable(join(tmpdir(), "varve-repair-"));
  await using stack = new AsyncDisposableStack();
  const client = async () => stack.use(await connect(cluster.bootstrap, { onWarning() {} }));
  const environment = { VARVE_BOOTSTRAP: cluster.bootstrap, VARVE_STATE_DIR: state.path };
  const command = (args, interrupt?) => runCommand(args, { environment, interrupt });
  const { admin } = cluster.varve;
  await admin.createTopic({ name: "orders", partitions: 3 });
  const lagOf = async (group) => (await admin.groups.lag(group)).lag;

  const producer = await client();
  const newest = new Map();
  let isSending = true;
  const sending = Promise.all(
    keys.map(async (key) => {
      for (let version = 0; isSending; version++) {
        const value = JSON.stringify({ currency: currencyOf(key), version });
        // One producer's clock is half an hour ahead.
        await producer.send("orders", { key, value, ...(version === 3 && { timestamp: Date.now() + 1_800_000 }) });
        newest.set(key, version);
        await sleep(200);
      }
    }),
  );
  const audited = [];
  const audit = { group: "audit", from: "earliest" };
  void (await client()).run("orders", audit, (record) => void audited.push(`${record.partition}@${record.offset}`));

  const rows = new Map();
  const wrong = new Set();
  const dollarsSeen = [];
  let handlerMs = 0;
  async function deploy(isBad) {
    const options = { group: "billing", from: "earliest", orderBy: "key", concurrency: 8, deadLetter: "orders.dlq" };
    const handle = async (record) => {
      const { currency, version } = record.json();
      const id = `${record.keyText()} ${version}`;
      await sleep(currency === "EUR" ? handlerMs : 0);
      if (currency === "USD") dollarsSeen.push(id);
      if (isBad && currency === "EUR") wrong.add(id);
      else wrong.delete(id);
      if (isBad && currency === "EUR" && version % 7 === 0) throw new Error("no rate");
      rows.set(record.keyText(), version);
    };
    const runs = [await client(), await client()].map((varve) =>
      varve.run("orders", { ...options, retry: { attempts: 1 }, onError() {} }, handle),
    );
    await Promise.all(runs.map((run) => run.ready()));
    return async () => {
      for (const run of runs) run.close();
      await Promise.all(runs);
    };
  }

  const stopGood = await deploy(false);
  await expect.poll(() => rows.size, patiently).toBe(keys.length);
  await stopGood();
  await expect.poll(() => lagOf("billing"), patiently).toBeGreaterThan(400);
  const from = new Date().toISOString();
  const stopBad = await deploy(true);
  await expect.poll(() => wrong.size, patiently).toBeGreaterThan(200);
  await stopBad();
  const until = new Date().toISOString();
  await deploy(false);
  await expect.poll(() => lagOf("billing"), patiently).toBeLessThan(100);
  expect((await admin.listOffsets("orders.dlq", "latest")).some(({ offset }) => offset > 0)).toBe(true);
  expect((await command(["group", "why", "billing"])).out).toContain("join");

  const selection = ["--handled-by", "billing", "--from", from, "--until", until, "--where", 'value.currency == "EUR"'];
  const repair = ["replay", "run", "orders", ...selection, "--to-group", "billing"];
  const plan = await command([...repair, "--format", "json"]);
  expect(JSON.parse(plan.out).repeats.selected).toBeGreaterThanOrEqual(wrong.size);
  handlerMs = 100;
  const killed = await command([...repair, "--yes"], (_, err) => (/\d+%/.test(err) ? "SIGKILL" : undefined));
  expect(killed.code).toBeNull();
  expect(wrong.size).toBeGreaterThan(0);
  expect(new Set(dollarsSeen).size).toBe(dollarsSeen.length);

  const victim = (await admin.describeTopic("orders")).partitions[0].leader;
  await cluster.kill(victim);
  handlerMs = 0;
  expect(await command([...repair, "--yes"])).toMatchObject({ code: 0, out: expect.stringContaining("Repaired") });
  expect([...wrong]).toEqual([]);
  await cluster.restart(victim);
  isSending = false;
  await sending;
  await expect.poll(() => lagOf("billing"), patiently).toBe(0);
  expect(rows).toEqual(newest);
  await expect.poll(() => lagOf("audit"), patiently).toBe(0);
  expect(audited).toHaveLength([...newest.values()].reduce((sum, version) => sum + version + 1, 0));
  expect((await command(["replay", "ls"])).out).toMatch(/finished +orders +group billing/);
});
