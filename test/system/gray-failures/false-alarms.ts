// Runs three real nodes under conditions that are hard but no node's fault, and fails if a node is demoted.
// Needs what main.ts needs.

import { randomBytes } from "node:crypto";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import type { Varve } from "@varve/client";
import { formatTally, nothing } from "../../runner/tally.ts";
import { countOf, parseFlags, usageError } from "../../support/flags.ts";
import { brokers } from "../cycles/layout.ts";
import { whyNoLibrdkafka } from "../cycles/librdkafka.ts";
import { inOwnNetwork, whyNoNamespaces } from "../cycles/network.ts";
import { topic } from "./load/steady-load.ts";
import { Machines } from "./machines/machines.ts";
import { until } from "./trial.ts";
import { startVarve, type VarveSubject } from "./varve-subject.ts";

interface Strain {
  /** Changes the machines under the running cluster. */
  readonly apply?: (machines: Machines) => void;
  readonly roundTripMs?: number;
  /** How many partitions are written to at full speed. */
  readonly floodedPartitions?: number;
  /** Runs beside the load until `isOver`. */
  readonly run?: (subject: VarveSubject, isOver: () => boolean) => Promise<void>;
  /** How many demotions the cluster may need to learn that they do not help. Default: 0. */
  readonly demotionsMax?: number;
}

const strains: Readonly<Record<string, Strain>> = {
  "full-speed": { floodedPartitions: 6 },
  "hot-partition": { floodedPartitions: 1 },
  "throttled-leader": { run: throttleLeader, demotionsMax: 1 },
  "slow-disks": {
    apply(machines) {
      for (const nodeId of brokers) machines.set(nodeId, { syncDelayMs: 200 });
    },
  },
  "lossy-links": {
    roundTripMs: 40,
    apply({ network }) {
      for (const nodeId of brokers)
        network.dropMatching(nodeId, ["INPUT -i eth0 -m statistic --mode random --probability 0.01"]);
    },
  },
};

const usage = `node test/system/gray-failures/false-alarms.ts [${Object.keys(strains).join(" | ")}]… [--minutes N] [--logs]`;
const { values: flags, positionals } = parseFlags(usage, {
  allowPositionals: true,
  options: { minutes: { type: "string", default: "20" }, logs: { type: "boolean", default: false } },
});
const durationMs = countOf("minutes", flags.minutes) * 60_000;
const mebibyte = 2 ** 20;

/** Writes at full speed until `isOver`. Retention bounds the disk space. @returns the bytes written. */
async function flood(varve: Varve, partitions: number, isOver: () => boolean): Promise<number> {
  const config = { "retention.bytes": 32 * mebibyte, "segment.bytes": 32 * mebibyte };
  await varve.admin.createTopic({ name: "flood", partitions, replicationFactor: brokers.length, config });
  const value = randomBytes(16_384);
  let bytes = 0;
  const write = async (_: unknown, at: number) => {
    for (; !isOver(); bytes += value.length) await varve.send("flood", { partition: at % partitions, value });
  };
  await Promise.all(Array.from({ length: 600 }, write));
  return bytes;
}

/** Acts like equal CPU quotas that only the leader of one partition exceeds: it runs for 25 ms in every 100 ms. */
async function throttleLeader({ observer, processes }: VarveSubject, isOver: () => boolean): Promise<void> {
  while (!isOver()) {
    const { leader } = (await observer.admin.describeTopic(topic)).partitions[0]!;
    for (let count = 0; count < 20; count += 1) {
      if (leader !== undefined) processes.pause(leader);
      await sleep(75);
      if (leader !== undefined) processes.resume(leader);
      await sleep(25);
    }
  }
}

/** @returns the violations. */
async function check(name: string, strain: Strain): Promise<readonly string[]> {
  const { apply, roundTripMs, floodedPartitions, run, demotionsMax = 0 } = strain;
  const demotions: string[] = [];
  const log = (source: string, text: string) => {
    if (flags.logs) print(`${source}: ${text}`);
    if (text.includes("broker demoted")) demotions.push(`${source}: ${text}`);
  };
  using machines = new Machines();
  if (roundTripMs !== undefined) machines.delayLinks(roundTripMs);
  await using subject = await startVarve(machines, {}, { log });
  const { load, observer } = subject;
  apply?.(machines);
  const fromMs = performance.now();
  const isOver = () => demotions.length > demotionsMax || performance.now() > fromMs + durationMs;
  const [bytes] = await Promise.all([
    floodedPartitions && flood(observer, floodedPartitions, isOver),
    run?.(subject, isOver),
    until(isOver, durationMs),
  ]);
  const toMs = performance.now();
  const { medianMs, longestMs } = load.flows[0]!.waitsIn({ fromMs, toMs });
  const rate = bytes === undefined ? "" : ` at ${Math.round(bytes / (toMs - fromMs) / 1_000)} MB/s`;
  print(
    `${name}: ${Math.round((toMs - fromMs) / 1_000)} s${rate}, median ack ${Math.round(medianMs)} ms, longest ${Math.round(longestMs)} ms`,
  );
  await until(() => load.stalls(toMs).length === 0, 60_000);
  return [
    ...demotions.slice(demotionsMax),
    ...subject.crashes,
    ...load.stalls(toMs),
    ...load.flows.flatMap(({ errors }) => errors.slice(0, 1)),
  ];
}

async function main(): Promise<number> {
  const tally = { ...nothing };
  for (const name of positionals.length > 0 ? positionals : Object.keys(strains)) {
    const violations = await check(name, strains[name]!);
    for (const what of violations) print(`FAILED: ${what}`);
    tally[violations.length === 0 ? "passed" : "failed"] += 1;
  }
  print(formatTally(tally));
  return tally.failed === 0 ? 0 : 1;
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

const isValid = durationMs > 0 && positionals.every((name) => Object.hasOwn(strains, name));
const obstacle = isValid ? (whyNoNamespaces() ?? whyNoLibrdkafka()) : `usage: ${usage}`;
if (obstacle !== undefined) usageError(obstacle);
process.exit(inOwnNetwork() ?? (await main()));
