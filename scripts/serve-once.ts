// Smoke-tests a new bundle with one produce and one fetch, which also fills Node's compile cache.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "../packages/client/src/index.ts";
import { requestShutdown } from "../packages/tools/local-cluster/src/index.ts";
import { compileCacheIn, environmentOf } from "./program.mjs";

/** Only catches a server that hangs. An image for another architecture is built under a slow emulator. */
const serverMsMax = 300_000;

/** Reads the address from the first output line. Stdout stays open, or the server would exit. */
function addressOf(server: ChildProcess): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = "";
    server.stdout!.on("data", (piece: Buffer) => {
      text += piece.toString();
      if (text.includes("\n")) resolve((JSON.parse(text) as { address: string }).address);
    });
    server.once("exit", (code, signal) =>
      reject(new Error(`the bundled server ended with ${code ?? signal} before it served`)),
    );
  });
}

/** Starts, uses and stops a server. Node writes the compile cache when it exits. */
export async function serveOnce(root: string, bundle: string): Promise<void> {
  const dataDirectory = mkdtempSync(join(tmpdir(), "varve-warm-"));
  // The user's VARVE_* settings must not affect the smoke test.
  const bare = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("VARVE_")));
  const environment = { ...bare, ...environmentOf(root), ...compileCacheIn(bundle) };
  const settings = [
    "--data-dir",
    dataDirectory,
    "--listener",
    "127.0.0.1:0",
    "--http-listener",
    "127.0.0.1:0",
    "--log-level",
    "warn",
  ];
  const server = spawn(process.execPath, [join(bundle, "varve.cjs"), "server", ...settings, "--format", "json"], {
    stdio: ["ignore", "pipe", "inherit", "ipc"],
    env: environment,
    timeout: serverMsMax,
  });
  const exit = once(server, "exit") as Promise<[number | null]>;
  try {
    await roundTrip(await addressOf(server));
  } finally {
    requestShutdown(server);
    await exit;
    rmSync(dataDirectory, { recursive: true, force: true, maxRetries: 10 });
  }
  if (server.exitCode !== 0) throw new Error(`the bundled server ended with ${server.exitCode ?? server.signalCode}`);
}

async function roundTrip(address: string): Promise<void> {
  const varve = await connect(address, { requestTimeoutMs: serverMsMax });
  await varve.admin.createTopic({ name: "warm", partitions: 1 });
  await varve.send("warm", { key: "k", value: "v" });
  for await (const _ of varve.consume("warm", { from: "earliest", until: "end" })) break;
  await varve.close();
}
