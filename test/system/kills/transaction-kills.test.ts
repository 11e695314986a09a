// Tellers and clerks move money between accounts while clients, partition leaders and transaction
// coordinators are killed. See bank-client.ts for the workload.

import { spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { connect } from "@varve/client";
import { LocalCluster } from "@varve/local-cluster";
import { expect, onTestFinished, test } from "vitest";
import { bareEnvironment, varve as program } from "../../support/processes/server-process.ts";

const roles = ["named teller", "teller", "clerk", "clerk"] as const;
/** Each round kills a broker and two clients. */
const rounds = 10;
const patiently = { timeout: 180_000, interval: 100 };

interface Entry {
  readonly id: string;
  readonly amount: number;
}

function startClient(args: readonly string[]) {
  const child = spawn(process.execPath, [join(import.meta.dirname, "bank-client.ts"), ...args], {
    stdio: ["pipe", "inherit", "inherit"],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const exited = once(child, "exit");
  return {
    pid: child.pid!,
    async kill() {
      child.kill("SIGKILL");
      expect(await exited).toEqual([null, "SIGKILL"]);
    },
    async stop() {
      child.stdin.end();
      expect(await exited).toEqual([0, null]);
    },
  };
}

/** A transaction without an outcome, whose client was killed, may have committed or not. */
function audit(entries: readonly Entry[], outcomes: readonly (readonly string[])[]) {
  const transfers = Map.groupBy(entries, ({ id }) => id);
  const ids = [...transfers.keys()];
  const withOutcome = (wanted: string) => outcomes.filter(([, outcome]) => outcome === wanted).map(([id]) => id!);
  return {
    total: entries.reduce((sum, { amount }) => sum + amount, 0),
    partialOrDoubled: ids.filter((id) => transfers.get(id)!.length !== 2),
    lost: withOutcome("committed").filter((id) => !transfers.has(id)),
    abortedButBooked: withOutcome("aborted").filter((id) => transfers.has(id)),
    unpaired: ids.filter((id) => !transfers.has(id.endsWith("/ordered") ? id.split("/")[0]! : `${id}/ordered`)),
  };
}

test("a bank keeps its total through 30 kills of clients, leaders and coordinators", { timeout: 600_000 }, async ({
  signal,
}) => {
  const directory = mkdtempSync(join(tmpdir(), "varve-bank-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const errors: string[] = [];
  // With one partition in each internal topic, its leader is the coordinator.
  const settings = {
    VARVE_LOG_LEVEL: "error",
    VARVE_OFFSETS_TOPIC_NUM_PARTITIONS: "1",
    VARVE_TRANSACTION_STATE_LOG_NUM_PARTITIONS: "1",
  };
  const cluster = await LocalCluster.open({
    folder: directory,
    brokers: 3,
    areRolesApart: false,
    port: 0,
    program: { file: process.execPath, args: [program], environment: { ...bareEnvironment(), ...settings } },
    isPretty: false,
    tell: (nodeId, event) => event.kind === "line" && errors.push(`node ${nodeId}: ${event.text}`),
    say: (line) => errors.push(line),
  });
  onTestFinished(async () => void (await cluster.stop(60_000)));
  const { supervisor, bootstrap } = cluster;
  supervisor.start();
  await supervisor.whenServing(signal);
  await using varve = await connect(bootstrap);
  const { admin } = varve;
  for (const name of ["orders", "ledger"]) await admin.createTopic({ name, partitions: 3 });

  const path = join(directory, "outcomes");
  writeFileSync(path, "");
  const lines = () => readFileSync(path, "utf8").split("\n");
  const outcomes = () => lines().map((line) => line.split(" "));
  const clients = roles.map((role) => startClient([bootstrap, role, path]));
  const reader = varve.consume("ledger", { from: "earliest" });
  const seenLive: Entry[] = [];
  const reading = (async () => {
    for await (const record of reader) seenLive.push(record.json<Entry>());
  })();

  const firstPartition = async (topic: string) => (await admin.describeTopic(topic)).partitions[0]!;
  const killLeaderOf = async (topic: string) => {
    const { leader } = await firstPartition(topic);
    await supervisor.kill(leader!);
    supervisor.start([leader!]);
    await supervisor.whenServing(signal);
    await expect.poll(async () => (await firstPartition(topic)).inSyncReplicas, patiently).toHaveLength(3);
  };
  const killClient = async (at: number) => {
    await delay(randomInt(300));
    await clients[at]!.kill();
    clients[at] = startClient([bootstrap, roles[at]!, path]);
  };
  const isBusy = (at: number) =>
    lines().some((line) => line.startsWith(`${clients[at]!.pid}-`) && !line.endsWith("aborted"));
  for (let round = 0; round < rounds; round += 1) {
    const victims = [round % 2, 2 + (round % 2)];
    await expect.poll(() => victims.every(isBusy), patiently).toBe(true);
    await delay(randomInt(200, 600));
    const topic = ["__transaction_state", "ledger", "__transaction_state", "ledger", "__consumer_offsets"][round % 5]!;
    await Promise.all([killLeaderOf(topic), ...victims.map(killClient)]);
  }

  await Promise.all(clients.slice(0, 2).map((teller) => teller.stop()));
  const isSettled = async () =>
    (await admin.transactions.list()).every(({ startTimeMs }) => startTimeMs === undefined) &&
    (await admin.groups.lag("clerks")).lag === 0;
  await expect.poll(isSettled, patiently).toBe(true);
  await Promise.all(clients.slice(2).map((clerk) => clerk.stop()));
  await expect.poll(isSettled, patiently).toBe(true);

  const entries = await Array.fromAsync(varve.consume("ledger", { from: "earliest", until: "end" }), (record) =>
    record.json<Entry>(),
  );
  console.log(
    `${entries.length / 2} transfers; ${lines().filter((line) => line.endsWith("aborted")).length} aborted transactions`,
  );
  expect(audit(entries, outcomes())).toEqual({
    total: 0,
    partialOrDoubled: [],
    lost: [],
    abortedButBooked: [],
    unpaired: [],
  });
  await expect.poll(() => seenLive.length, patiently).toBeGreaterThanOrEqual(entries.length);
  reader.close();
  await reading;
  const sorted = (list: readonly Entry[]) => list.map(({ id, amount }) => `${id} ${amount}`).sort();
  expect(sorted(seenLive)).toEqual(sorted(entries));
  expect(errors).toEqual([]);
});
