// A replay at full speed, whose checkpoints omit its records, is killed repeatedly and still writes each record once.
// VARVE_TEST_MEGABYTES sets the size of the source. The broker's disk needs twice as much.

import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { connect, type Varve } from "@varve/client";
import { expect, test } from "vitest";
import { bareEnvironment, varve as program } from "../../support/processes/server-process.ts";
import { stage } from "../../support/processes/stage.ts";

const { directory, server, run } = stage();
const megabytes = Number(process.env.VARVE_TEST_MEGABYTES ?? 150);
const kills = Number(process.env.VARVE_TEST_KILLS ?? 3);
const [partitions, valueBytes] = [6, 1_000];
const recordsPerPartition = Math.ceil((megabytes * 1e6) / valueBytes / partitions);
const records = recordsPerPartition * partitions;
const noise = randomBytes(65_536 + valueBytes);
const contentOf = (number: number) => noise.subarray(number % 65_536, (number % 65_536) + valueBytes);
const args = ["replay", "run", "orders", "--to-topic", "copy", "--state-dir", directory, "--yes", "--format", "json"];

/** Starts the replay, and kills it once the target has `count` records. @returns whether its checkpoint omits records. */
async function killAt(varve: Varve, count: number): Promise<boolean> {
  const argv = [program, ...args, "--quiet", "--bootstrap", server.address];
  const child = spawn(process.execPath, argv, { env: bareEnvironment(), stdio: ["ignore", "ignore", "inherit"] });
  const closed = once(child, "close");
  const stored = async () =>
    (await varve.admin.listOffsets("copy", "latest")).reduce((sum, end) => sum + end.offset!, 0);
  try {
    while (child.exitCode === null && (await stored()) < count) await setTimeout(20);
  } finally {
    child.kill("SIGKILL");
  }
  const [exitCode] = await closed;
  // On a busy machine, the replay may finish first.
  expect([null, 0]).toContain(exitCode);
  const [path] = globSync(join(directory, "*", "checkpoint"));
  return "reducedFrom" in JSON.parse(readFileSync(path!, "latin1").split("\n", 2)[1]!);
}

test(`a replay of ${megabytes} MB writes each record once through ${kills} kills`, {
  timeout: 120_000 + 300 * megabytes,
}, async () => {
  await using varve = await connect(server.address);
  for (const name of ["orders", "copy"]) await varve.admin.createTopic({ name, partitions });
  const producer = varve.producer();
  for (let at = 0; at < records; at += 1)
    if (!producer.post("orders", { key: String(at), value: contentOf(at), partition: at % partitions }))
      await producer.ready();
  await producer.close();

  const omissions: boolean[] = [];
  for (let kill = 1; kill <= kills; kill += 1) omissions.push(await killAt(varve, (records * kill) / (kills + 2)));
  expect(omissions).toContain(true);
  expect(JSON.parse((await run(args)).out)).toMatchObject({ written: records });

  const counts = new Array(partitions).fill(0);
  for await (const batch of varve.consume("copy", { from: "earliest", until: "end" }).batches()) {
    for (const record of batch) {
      const number = counts[record.partition]++ * partitions + record.partition;
      if (record.keyText() !== String(number) || !contentOf(number).equals(record.value!))
        expect.unreachable(`copy-${record.partition} has record ${record.keyText()} in place of ${number}`);
    }
  }
  expect(counts).toEqual(new Array(partitions).fill(recordsPerPartition));
});
