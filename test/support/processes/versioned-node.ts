// A server process that can be restarted on the same data with another version of `varve`.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:net";
import { bareEnvironment } from "./server-process.ts";

/** Server flags, without the leading dashes. */
export type Flags = Readonly<Record<string, string | number>>;

const small: Flags = { "journal-files": 2, "journal-file-bytes": 65_536, "disk-free-bytes": 0, "http-listener": "" };

export class VersionedNode {
  readonly #flags: Flags;
  /** Exit code and log of the latest process; undefined while it runs. */
  exit: string | undefined;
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
    let log = "";
    child.stderr.on("data", (piece) => (log += piece));
    return new Promise((resolve, reject) => {
      child.stdout.once("data", (line) => resolve((JSON.parse(String(line)) as { address: string }).address));
      child.once("close", (code) => {
        this.exit = `exit code ${code}: ${log}`;
        reject(new Error(this.exit));
      });
    });
  }

  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    this.#child?.kill(signal);
    await this.#closed;
  }
}

/** Free loopback addresses below the ephemeral range, where no outgoing connection takes them during a restart. */
export async function freeAddresses(count: number): Promise<readonly string[]> {
  const addresses: string[] = [];
  for (let port = 20_000 + (process.pid % 500) * 20; addresses.length < count; port += 1) {
    const server = createServer().listen(port, "127.0.0.1");
    try {
      await once(server, "listening");
      addresses.push(`127.0.0.1:${port}`);
      await once(server.close(), "close");
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
    }
  }
  return addresses;
}
