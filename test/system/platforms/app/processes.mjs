// Starts the installed command on the runtime that runs this file.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { resolve } from "node:path";
import { createInterface } from "node:readline";
import { connect } from "@varve/client";

const command = resolve("node_modules/varve/dist/varve.cjs");
const runtimeArgs = process.versions.deno === undefined ? [] : ["run", "--allow-all"];
const serverFlags = [
  ["--format", "json"],
  ["--listener", "127.0.0.1:0"],
  ["--http-listener", "127.0.0.1:0"],
  ["--log-retention-check-interval-ms", "200"],
  ["--log-cleaner-backoff-ms", "200"],
].flat();

const running = new Set();
process.on("exit", () => {
  for (const { child, stderr } of running) {
    child.kill("SIGKILL");
    console.error(`the log of a process that was still running:\n${stderr.slice(-4_000)}`);
  }
});
process.on("SIGTERM", () => process.exit(1));

/** Starts a script. `exited` resolves with its exit code and output. */
export function start(script, args) {
  const child = spawn(process.execPath, [...runtimeArgs, script, ...args]);
  const started = { child, stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"]) {
    child[name].on("data", (chunk) => {
      started[name] += chunk;
    });
  }
  running.add(started);
  started.exited = once(child, "close").then(([code, signal]) => {
    running.delete(started);
    return { code: code ?? signal, stdout: started.stdout, stderr: started.stderr };
  });
  return started;
}

/** Runs a command to its end. @returns its exit code and output. */
export function tryCommand(...args) {
  return start(command, args).exited;
}

/** Runs a command that must succeed. @returns its standard output. */
export async function runCommand(...args) {
  const { code, stdout, stderr } = await tryCommand(...args);
  if (code !== 0) throw new Error(`varve ${args.join(" ")} ended with ${code}\n${stdout}${stderr}`);
  return stdout;
}

/** Resolves once `varve server` is serving. `unexpectedExit` rejects when the server exits. */
export async function startServer(directory, { flags = [], script = command } = {}) {
  const server = start(script, ["server", "--data-dir", directory, ...serverFlags, ...flags]);
  const unexpectedExit = server.exited.then(({ code, stderr }) => {
    throw new Error(`the server ended with ${code}\n${stderr.slice(-4_000)}`);
  });
  const [line] = await Promise.race([once(createInterface({ input: server.child.stdout }), "line"), unexpectedExit]);
  return Object.assign(server, JSON.parse(line), { unexpectedExit });
}

/** Runs `use` with a client of a new server, and then sends the server `signal`. @returns its exit code and output. */
export async function withServer(directory, { flags, script, client, signal = "SIGKILL" }, use) {
  const server = await startServer(directory, { flags, script });
  await Promise.race([withClient(server.address, client, (varve) => use(varve, server)), server.unexpectedExit]);
  // After `child.kill`, Deno reports the signal in place of the exit code.
  process.kill(server.child.pid, signal);
  return server.exited;
}

export async function withClient(bootstrap, options, use) {
  const varve = await connect(bootstrap, options);
  await use(varve);
  await varve.close();
}
