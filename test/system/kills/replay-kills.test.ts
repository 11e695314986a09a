// A replay process is killed 20 times in mid-run, and the target still ends up equal to the source.

import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { connect } from "@varve/client";
import { verifyReplay } from "@varve/replay";
import { beforeAll, expect, test } from "vitest";
import { bareEnvironment, varve as program } from "../../support/processes/server-process.ts";
import { stage } from "../../support/processes/stage.ts";

const { directory, server, run } = stage();
const records = 200_000;
const kills = 20;
const range = ["orders", "--from", "-2h", "--state-dir", join(directory, "state")];
let expected: string;

/** Digests JSON lines in partition order, with offsets and without the topic name. */
function digest(text: string): string {
  const lines = text
    .trimEnd()
    .split("\n")
    .map((line) => ({ ...JSON.parse(line), topic: undefined }));
  expect(lines.length).toBe(records);
  return createHash("sha256")
    .update(JSON.stringify(lines.sort((one, other) => one.partition - other.partition)))
    .digest("hex");
}

const consume = async (topic: string) => (await run(["consume", topic, "--format", "json"])).out;

beforeAll(async () => {
  await using varve = await connect(server.address);
  await varve.admin.createTopic({ name: "orders", partitions: 6 });
  const producer = varve.producer();
  for (let at = 0; at < records; at += 1) {
    const record = {
      key: `c${at % 997}`,
      value: at % 50 === 0 ? null : `order ${at}`,
      headers: { number: String(at) },
    };
    if (!producer.post("orders", record)) await producer.ready();
  }
  await producer.flush();
  expected = digest(await consume("orders"));
});

async function replayWithKills(target: readonly string[]): Promise<void> {
  const args = ["replay", "run", ...range, ...target, "--yes", "--format", "json", "--bootstrap", server.address];
  let written = 0;
  for (let kill = 0; kill < kills; kill += 1) {
    // The rate keeps the replay busy with small steps and makes it outlast all kills.
    const child = spawn(process.execPath, [program, ...args, "--rate", "20k"], { env: bareEnvironment() });
    const closed = once(child, "close");
    const [report] = await Promise.race([once(child.stderr, "data"), closed]);
    await setTimeout(7 * kill);
    child.kill("SIGKILL");
    expect(await closed, String(report)).toEqual([null, "SIGKILL"]);
    const { progress } = JSON.parse(String(report));
    expect(progress.written).toBeGreaterThan(written);
    written = progress.written;
  }
  expect(JSON.parse((await run(args)).out)).toMatchObject({
    written: records,
    plan: { status: "unfinished", guarantee: "exactly once" },
  });
}

test("a topic equals the source after 20 kills", async () => {
  await replayWithKills(["--to-topic", "copy"]);
  expect(digest(await consume("copy"))).toBe(expected);
  // The library finds the checkpoint of the command.
  await using varve = await connect(server.address);
  const spec = {
    topic: "orders",
    from: { agoMs: 7_200_000 },
    to: { topic: "copy" },
    stateDirectory: join(directory, "state"),
  };
  expect(await verifyReplay(varve, spec)).toMatchObject({ equal: true, targetRecords: records });
});

test("a file equals the source after 20 kills", async () => {
  const file = join(directory, "orders.jsonl");
  await replayWithKills(["--to-file", file]);
  expect(digest(readFileSync(file, "utf8"))).toBe(expected);
});
