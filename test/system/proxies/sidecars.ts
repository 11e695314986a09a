// Runs the proxy configurations of `deploy/` in front of one node, on loopback.

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { splitAddress } from "@varve/runtime";
import { onTestFinished, vi } from "vitest";

export interface SidecarOptions {
  /** The directory for the proxy's files. */
  readonly directory: string;
  /** The `host:port` that the proxy listens on. */
  readonly address: string;
  readonly nodeAddress: string;
}

export interface Sidecar {
  /** Resolves once the connections from before the reload have closed. */
  reload(): Promise<void>;
}

export interface ProxyProgram {
  readonly name: string;
  readonly isInstalled: boolean;
  /** Starts the proxy, and stops it at the end of the test. */
  start(options: SidecarOptions): Promise<Sidecar>;
}

const env = { ...process.env, PATH: `${process.env.PATH}:/usr/sbin` };

const haproxy: ProxyProgram = {
  name: "HAProxy",
  isInstalled: spawnSync("haproxy", ["-v"], { env }).status === 0,
  async start(options) {
    const args = ["-db", "-f", writeConfig("haproxy.cfg", options)];
    let child = await run("haproxy", args, options.address);
    return {
      async reload() {
        const exited = once(child, "exit");
        child = await run("haproxy", [...args, "-sf", String(child.pid)], options.address);
        await exited;
      },
    };
  },
};

const envoy: ProxyProgram = {
  name: "Envoy",
  isInstalled: spawnSync("envoy", ["--version"], { env }).status === 0,
  async start(options) {
    // The base id tells the processes of one hot restart from other sidecars, and names their shared memory.
    const baseId = splitAddress(options.address).port;
    onTestFinished(() => rmSync(`/dev/shm/envoy_shared_memory_${baseId}0`, { force: true }));
    const flags = `--base-id ${baseId} --concurrency 1 --log-level error --drain-time-s 2 --parent-shutdown-time-s 4`;
    const args = ["-c", writeConfig("envoy.yaml", options), ...flags.split(" "), "--restart-epoch"];
    let epoch = 0;
    let child = await run("envoy", [...args, "0"], options.address);
    return {
      async reload() {
        const exited = once(child, "exit");
        child = await run("envoy", [...args, String(++epoch)], options.address);
        await exited;
      },
    };
  },
};

export const proxies: readonly ProxyProgram[] = [haproxy, envoy];

/** Copies a file of `deploy/` with this test's ports. @returns the copy's path. */
function writeConfig(name: string, { directory, address, nodeAddress }: SidecarOptions): string {
  const text = readFileSync(join(import.meta.dirname, "../../../deploy", name), "utf8");
  const portOf = (usual: string) => String(splitAddress(usual === "7070" ? address : nodeAddress).port);
  const path = join(directory, `${splitAddress(address).port}-${name}`);
  writeFileSync(path, text.replace(/\b7[01]70\b/g, portOf));
  return path;
}

/** Resolves once `address` accepts connections. */
async function run(command: string, args: readonly string[], address: string): Promise<ChildProcess> {
  const child = spawn(command, args, { env });
  onTestFinished(() => void child.kill("SIGKILL"));
  let log = "";
  child.stderr.on("data", (text) => (log += text));
  const probe = async () => {
    if (child.exitCode !== null) throw new Error(`${command} has exited: ${log}`);
    const socket = connect(splitAddress(address));
    await once(socket, "connect");
    socket.destroy();
  };
  await vi.waitFor(probe, { timeout: 30_000 });
  return child;
}
