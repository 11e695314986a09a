// `varve backup` on a directory of the same disk: a backup and a restore against a plain copy of their
// bytes, a producer during a throttled backup, and the memory of a restore of many partitions. These
// rows run only when named.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { connect } from "@varve/client";
import { type BrokerProcess, callerWhenListening, retry, spawnBroker, varveProgram } from "../broker-process.ts";
import { residentBytes } from "../load/proc.ts";
import { runLoadOn } from "../load/run-load.ts";
import { interleaved, type Row, type RunContext, rowOfPairs, type Samples, shown } from "../row.ts";
import { produceLoad } from "./produce.ts";

const run = promisify(execFile);
const valueBytes = 10_000;
const throttle = "20MB/s";

interface Stage {
  readonly broker: BrokerProcess;
  readonly directory: string;
  readonly bytes: number;
}

function backupRow(
  row: Pick<Row, "name" | "about" | "measures">,
  pair: (stage: Stage, context: RunContext, at: number) => Promise<Samples>,
): Row {
  return {
    ...row,
    pairs: 3,
    longSeconds: 5,
    async open(context) {
      const directory = mkdtempSync(join(context.directory || tmpdir(), "varve-backup-"));
      const broker = await startBroker(context);
      const stage = {
        broker,
        directory,
        bytes: await fill(broker, (context.megabytes ?? (context.isQuick ? 20 : 1_000)) * 1e6),
      };
      return {
        pair: (at) => pair(stage, context, at),
        async close() {
          await broker.remove();
          rmSync(directory, { recursive: true });
        },
      };
    },
  };
}

async function startBroker({ directory }: RunContext): Promise<BrokerProcess> {
  const broker = await spawnBroker({ directory });
  await (await callerWhenListening(broker.address)).close();
  return broker;
}

async function fill(broker: BrokerProcess, bytes: number): Promise<number> {
  await using varve = await connect(broker.address);
  await retry(() => varve.admin.createTopic({ name: "history", partitions: 8 }));
  const value = crypto.getRandomValues(new Uint8Array(valueBytes));
  const records = Array.from({ length: 400 }, () => ({ value }));
  let sent = 0;
  for (; sent < bytes; sent += records.length * valueBytes) await varve.send("history", records);
  return sent;
}

function commandOn({ address }: BrokerProcess, ...words: readonly string[]) {
  const { args, environment } = varveProgram();
  const env = { ...process.env, ...environment, VARVE_BOOTSTRAP: address };
  return [process.execPath, [...args, "backup", ...words], { env }] as const;
}

function emptyDirectory({ directory }: Stage, name: string): string {
  rmSync(join(directory, name), { recursive: true, force: true });
  mkdirSync(join(directory, name));
  return join(directory, name);
}

async function megabytesPerSecond({ bytes }: Stage, work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return bytes / 1e3 / (performance.now() - startMs);
}

const copyGoal = (ratio: number) => ({ unit: "MB/s", goal: { kind: "ratio at least", ratio } }) as const;

const copy = backupRow(
  {
    name: "backup-copy",
    about: "a first backup of 1 GB in 8 partitions and its restore, against `cp` and `sync` of the backup's files",
    measures: {
      backup: copyGoal(0.8),
      restore: copyGoal(0.6),
      "second backup": { unit: "% uploaded again", goal: shown },
    },
  },
  async (stage, context) => {
    const store = emptyDirectory(stage, "store");
    const url = pathToFileURL(store).href;
    const create = () => run(...commandOn(stage.broker, "create", "--to", url, "--format", "json"));
    const backup = await megabytesPerSecond(stage, create);
    const { uploadedBytes } = JSON.parse((await create()).stdout) as { uploadedBytes: number };
    const copied = emptyDirectory(stage, "copy");
    const floor = await megabytesPerSecond(stage, async () => {
      await run("cp", ["-r", "--reflink=never", store, copied]);
      await run("sync", ["-f", copied]);
    });
    const target = await startBroker(context);
    const restore = await megabytesPerSecond(stage, () => run(...commandOn(target, "restore", "--from", url, "--yes")));
    await target.remove();
    return {
      backup: { value: backup, floor },
      restore: { value: restore, floor },
      "second backup": { value: (100 * uploadedBytes) / stage.bytes },
    };
  },
);

const produce = backupRow(
  {
    name: "backup-produce",
    about: `one broker, batches of 128 KiB, during a backup at ${throttle}, against no backup`,
    measures: { throughput: { unit: "MB/s", goal: { kind: "ratio at least", ratio: 0.85 } } },
  },
  async (stage, { warmupSeconds, seconds }, at) => {
    const load = { ...produceLoad("fsync", { batchBytes: 131_072, depth: 16 }), warmupSeconds, seconds };
    const alone = async () => {
      const { bytesPerSecond } = await runLoadOn([stage.broker], load);
      await using varve = await connect(stage.broker.address);
      await varve.admin.deleteTopic(load.topic);
      return bytesPerSecond / 1e6;
    };
    const duringBackup = async () => {
      const url = pathToFileURL(emptyDirectory(stage, "store")).href;
      const [program, args, options] = commandOn(stage.broker, "create", "--to", url, "--throttle", throttle);
      const backup = spawn(program, args, { ...options, stdio: "ignore" });
      const exit = once(backup, "exit");
      const rate = await alone();
      if (backup.exitCode !== null && backup.exitCode !== 0)
        throw new Error(`the backup ended with ${backup.exitCode}`);
      backup.kill();
      await exit;
      return rate;
    };
    const [value, floor] = await interleaved(at, [duringBackup, alone] as const);
    return { throughput: { value, floor } };
  },
);

/** Writes about `bytes` in equal shares, to topics of at most 500 partitions. */
async function fillEvenly(broker: BrokerProcess, bytes: number, partitionCount: number): Promise<void> {
  await using varve = await connect(broker.address);
  const value = crypto.getRandomValues(new Uint8Array(valueBytes));
  const share = Math.ceil(bytes / valueBytes / partitionCount);
  for (let first = 0; first < partitionCount; first += 500) {
    const topic = { name: `history-${first}`, partitions: Math.min(500, partitionCount - first) };
    await retry(() => varve.admin.createTopic(topic));
    const length = share * topic.partitions;
    const records = Array.from({ length }, (_, at) => ({ value, partition: Math.floor(at / share) }));
    for (let at = 0; at < length; at += 400) await varve.send(topic.name, records.slice(at, at + 400));
  }
}

/** Backs up a new broker, and measures the command that restores it. */
async function restoreCell(context: RunContext, partitionCount: number) {
  await using stack = new AsyncDisposableStack();
  const store = mkdtempSync(join(context.directory || tmpdir(), "varve-backup-"));
  stack.defer(() => rmSync(store, { recursive: true }));
  const url = pathToFileURL(store).href;
  const source = stack.adopt(await startBroker(context), (broker) => broker.remove());
  await fillEvenly(source, (context.megabytes ?? (context.isQuick ? 20 : 250)) * 1e6, partitionCount);
  await run(...commandOn(source, "create", "--to", url));
  await source.end("SIGKILL");
  const target = stack.adopt(await startBroker(context), (broker) => broker.remove());
  const startMs = performance.now();
  const restore = run(...commandOn(target, "restore", "--from", url, "--yes"));
  let peakBytes = 0;
  const sample = () => {
    // A process that is exiting has no resident size.
    peakBytes = Math.max(peakBytes, residentBytes(restore.child.pid!) || 0);
  };
  const sampler = setInterval(sample, 20);
  restore.child.once("exit", () => clearInterval(sampler));
  await restore;
  return { megabytes: peakBytes / 1e6, seconds: (performance.now() - startMs) / 1_000 };
}

const manyPartitions = rowOfPairs(
  {
    name: "backup-partitions",
    about: "the command that restores 250 MB in 5,000 partitions, against the same bytes in 8",
    measures: {
      memory: { unit: "MB resident, peak", goal: { kind: "ratio at most", ratio: 1.25 } },
      time: { unit: "s", goal: shown },
    },
    pairs: 1,
    longSeconds: 5,
  },
  async (context, at) => {
    const [many, few] = await interleaved(at, [
      () => restoreCell(context, context.partitions ?? (context.isQuick ? 100 : 5_000)),
      () => restoreCell(context, 8),
    ] as const);
    return {
      memory: { value: many.megabytes, floor: few.megabytes },
      time: { value: many.seconds, floor: few.seconds },
    };
  },
);

export const backupRows: readonly Row[] = [copy, produce, manyPartitions];
