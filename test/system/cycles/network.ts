// Network namespaces on one bridge, with one-way packet drops. `inOwnNetwork` keeps all of it apart
// from the host's network.

import { execFileSync, spawnSync } from "node:child_process";
import process from "node:process";

const subnet = "10.77.0";
export const bridge = "between";
const insideVariable = "VARVE_TEST_INSIDE";

/** The address of this process, and so of all clients. */
export const clientAddress: string = `${subnet}.254`;

export function whyNoNamespaces(): string | undefined {
  return spawnSync("unshare", ["--net", "sh", "-c", "ip link && iptables --list"]).status === 0
    ? undefined
    : "it needs root, ip, iptables and unshare";
}

/**
 * Re-executes this program in private network and mount namespaces.
 * @returns its exit code, or undefined if already inside.
 */
export function inOwnNetwork(): number | undefined {
  if (process.env[insideVariable] === "1") {
    // The names of network namespaces are files. On a private mount they disappear with the last process.
    execFileSync("mount", ["--mkdir", "--types", "tmpfs", "tmpfs", "/run/netns"]);
    // A signal would otherwise skip the exit handlers, which delete the data directories.
    for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
    return undefined;
  }
  const program = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const args = ["--net", "--mount", "--propagation", "private", "setpriv", "--pdeathsig", "TERM", ...program];
  const { status } = spawnSync("unshare", args, { stdio: "inherit", env: { ...process.env, [insideVariable]: "1" } });
  return status ?? 1;
}

export class Network {
  readonly #machines: readonly number[];
  readonly #moved = new Set<number>();

  /**
   * Requires root.
   * @param machines host numbers, from 1 to 120.
   */
  constructor(machines: readonly number[]) {
    if (process.env[insideVariable] !== "1") throw new Error("call inOwnNetwork first, to protect the host's network");
    this.#machines = machines;
    ip("link", "set", "lo", "up");
    ip("link", "add", bridge, "type", "bridge");
    ip("addr", "add", `${clientAddress}/24`, "dev", bridge);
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
    return `${subnet}.${this.#moved.has(machine) ? machine + 120 : machine}`;
  }

  /** Gives the machine its second address. Packets to the first get no response. */
  move(machine: number): void {
    this.#moved.add(machine);
    ip("-n", this.#nameOf(machine), "addr", "flush", "dev", "eth0");
    ip("-n", this.#nameOf(machine), "addr", "add", `${this.addressOf(machine)}/24`, "dev", "eth0");
  }

  /** The `ip` arguments that run a command on the machine. The command is killed when this process ends. */
  programOn(machine: number): readonly string[] {
    return ["netns", "exec", this.#nameOf(machine), "setpriv", "--pdeathsig", "KILL"];
  }

  /** Silently drops all packets from `from` to `to`, without resetting connections. */
  drop(from: number, to: number): void {
    this.dropMatching(to, [`INPUT -s ${this.addressOf(from)}`]);
  }

  /** Silently drops the machine's packets that match a rule. A rule is a chain and a match, as for iptables. */
  dropMatching(machine: number, rules: readonly string[]): void {
    const input = ["*filter", ...rules.map((rule) => `-A ${rule} -j DROP`), "COMMIT", ""].join("\n");
    execFileSync("ip", [...this.programOn(machine), "iptables-restore", "--noflush"], { input });
  }

  /** Silently drops the machine's open connections with those addresses, as a NAT does. New connections work. */
  dropConnections(machine: number, addresses: readonly string[]): void {
    const table = String(execFileSync("ip", [...this.programOn(machine), "ss", "-4Htn", "state", "established"]));
    const rules = [...table.matchAll(/:(\d+) +([\d.]+):(\d+)/g)]
      .filter(([, , address]) => addresses.includes(address!))
      .flatMap(([, ownPort, address, port]) => [
        `INPUT -p tcp -s ${address} --sport ${port} --dport ${ownPort}`,
        `OUTPUT -p tcp -d ${address} --dport ${port} --sport ${ownPort}`,
      ]);
    if (rules.length === 0) throw new Error(`machine ${machine} has no connection with ${addresses.join(" or ")}`);
    this.dropMatching(machine, rules);
  }

  heal(): void {
    for (const machine of this.#machines) ip(...this.programOn(machine), "iptables", "-F");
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

export function ip(...args: readonly string[]): void {
  execFileSync("ip", args, { stdio: ["ignore", "ignore", "inherit"] });
}
