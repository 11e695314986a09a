// The consumer group and compaction workload of a cluster seed: members, a writer, an operator,
// and the conditions that must hold once the faults are healed.

import type { Varve } from "@varve/client";
import { ClusterError, offsetsTopicName, toOffset } from "@varve/model";
import { sleep } from "@varve/runtime";
import { getOrInsertComputed } from "../../support/get-or-insert.ts";
import { type ClientContext, SimClient } from "../clients/client.ts";
import { dial } from "../clients/dial.ts";
import { Operator } from "../clients/operator.ts";
import { connectWithRetry } from "../clients/producer.ts";
import { describeViolation } from "../invariants/table.ts";
import type { WorkloadHost } from "../workload-host.ts";
import { scheduleGroupFaults } from "./faults.ts";
import { GroupChecker } from "./group-checker.ts";
import { GroupMember } from "./member.ts";
import { tapOffsets } from "./offsets-tap.ts";
import { eventsTopic, type GroupsPlan, groupTopics, tableTopic } from "./plan.ts";
import { Writer } from "./writer.ts";

const writeIntervalMs = 500;
/** Writes continue this long after the faults. */
const healedWritesMs = 5_000;
const operateIntervalMs = 1_500;
const rejoinMs = 1_500;
const convergeMsMax = 90_000;
const eventPartitionsMax = 4;

export class GroupWorkload {
  readonly members: readonly SimClient[];
  readonly #sim: WorkloadHost;
  readonly #plan: GroupsPlan;
  readonly #writer: Writer;
  readonly #checkers = new Map<string, GroupChecker>();
  readonly #drivers: readonly SimClient[];
  #isOver = false;

  constructor(sim: WorkloadHost, plan: GroupsPlan) {
    this.#sim = sim;
    this.#plan = plan;
    this.#writer = new Writer(plan);
    this.members = plan.members.map((memberPlan, at) => {
      const name = `member-${at}`;
      const checker = getOrInsertComputed(this.#checkers, memberPlan.group, (group) => this.#createChecker(group));
      const member = new GroupMember(name, memberPlan, checker);
      return this.#client(name, (context, varve) => this.#participate(context, varve, member));
    });
    this.#drivers = [
      this.#client("group-writer", (context, varve) => this.#write(context, varve)),
      this.#client("group-operator", (context, varve) => this.#operate(context, varve)),
    ];
  }

  start(): void {
    for (const client of [...this.#drivers, ...this.members]) client.start();
    scheduleGroupFaults(this.#sim.faultContext, this.#sim.configuration.timing, this.#plan, this.members);
  }

  /** CG3 and L4, for a healed cluster. Stops the workload. */
  async converge(): Promise<void> {
    const sim = this.#sim;
    await sim.waitFor("the groups' writer or operator did not stop", () => this.#drivers.every(({ isDone }) => isDone));
    await sim.pollUntil("converged", () => this.#whyNotConverged(), convergeMsMax);
    sim.world.trace.count("group.converged");
    this.#isOver = true;
    await sim.waitFor("a group member did not close", () => this.members.every(({ isDone }) => isDone));
  }

  /** Reads the committed offsets and the compacted topic after the last restart. */
  async audit(): Promise<void> {
    const auditor = this.#client("group-auditor", async (context, varve) => {
      // The tap checks the responses.
      for (const group of this.#checkers.keys()) await this.#retry(context, () => varve.admin.groups.offsets(group));
      await this.#retry(context, () => this.#writer.verifyTable(context, varve));
    });
    auditor.start();
    await this.#sim.waitFor("committed offsets or the compacted topic cannot be read", () => auditor.isDone);
  }

  #whyNotConverged(): string | undefined {
    for (const [group, checker] of this.#checkers) {
      for (const { name, id } of this.#partitions(groupTopics)) {
        const owners = checker.ownersOf(name).length;
        if (owners !== 1) return describeViolation("CG3", `${name} has ${owners} owners in ${group}`);
        const [committed, end] = [checker.committed(name), this.#sim.invariants.committedEnd(id)];
        // A manual commit needs a record, and compaction may have removed the last ones.
        const isManual = this.#plan.members.some(
          (member) => member.group === group && member.style === "commit-manual",
        );
        let reached = committed;
        while (isManual && reached < end && !this.#writer.mustDeliver(name, reached)) reached++;
        if (reached !== end) return describeViolation("L4", `${group} has committed ${committed} of ${end} in ${name}`);
      }
    }
    return undefined;
  }

  async #participate(context: ClientContext, varve: Varve, member: GroupMember): Promise<void> {
    const isOver = () => this.#isOver;
    while (!isOver()) {
      await sleep(context.ports.clock, context.random.exponential(rejoinMs));
      await this.#attempt("member", () => member.participate(context, varve, isOver));
    }
  }

  async #write(context: ClientContext, varve: Varve): Promise<void> {
    for (const name of groupTopics) {
      const config = {
        "min.insync.replicas": 2,
        durability: "fsync",
        ...(name === tableTopic ? this.#plan.tableConfig : {}),
      };
      const topic = { name, partitions: name === tableTopic ? 1 : 2, replicationFactor: 3, config };
      await this.#retry(context, async () => this.#sim.observer.topic(name) ?? varve.admin.createTopic(topic));
    }
    const { world, configuration } = this.#sim;
    while (world.nowMs < configuration.timing.faultsUntilMs + healedWritesMs) {
      await sleep(context.ports.clock, context.random.exponential(writeIntervalMs));
      await this.#attempt("write", () => this.#writer.write(context, varve));
    }
  }

  async #operate(context: ClientContext, varve: Varve): Promise<void> {
    const { ports, random } = context;
    const { world, observer, configuration } = this.#sim;
    const operator = new Operator(context);
    while (world.nowMs < configuration.timing.faultsUntilMs) {
      await sleep(ports.clock, random.exponential(operateIntervalMs));
      if (observer.topic(tableTopic) === undefined) continue;
      const group = random.pick([...this.#checkers.keys()]);
      const partitionCount = this.#partitions([eventsTopic]).length;
      const draw = random.fraction();
      if (draw < 0.1) await operator.movePartition(random.pick(this.#partitions([tableTopic, offsetsTopicName])).id, 3);
      else if (draw < 0.17 && partitionCount < eventPartitionsMax) {
        await this.#attempt("add-partition", () => varve.admin.createPartitions(eventsTopic, partitionCount + 1));
      } else if (draw < 0.6) await this.#attempt("fetch-offsets", () => varve.admin.groups.offsets(group));
      else await this.#attempt("stale-commit", () => this.#commitAsFormerOwner(context, group));
    }
  }

  /** Acts as a request delayed across a rebalance. The SDK rarely sends one: it fences itself first. */
  async #commitAsFormerOwner(context: ClientContext, groupId: string): Promise<void> {
    const { random, shared } = context;
    const { name, id } = random.pick(this.#partitions(groupTopics));
    const member = this.#checkers.get(groupId)!.formerOwnersOf(name).at(-1);
    if (member === undefined) return;
    const { signal } = new AbortController();
    await using callers = new AsyncDisposableStack();
    const groupsAt = (address: string) =>
      callers.adopt(dial(context, address, 2_000), (caller) => caller.close()).groups;
    const { address } = await groupsAt(random.pick(shared.configuration.bootstrap)).findCoordinator(groupId, signal);
    const offsets = [{ id, offset: toOffset(0), leaderEpoch: undefined, metadata: "" }];
    await groupsAt(address).commitOffsets({ groupId, member, offsets }, signal);
  }

  #partitions(topicNames: readonly string[]) {
    return topicNames
      .flatMap((name) => this.#sim.observer.topic(name) ?? [])
      .flatMap(({ name, topicId, partitions }) =>
        [...partitions].map(([partition]) => ({ name: `${name}-${partition}`, id: { topicId, partition } })),
      );
  }

  #createChecker(group: string): GroupChecker {
    return new GroupChecker({
      mustDeliver: (partition, offset) => this.#writer.mustDeliver(partition, offset),
      report: (violation) => this.#sim.report(`group ${group}: ${violation}`),
      count: (path) => this.#sim.world.trace.count(`group.${path}`),
    });
  }

  #client(name: string, loop: (context: ClientContext, varve: Varve) => Promise<void>): SimClient {
    const { world, shared, observer } = this.#sim;
    return new SimClient(name, world, shared, async ({ ports, ...rest }) => {
      const context = { ...rest, ports: { ...ports, network: tapOffsets(ports.network, observer, this.#checkers) } };
      await using varve = await connectWithRetry(context);
      await loop(context, varve);
    });
  }

  async #retry({ ports }: ClientContext, operation: () => Promise<unknown>): Promise<void> {
    while (!(await this.#attempt("required", operation))) await sleep(ports.clock, 500);
  }

  /** Counts the outcome. @returns false if the operation failed with a `ClusterError`. */
  async #attempt(name: string, operation: () => Promise<unknown>): Promise<boolean> {
    let outcome = "ok";
    try {
      await operation();
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      outcome = error.code;
    }
    this.#sim.world.trace.count(`group.${name}.${outcome}`);
    this.#sim.shared.countOperation();
    return outcome === "ok";
  }
}
