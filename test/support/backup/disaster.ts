// Follows docs/backup.md with real processes: backs up three nodes under load, destroys them, and restores onto
// two. The commands are those of the page, with another URL.

import { randomInt } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@varve/client";
import { LocalCluster } from "@varve/local-cluster";
import { drained } from "@varve/testing";
import { expect, onTestFinished } from "vitest";
import { readCommitted } from "../../../packages/backup/test/scenarios/world.ts";
import { runCommand } from "../processes/command.ts";
import { bareEnvironment, varve as program } from "../processes/server-process.ts";
import { checkRecords, checkResumedWork, createTopics, startLoad } from "./load.ts";

export interface BackupStore {
  /** The URL, and any flags that follow it. */
  readonly location: string;
  readonly environment?: Readonly<Record<string, string>>;
}

/** Only catches hangs. */
export const timeoutMs = 600_000;
const patiently = { timeout: timeoutMs / 5, interval: 100 };
const guide = readFileSync(join(import.meta.dirname, "../../../docs/backup.md"), "utf8");

export async function restoreAfterDisaster(store: BackupStore, signal: AbortSignal): Promise<void> {
  const source = await startSite(3, store, signal);
  await createTopics(source);
  await source.admin.createTopic({ name: "orders", partitions: 2 });
  await source.varve.send(
    "orders",
    ["a", "b", "c"].map((key) => ({ key, value: `order ${key}` })),
  );
  const orders = await source.read("orders");
  // The restored group waits this long for its former member.
  const load = startLoad(source, randomInt, { sessionTimeoutMs: 6_000 });
  const progress = async () => {
    const copies = await source.read("out");
    return Math.min(copies.length, load.acked.transfers.length, load.finishedJobs.size);
  };
  await expect.poll(progress, patiently).toBeGreaterThan(10);

  const before = structuredClone(load.acked);
  const [created, listed] = await source.follow("Taking a backup");
  const finishedJobs = new Set(load.finishedJobs);
  expect(listed).toContain(/^backup (\S+):/.exec(created!)![1]);
  expect(load.acked.transfers.length).toBeGreaterThan(before.transfers.length);
  await load.stop();
  await source.destroy();

  const target = await startSite(2, store, signal);
  await target.follow("Restoring a cluster");
  await checkRecords(target, before);
  await checkResumedWork(target, before, finishedJobs);

  await target.admin.deleteTopic("orders");
  await target.follow("Restoring one topic");
  expect(await target.read("orders.restored")).toEqual(orders);
}

/** The arguments of each `varve` command under a heading of the guide. */
function commandsUnder(heading: string, { location }: BackupStore): string[][] {
  const section = guide.split(/^## /m).find((text) => text.startsWith(`${heading}\n`)) ?? "";
  const blocks = [...section.matchAll(/^```sh\n(.*?)\n```$/gms)];
  const lines = blocks.flatMap(([, block]) => block!.replaceAll(/\\\n */g, "").split("\n"));
  expect(lines, `commands under "${heading}"`).not.toEqual([]);
  return lines.map((line) =>
    line
      .replace(/^varve /, "")
      .replace("s3://backups/varve", location)
      .split(" "),
  );
}

async function startSite(brokers: number, store: BackupStore, signal: AbortSignal) {
  const folder = mkdtempSync(join(tmpdir(), "varve-disaster-"));
  const errors: string[] = [];
  const settings = {
    VARVE_LOG_LEVEL: "error",
    VARVE_JOURNAL_FILE_BYTES: "8MiB",
    VARVE_LOG_CLEANER_BACKOFF_MS: "300",
    VARVE_OFFSETS_TOPIC_NUM_PARTITIONS: "2",
    VARVE_TRANSACTION_STATE_LOG_NUM_PARTITIONS: "3",
    VARVE_SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS: "2",
  };
  const cluster = await LocalCluster.open({
    folder,
    brokers,
    areRolesApart: false,
    port: 0,
    program: { file: process.execPath, args: [program], environment: { ...bareEnvironment(), ...settings } },
    isPretty: false,
    tell: (nodeId, event) => event.kind === "line" && errors.push(`node ${nodeId}: ${event.text}`),
    say: (line) => errors.push(line),
  });
  const destroy = async () => {
    await cluster.stop(0);
    rmSync(folder, { recursive: true, force: true });
  };
  onTestFinished(async () => {
    await destroy();
    expect(errors).toEqual([]);
  });
  cluster.supervisor.start();
  await cluster.supervisor.whenServing(signal);
  const varve = await connect(cluster.bootstrap, { onWarning() {} });
  onTestFinished(() => varve.close());
  const { admin } = varve;
  return {
    varve,
    admin,
    sleep,
    destroy,
    run: <T>(work: Promise<T>) => work,
    read: (topic: string) => readCommitted(varve, topic),
    drained: (groups: readonly string[]) => drained(varve, groups, { timeoutMs: patiently.timeout }),
    /** @returns the output of each command. */
    async follow(heading: string): Promise<string[]> {
      const environment = { ...store.environment, VARVE_BOOTSTRAP: cluster.bootstrap };
      const outputs: string[] = [];
      for (const args of commandsUnder(heading, store)) {
        const { code, out, err } = await runCommand(args, { environment });
        expect(code, `varve ${args.join(" ")}\n${err}`).toBe(0);
        outputs.push(out);
      }
      return outputs;
    },
  };
}
