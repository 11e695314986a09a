// A server process that can be restarted on the same data with another version of `varve`.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { freePort } from "@varve/local-cluster";
import { bareEnvironment } from "./server-process.ts";

/** Server flags, without the leading dashes. */
export type Flags = Readonly<Record<string, string | number>>;

const small: Flags = { "journal-files": 2, "journal-file-bytes": 65_536, "disk-free-bytes": 0, "http-listener": "" };

export class VersionedNode {
  readonly #flags: Flags;
  /** Exit code and log of the latest process; undefined while it runs. */
  exit: string | undefined;
  /** What the latest process has logged so far. */
  log = "";
  #child: ChildProcess | undefined;
  #closed: Promise<unknown> | undefined;

  constructor(flags: Flags) {
    this.#flags = { ...small, ...flags };
  }

  /** Resolves with the client address. @throws with the exit code and the log when the process exits instead. */
  start(cli: string, extra: Flags = {}): Promise<string> {
    const flags = Object.entries({ ...this.#flags, ...extra }).map(([name, value]) => `--${name}=${value}`);
    const child = spawn(process.execPath, [cli, "server", "--format=json", ...flags], { env: bareEnvironment() });
    this.#child = child;
    this.#closed = once(child, "close");
    this.exit = undefined;
    this.log = "";
    child.stderr.on("data", (piece) => (this.log += piece));
    return new Promise((resolve, reject) => {
      child.stdout.once("data", (line) => resolve((JSON.parse(String(line)) as { address: string }).address));
      child.once("close", (code) => {
        this.exit = `exit code ${code}: ${this.log}`;
        reject(new Error(this.exit));
      });
    });
  }

  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    this.#child?.kill(signal);
    await this.#closed;
  }
}

/** Free loopback addresses, which no other test and no outgoing connection takes during a restart. */
export async function freeAddresses(count: number): Promise<readonly string[]> {
  const addresses: string[] = [];
  while (addresses.length < count) addresses.push(`127.0.0.1:${await freePort(0, new Set())}`);
  return addresses;
}
