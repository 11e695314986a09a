// Runs the machine's Mosquitto, nats-server or Redis on loopback, in a temporary directory, for tests and benchmarks.

import { spawn } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir, userInfo } from "node:os";
import { delimiter, join } from "node:path";
import { freePort } from "./free-port.ts";

interface PeerProgram {
  /** The lines of its config file. */
  config(port: number, directory: string): readonly string[];
  args(configFile: string): readonly string[];
  /** Logged once it accepts connections. */
  readonly ready: RegExp;
}

/** By the name of the program, which is also that of its Debian package. */
const programs = {
  mosquitto: {
    config: (port, directory) => [
      `listener ${port} 127.0.0.1`,
      "allow_anonymous true",
      `persistence_location ${directory}/`,
      // Started as root, it would change to a user who cannot write the directory.
      `user ${userInfo().username}`,
      ...["error", "warning", "information"].map((type) => `log_type ${type}`),
    ],
    args: (configFile) => ["-c", configFile],
    ready: /mosquitto version \S+ running/,
  },
  "nats-server": {
    config: (port) => [`listen: "127.0.0.1:${port}"`],
    args: (configFile) => ["-c", configFile],
    ready: /Server is ready/,
  },
  "redis-server": {
    config: (port, directory) => ["bind 127.0.0.1", `port ${port}`, `dir "${directory}"`, 'save ""'],
    args: (configFile) => [configFile],
    ready: /Ready to accept connections/,
  },
} as const satisfies Record<string, PeerProgram>;

export type PeerName = keyof typeof programs;

export interface Peer extends AsyncDisposable {
  /** `127.0.0.1:port`. */
  readonly address: string;
  readonly port: number;
  readonly pid: number;
  /** Kills it and deletes its directory. */
  stop(): Promise<void>;
}

const startMsMax = 30_000;
const logLengthMax = 16_384;

/** The path of any program, also of one in /usr/sbin. */
export function findProgram(name: string): string | undefined {
  return [...(process.env.PATH ?? "").split(delimiter), "/usr/sbin", "/usr/local/sbin"]
    .map((path) => join(path, name))
    .find(existsSync);
}

/** For `describe.skipIf`. Never true in CI, which must not skip. */
export function isMissing(name: string): boolean {
  return process.env.CI === undefined && findProgram(name) === undefined;
}

/**
 * @param moreConfig further lines of the config file, given the directory, which is also its working directory.
 * @throws if the program is missing or does not start.
 */
export async function startPeer(
  name: PeerName,
  moreConfig: (directory: string) => readonly string[] = () => [],
): Promise<Peer> {
  const path = findProgram(name);
  if (path === undefined) throw new Error(`this needs ${name}; on Debian, install the package ${name}`);
  const program: PeerProgram = programs[name];
  const port = await freePort();
  const directory = mkdtempSync(join(tmpdir(), `varve-${name}-`));
  const configFile = join(directory, "peer.conf");
  writeFileSync(configFile, [...program.config(port, directory), ...moreConfig(directory), ""].join("\n"));

  const child = spawn(path, program.args(configFile), { cwd: directory, stdio: ["ignore", "pipe", "pipe"] });
  const kill = () => void child.kill("SIGKILL");
  process.once("exit", kill);
  const closed = new Promise<void>((resolve) => child.once("close", () => resolve()));
  const stop = async () => {
    process.off("exit", kill);
    kill();
    await closed;
    rmSync(directory, { recursive: true, force: true });
  };

  let log = "";
  const deadline = setTimeout(kill, startMsMax);
  const isReady = await new Promise<boolean>((resolve) => {
    const append = (text: unknown) => {
      log = (log + String(text)).slice(-logLengthMax);
      if (program.ready.test(log)) resolve(true);
    };
    child.stdout.on("data", append);
    child.stderr.on("data", append);
    child.on("error", append);
    void closed.then(() => resolve(false));
  });
  clearTimeout(deadline);
  if (isReady) return { address: `127.0.0.1:${port}`, port, pid: child.pid!, stop, [Symbol.asyncDispose]: stop };
  await stop();
  throw new Error(`${name} did not start:\n${log}`);
}
