// Machines whose network, DNS, disks and clocks can half work. They can run any server.

import { execFileSync, spawn } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { brokers } from "../../cycles/layout.ts";
import { bridge, ip, Network } from "../../cycles/network.ts";
import { ScratchDirectory } from "../../cycles/scratch-directory.ts";
import { NameServer } from "./name-server.ts";

/** What is wrong with a machine's disk and clock. */
export interface Condition {
  readonly syncDelayMs?: number;
  readonly syncsHang?: boolean;
  readonly readsHang?: boolean;
  readonly clockOffsetSeconds?: number;
}

export class Machines implements Disposable {
  readonly #owned = new DisposableStack();
  readonly directory: string = this.#owned.use(new ScratchDirectory()).path;
  readonly network: Network;
  readonly names: NameServer;
  readonly #ids: readonly number[];
  readonly #library = this.#compile("preload", "-shared", "-fPIC", "-ldl");

  constructor(ids: readonly number[] = brokers) {
    this.#ids = ids;
    this.network = this.#owned.adopt(new Network(ids), (network) => network.close());
    this.names = this.#owned.use(new NameServer(this.network, this.directory));
    for (const machine of ids) this.set(machine, {});
  }

  /** The environment variables, as `NAME=value`, that put a process under the machine's condition. */
  variablesOf(machine: number): readonly string[] {
    return [`LD_PRELOAD=${this.#library}`, `MACHINE_CONDITION=${this.#conditionFile(machine)}`];
  }

  /** Replaces the machine's condition, at once. */
  set(machine: number, { syncDelayMs = 0, syncsHang, readsHang, clockOffsetSeconds = 0 }: Condition): void {
    const fields = Int32Array.of(syncDelayMs, syncsHang ? 1 : 0, readsHang ? 1 : 0, clockOffsetSeconds);
    const file = this.#conditionFile(machine);
    // Truncating the file would crash the processes that have mapped it.
    writeFileSync(file, fields, { flag: existsSync(file) ? "r+" : "w" });
  }

  /**
   * Sets the round trip between any two of `machines`. Between one of them and a client or another machine, it is
   * half as long. Call it once; `heal` leaves it.
   */
  delayLinks(roundTripMs: number, machines: readonly number[] = brokers): void {
    const program = this.#compile("delay-line");
    for (const machine of machines) {
      const [side, near, far] = [`side-${machine}`, `near-${machine}`, `far-${machine}`];
      ip("link", "add", side, "up", "type", "bridge");
      for (const tap of [near, far]) ip("tuntap", "add", tap, "mode", "tap");
      ip("link", "set", far, "master", bridge, "up");
      for (const device of [near, `to-${machine}`]) ip("link", "set", device, "master", side, "up");
      const args = ["--pdeathsig", "KILL", "nice", "-n", "-10", program, near, far, String(roundTripMs / 4)];
      const line = spawn("setpriv", args, { stdio: "inherit" });
      this.#owned.defer(() => {
        line.kill();
        for (const device of [side, near, far]) ip("link", "del", device);
      });
    }
  }

  /** Ends the delay of a machine's link. */
  undelayLink(machine: number): void {
    ip("link", "set", `to-${machine}`, "master", bridge);
  }

  heal(): void {
    this.network.heal();
    this.names.isSilent = false;
    for (const machine of this.#ids) this.set(machine, {});
  }

  [Symbol.dispose](): void {
    this.#owned.dispose();
  }

  #conditionFile(machine: number): string {
    return join(this.directory, `condition-${machine}`);
  }

  #compile(name: string, ...flags: readonly string[]): string {
    const output = join(this.directory, name);
    execFileSync("cc", ["-O1", "-o", output, join(import.meta.dirname, `${name}.c`), ...flags]);
    return output;
  }
}
