// A `varve server` process that can be killed and restarted with the same data and address.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freshProgramOf } from "../../../scripts/program.mjs";
import { sendSignal, shutdownChannel } from "./signals.ts";

const program = freshProgramOf(join(import.meta.dirname, "../../.."), "varve");
/** The script that `npm run varve` runs. */
export const varve: string = program.args[0]!;

/** Only guards against a hang. */
const startMsMax = 60_000;

/** Hides the developer's profiles. A test that saves profiles sets its own directory. */
const noConfigDirectory = join(tmpdir(), `varve-no-config-${process.pid}`);

/** The environment of `varve`, without server or client settings. */
export function bareEnvironment(): Record<string, string> {
  const entries = Object.entries(process.env).filter(
    ([name, text]) => text !== undefined && !name.startsWith("VARVE_"),
  );
  return {
    ...(Object.fromEntries(entries) as Record<string, string>),
    ...program.environment,
    XDG_CONFIG_HOME: noConfigDirectory,
  };
}

export class ServerProcess {
  readonly directory: string = mkdtempSync(join(tmpdir(), "varve-test-"));
  /** `host:port`; the same after a restart. */
  address = "127.0.0.1:0";
  /** `ulimit -n` for the next start. */
  descriptorLimit: number | undefined;
  /** `http.listener` for the next start; empty for none. */
  httpAddress = "";
  /** `kafka.listener`, with the bound port after a start; undefined for none. */
  kafkaAddress: string | undefined;
  /** Further flags for the next start. */
  flags: readonly string[] = [];
  #child: ChildProcess | undefined;

  /** Resolves when clients are served. @throws with the server's output if it exits first. */
  async start(): Promise<void> {
    const args = [
      varve,
      "server",
      "--data-dir",
      this.directory,
      "--listener",
      this.address,
      "--http-listener",
      this.httpAddress,
      ...(this.kafkaAddress === undefined ? [] : ["--kafka-listener", this.kafkaAddress]),
      ...this.flags,
      "--log-level",
      "warn",
    ];
    const wrapper =
      this.descriptorLimit === undefined ? [] : ["sh", "-c", `ulimit -n ${this.descriptorLimit} && exec "$@"`, "sh"];
    const [command, ...rest] = [...wrapper, process.execPath, ...args, "--format", "json"];
    const child = spawn(command!, rest, {
      stdio: ["ignore", "pipe", "pipe", ...shutdownChannel],
      env: bareEnvironment(),
    });
    this.#child = child;
    let stderrText = "";
    child.stderr!.on("data", (piece: Buffer) => {
      stderrText += piece.toString();
    });
    const line = await new Promise<string>((resolve, reject) => {
      let text = "";
      const late = setTimeout(() => reject(new Error(`no server after ${startMsMax} ms: ${stderrText}`)), startMsMax);
      child.stdout!.on("data", (piece: Buffer) => {
        text += piece.toString();
        if (!text.includes("\n")) return;
        clearTimeout(late);
        resolve(text);
      });
      child.once("exit", (code, signal) => {
        clearTimeout(late);
        reject(new Error(`the server ended with ${code ?? signal}: ${stderrText}`));
      });
    });
    const bound = JSON.parse(line) as { address: string; kafkaAddress?: string };
    this.address = bound.address;
    this.kafkaAddress = bound.kafkaAddress;
  }

  /** Kills the process with SIGKILL and resolves when it has exited. */
  async kill(): Promise<void> {
    await this.#end("SIGKILL");
  }

  /** Shuts down, and removes the data. @returns the exit code. */
  async stop(): Promise<number | null> {
    const code = await this.#end("SIGTERM");
    rmSync(this.directory, { recursive: true, force: true });
    return code;
  }

  async #end(signal: NodeJS.Signals): Promise<number | null> {
    const child = this.#child;
    this.#child = undefined;
    if (child === undefined || child.exitCode !== null) return child?.exitCode ?? null;
    sendSignal(child, signal);
    await once(child, "exit");
    return child.exitCode;
  }
}

export async function startServer(): Promise<ServerProcess> {
  const server = new ServerProcess();
  await server.start();
  return server;
}
