// A real node with short expiries and enforced logins, whose usage can be read.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { superUser } from "../../../sim/security/plan.ts";
import { bareEnvironment, varve } from "../../../support/processes/server-process.ts";
import type { NodeSettings } from "../../workload-settings.ts";
import type { Usage } from "./usage.ts";

const ticksPerSecond = 100;
const churnSettings: NodeSettings = {
  "access.control": "enforce",
  "super.users": `User:${superUser.username}`,
  "log.level": "error",
  "disk.free.bytes": "0",
  // What clients abandon expires within a round or two.
  "producer.id.expiration.ms": "30000",
  "transactional.id.expiration.ms": "60000",
  "offsets.retention.minutes": "2",
  "offsets.retention.check.interval.ms": "10000",
  "mqtt.session.expiry.max.ms": "60000",
  "log.retention.check.interval.ms": "10000",
  // Caches and internal topics reach their full size early.
  "tail.bytes": "1048576",
  "log.cleaner.dedupe.buffer.size": "1048576",
  "offsets.topic.num.partitions": "3",
  "offsets.topic.segment.bytes": "65536",
  "transaction.state.log.num.partitions": "3",
  "transaction.state.log.segment.bytes": "65536",
  "share.coordinator.state.topic.num.partitions": "3",
  "share.coordinator.state.topic.segment.bytes": "65536",
  "catalog.topic.segment.bytes": "65536",
  // A busy machine must not move leaders, and with them state, between the measured nodes.
  "broker.silence.timeout.ms": "0",
  "broker.session.timeout.ms": "120000",
  "replica.lag.time.max.ms": "120000",
  "controller.quorum.election.timeout.ms": "10000",
};

export class ProbedNode implements AsyncDisposable {
  readonly name: string;
  /** Resolves once the node serves clients. */
  readonly started: Promise<unknown>;
  readonly #directory: string;
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;

  /** @param parent the directory in which the node gets its own. */
  constructor(parent: string, settings: NodeSettings) {
    this.name = `node-${settings["node.id"]}`;
    const cwd = join(parent, this.name);
    this.#directory = cwd;
    mkdirSync(cwd);
    writeFileSync(join(cwd, "password"), superUser.password, { mode: 0o600 });
    const all = { ...settings, ...churnSettings, "data.dir": "data", "super.user.password.file": "password" };
    const flags = Object.entries(all).map(([key, value]) => `--${key.replaceAll(".", "-")}=${value}`);
    const probe = `--import=${import.meta.resolve("./probe.ts")}`;
    this.#child = spawn(process.execPath, [probe, varve, "server", "--format=json", ...flags], {
      cwd,
      env: bareEnvironment(),
      stdio: ["ignore", "pipe", "inherit", "pipe"],
    });
    process.once("exit", () => this.#child.kill("SIGKILL"));
    this.#closed = once(this.#child, "close");
    this.started = this.#nextOutput(this.#child.stdout!);
  }

  get pid(): number {
    return this.#child.pid!;
  }

  /** The CPU time of all threads, since the start. */
  cpuSeconds(): number {
    const [user, system] = readFileSync(`/proc/${this.pid}/stat`, "utf8").split(") ")[1]!.split(" ").slice(11);
    return (Number(user) + Number(system)) / ticksPerSecond;
  }

  /** @param snapshotFile where the node also writes a heap snapshot, if anywhere. */
  async usage(snapshotFile = ""): Promise<Usage> {
    writeFileSync(join(this.#directory, "snapshot-file"), snapshotFile);
    this.#child.kill("SIGUSR2");
    return JSON.parse(await this.#nextOutput(this.#child.stdio[3] as Readable)) as Usage;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#closed;
  }

  async #nextOutput(stream: Readable): Promise<string> {
    const exited = this.#closed.then(() => Promise.reject(new Error(`${this.name} has exited`)));
    return String(await Promise.race([once(stream, "data"), exited]));
  }
}
