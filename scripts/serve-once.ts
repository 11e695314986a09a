// The first life of a server out of a new bundle: it stores one record and gives it back. That shows that the bundle works, and leaves the code
// that a start needs in Node's compile cache.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "../packages/client/src/index.ts";
import { compileCacheIn, environmentOf } from "./program.mjs";

/** No statement about speed: it ends a server that does not come up. */
const serverMsMax = 30_000;

/** What a server says when it serves: its address. Its output stays open, for a server whose reader is gone ends. */
function addressOf(server: ChildProcess): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = "";
    server.stdout!.on("data", (piece: Buffer) => {
      text += piece.toString();
      if (text.includes("\n")) resolve((JSON.parse(text) as { address: string }).address);
    });
    server.once("exit", (code, signal) => reject(new Error(`the bundled server ended with ${code ?? signal} before it served`)));
  });
}

/** One life of a server: what it runs is compiled, and its end writes that down. */
export async function serveOnce(root: string, bundle: string): Promise<void> {
  const dataFolder = mkdtempSync(join(tmpdir(), "varve-warm-"));
  // What a person has set is for the commands that they run: it says nothing about the bundle.
  const bare = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("VARVE_")));
  const environment = { ...bare, ...environmentOf(root), ...compileCacheIn(bundle) };
  const settings = ["--data-dir", dataFolder, "--listener", "127.0.0.1:0", "--http-listener", "127.0.0.1:0", "--log-level", "warn"];
  const server = spawn(process.execPath, [join(bundle, "varve.cjs"), "server", ...settings, "--format", "json"], {
    stdio: ["ignore", "pipe", "inherit"],
    env: environment,
    timeout: serverMsMax,
  });
  const exit = once(server, "exit") as Promise<[number | null]>;
  try {
    await sendOne(await addressOf(server));
  } finally {
    server.kill("SIGTERM");
    await exit;
    rmSync(dataFolder, { recursive: true, force: true });
  }
  if (server.exitCode !== 0) throw new Error(`the bundled server ended with ${server.exitCode ?? server.signalCode}`);
}

/** One record to a topic of its own, and back. */
async function sendOne(address: string): Promise<void> {
  const varve = await connect(address);
  await varve.admin.createTopic({ name: "warm", partitions: 1 });
  await varve.send("warm", { key: "k", value: "v" });
  for await (const _ of varve.consume("warm", { from: "earliest", until: "end" })) break;
  await varve.close();
}
