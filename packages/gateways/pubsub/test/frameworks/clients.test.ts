// Google's Python and Go clients against three Varve nodes. Needs VARVE_TEST_PEERS=1, Python and Go. The first
// run installs the clients.

import { cpSync, existsSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { Subprocess } from "../../../../../test/peers/subprocess.ts";
import { startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";

const sources = join(import.meta.dirname, "clients");
const cache = join(import.meta.dirname, "../../../../../node_modules/.cache/pubsub-clients");
const patience = { timeout: 900_000 };
const cluster = await startProtocolCluster({ enable: ["pubsub"] });
afterAll(() => cluster.stop());

async function run(command: string, args: readonly string[]): Promise<string> {
  const PUBSUB_EMULATOR_HOST = cluster.protocolAddresses.pubsub[1];
  const noLookUps = { METADATA_SERVER_DETECTION: "none", NO_GCE_CHECK: "true", GCE_METADATA_HOST: "127.0.0.1:1" };
  await using child = new Subprocess(command, args, { ...process.env, ...noLookUps, PUBSUB_EMULATOR_HOST });
  return await child.output();
}

test("Python", patience, async () => {
  const python = join(cache, "python/bin/python");
  if (!existsSync(python)) await run("python3", ["-m", "venv", join(cache, "python")]);
  await run(python, ["-m", "pip", "install", "--quiet", "-r", join(sources, "requirements.txt")]);
  expect(JSON.parse(await run(python, [join(sources, "client.py")]))).toEqual({
    inOrder: true,
    filtered: "7",
    staleAck: "PERMANENT_FAILURE_INVALID_ACK_ID",
    ack: "SUCCESS",
    subscriptions: 2,
  });
});

test("Go", patience, async () => {
  const directory = join(cache, "go");
  cpSync(sources, directory, { recursive: true });
  const observed = await run("go", ["run", "-C", directory, "-mod=mod", "."]);
  expect(JSON.parse(observed)).toEqual({ inOrder: 200, confirmed: 200 });
});
