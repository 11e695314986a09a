// The demo's consumer group: two `varve consume` processes share a topic, and one is killed.

import { type ChildProcess, spawn } from "node:child_process";
import process from "node:process";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { CommandError } from "../../packages/cli/src/index.ts";
import { ClusterError, type PartitionOffset, type Varve } from "../../packages/client/src/index.ts";
import type { Program } from "../../packages/tools/local-cluster/src/index.ts";
import { requestShutdown } from "../../packages/tools/local-cluster/src/index.ts";

export const groupId = "demo";

const pollMs = 25;
/** Longer than a session timeout, in case an earlier run was killed with its members. */
const waitMsMax = 120_000;

export interface Member {
  readonly child: ChildProcess;
  readonly closed: Promise<unknown>;
  /** The partitions from which it has printed records of this run. */
  readonly partitions: Set<number>;
  records: number;
}

export interface ConsumerPairOptions {
  readonly program: Program;
  readonly connectionFlags: readonly string[];
  readonly varve: Varve;
  readonly topic: string;
  /** Where this run's records start, by partition. Earlier records are not counted. */
  readonly starts: readonly PartitionOffset[];
  readonly signal: AbortSignal;
}

export class ConsumerPair {
  readonly victim: Member;
  readonly survivor: Member;
  readonly #options: ConsumerPairOptions;
  /** For each record, the time from its send until a consumer first printed it. */
  readonly #seen = new Map<string, number>();

  constructor(options: ConsumerPairOptions) {
    this.#options = options;
    this.victim = this.#spawn();
    this.survivor = this.#spawn();
  }

  get distinctRecords(): number {
    return this.#seen.size;
  }

  get duplicates(): number {
    return this.victim.records + this.survivor.records - this.#seen.size;
  }

  /** The time from each record's send until a consumer first printed it, in ascending order. */
  get delaysMs(): readonly number[] {
    return [...this.#seen.values()].sort((one, other) => one - other);
  }

  /** Resolves when both have joined and the rebalance is complete. */
  untilSharing(): Promise<void> {
    return this.#until("share the topic", async () => {
      const { state, members } = await this.#options.varve.admin.groups.describe(groupId, this.#options);
      const hasJoined = ({ child }: Member) =>
        members.some(({ settings }) => settings.clientId === `varve-cli-${child.pid}`);
      return state === "stable" && hasJoined(this.victim) && hasJoined(this.survivor);
    });
  }

  /** Resolves when the group has printed and committed every record of this run. */
  untilCaughtUp(): Promise<void> {
    return this.#until("read every record", async () => {
      const { lag, partitions } = await this.#options.varve.admin.groups.lag(groupId, this.#options);
      return (
        lag === 0 &&
        this.#seen.size === partitions.reduce((sum, { partition, end }) => sum + end - this.#startOf(partition), 0)
      );
    });
  }

  async killVictim(): Promise<void> {
    this.victim.child.kill("SIGKILL");
    await this.victim.closed;
  }

  /** Resolves when both processes have left the group and exited. */
  async stop(): Promise<void> {
    for (const { child } of [this.victim, this.survivor]) requestShutdown(child);
    await Promise.all([this.victim.closed, this.survivor.closed]);
  }

  #spawn(): Member {
    const { program, connectionFlags, topic } = this.#options;
    const args = ["consume", topic, "--group", groupId, "--follow", "--quiet", "--format", "json", ...connectionFlags];
    const env = Object.fromEntries(
      Object.entries({ ...program.environment, ...process.env }).filter(([name]) => !name.startsWith("VARVE_")),
    );
    // The IPC channel ends the consumer if this process is killed.
    const child = spawn(program.file, [...program.args, ...args], { env, stdio: ["ignore", "pipe", "inherit", "ipc"] });
    const member: Member = {
      child,
      closed: new Promise((resolve) => child.once("close", resolve)),
      partitions: new Set(),
      records: 0,
    };
    createInterface({ input: child.stdout! }).on("line", (line) => {
      // A process that is being killed may leave half a line.
      if (child.killed) return;
      const { partition, offset, timestamp } = JSON.parse(line) as Record<"partition" | "offset" | "timestamp", number>;
      if (offset < this.#startOf(partition)) return;
      member.records += 1;
      member.partitions.add(partition);
      const place = `${partition}@${offset}`;
      if (!this.#seen.has(place)) this.#seen.set(place, Date.now() - timestamp);
    });
    return member;
  }

  #startOf(partition: number): number {
    return this.#options.starts[partition]?.offset ?? 0;
  }

  async #until(goal: string, isReached: () => Promise<boolean>): Promise<void> {
    const deadlineMs = performance.now() + waitMsMax;
    while (
      performance.now() < deadlineMs &&
      this.victim.child.exitCode === null &&
      this.survivor.child.exitCode === null
    ) {
      try {
        if (await isReached()) return;
      } catch (error) {
        if (!(error instanceof ClusterError && error.code === "GROUP_ID_NOT_FOUND")) throw error;
      }
      await setTimeout(pollMs, undefined, { signal: this.#options.signal });
    }
    throw new CommandError("failed", `the two consumers of group ${groupId} did not ${goal}`);
  }
}
