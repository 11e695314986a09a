// Network namespaces on one bridge, with one-way packet drops. `inOwnNetwork` keeps all of it apart
// from the host's network.

import { execFileSync, spawnSync } from "node:child_process";
import process from "node:process";

const subnet = "10.77.0";
const bridge = "between";
const insideVariable = "VARVE_TEST_INSIDE";

/**
 * Re-executes this program in a private network namespace.
 * @returns its exit code, or undefined if already inside.
 */
export function inOwnNetwork(): number | undefined {
  if (process.env[insideVariable] === "1") return undefined;
  // A private mount namespace makes the named network namespaces disappear on exit.
  const args = [
    "--net",
    "--mount",
    "--propagation",
    "private",
    process.execPath,
    ...process.execArgv,
    ...process.argv.slice(1),
  ];
  const { status } = spawnSync("unshare", args, { stdio: "inherit", env: { ...process.env, [insideVariable]: "1" } });
  return status ?? 1;
}

export class Network {
  readonly #machines: readonly number[];

  /**
   * Requires root.
   * @param machines host numbers, from 1 to 250.
   */
  constructor(machines: readonly number[]) {
    this.#machines = machines;
    ip("link", "set", "lo", "up");
    ip("link", "add", bridge, "type", "bridge");
    ip("addr", "add", `${subnet}.254/24`, "dev", bridge);
    ip("link", "set", bridge, "up");
    for (const machine of machines) {
      const name = this.#nameOf(machine);
      ip("netns", "add", name);
      ip("link", "add", `to-${machine}`, "type", "veth", "peer", "name", "eth0", "netns", name);
      ip("link", "set", `to-${machine}`, "master", bridge, "up");
      ip("-n", name, "addr", "add", `${this.addressOf(machine)}/24`, "dev", "eth0");
      for (const device of ["eth0", "lo"]) ip("-n", name, "link", "set", device, "up");
    }
  }

  addressOf(machine: number): string {
    return `${subnet}.${machine}`;
  }

  /** The `ip` arguments that run a command on the machine. */
  programOn(machine: number): readonly string[] {
    return ["netns", "exec", this.#nameOf(machine)];
  }

  /** Silently drops all packets from `from` to `to`, without resetting connections. */
  drop(from: number, to: number): void {
    ip(...this.programOn(to), "iptables", "-A", "INPUT", "-s", this.addressOf(from), "-j", "DROP");
  }

  heal(): void {
    for (const machine of this.#machines) ip(...this.programOn(machine), "iptables", "-F", "INPUT");
  }

  close(): void {
    for (const machine of this.#machines) {
      // The kernel removes namespaces asynchronously, and the next network reuses this link name.
      ip("link", "del", `to-${machine}`);
      ip("netns", "del", this.#nameOf(machine));
    }
    ip("link", "del", bridge);
  }

  #nameOf(machine: number): string {
    return `varve-${process.pid}-${machine}`;
  }
}

function ip(...args: readonly string[]): void {
  execFileSync("ip", args, { stdio: ["ignore", "ignore", "inherit"] });
}
