// The consumer group and compaction workload of a cluster seed: members, a writer, an operator,
// and the conditions that must hold once the faults are healed.

import type { Varve } from "@varve/client";
import { ClusterError, offsetsTopicName, toOffset } from "@varve/model";
import { sleep } from "@varve/runtime";
import { grpcCaller } from "@varve/transport-grpc";
import { type ClientLife, SimClient } from "../clients/client.ts";
import { Operator } from "../clients/operating.ts";
import { reach } from "../clients/producing.ts";
import { describeViolation } from "../invariants/table.ts";
import type { Stage } from "../stage.ts";
import { groupFaults } from "./faults.ts";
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
  readonly #stage: Stage;
  readonly #plan: GroupsPlan;
  readonly #writer: Writer;
  readonly #checkers = new Map<string, GroupChecker>();
  readonly #drivers: readonly SimClient[];
  #isOver = false;

  constructor(stage: Stage, plan: GroupsPlan) {
    this.#stage = stage;
    this.#plan = plan;
    this.#writer = new Writer(plan);
    this.members = plan.members.map((memberPlan, at) => {
      const name = `member-${at}`;
      const checker = this.#checkers.getOrInsertComputed(memberPlan.group, (group) => this.#createChecker(group));
      const member = new GroupMember(name, memberPlan, checker);
      return this.#client(name, (life, varve) => this.#participate(life, varve, member));
    });
    this.#drivers = [
      this.#client("group-writer", (life, varve) => this.#write(life, varve)),
      this.#client("group-operator", (life, varve) => this.#operate(life, varve)),
    ];
  }

  start(): void {
    for (const client of [...this.#drivers, ...this.members]) client.start();
    const { world, configuration, faultContext } = this.#stage;
    const { faults, faultIntervalMs } = this.#plan;
    const { faultsFromMs, faultsUntilMs } = configuration.span;
    const random = world.random.stream("group faults");
    if (faults.length === 0) return;
    for (let atMs = faultsFromMs + 1; atMs < faultsUntilMs; atMs += random.exponential(faultIntervalMs)) {
      world.after(atMs, () => {
        const kind = random.pick(faults);
        world.trace.event(world.nowMs, "fault", "", kind);
        world.trace.count(`fault.${kind}`);
        groupFaults[kind]({ ...faultContext, random }, random.pick(this.members));
      });
    }
  }

  /** CG3 and L4, for a healed cluster. Stops the workload. */
  async converge(): Promise<void> {
    const stage = this.#stage;
    await stage.within("the groups' writer or operator did not stop", () => this.#drivers.every(({ isDone }) => isDone));
    await stage.becomes("converged", () => this.#whyNotConverged(), convergeMsMax);
    stage.world.trace.count("group.converged");
    this.#isOver = true;
    await stage.within("a group member did not close", () => this.members.every(({ isDone }) => isDone));
  }

  /** Reads the committed offsets and the compacted topic after the last restart. */
  async audit(): Promise<void> {
    const auditor = this.#client("group-auditor", async (life, varve) => {
      // The tap checks the responses.
      for (const group of this.#checkers.keys()) await this.#retry(life, () => varve.admin.groups.offsets(group));
      await this.#retry(life, () => this.#writer.verifyTable(life, varve));
    });
    auditor.start();
    await this.#stage.within("committed offsets or the compacted topic cannot be read", () => auditor.isDone);
  }

  #whyNotConverged(): string | undefined {
    for (const [group, checker] of this.#checkers) {
      for (const { name, id } of this.#partitions(groupTopics)) {
        const owners = checker.ownersOf(name).length;
        if (owners !== 1) return describeViolation("CG3", `${name} has ${owners} owners in ${group}`);
        const [committed, end] = [checker.committed(name), this.#stage.invariants.committedEnd(id)];
        // A manual commit needs a record, and compaction may have removed the last ones.
        const isManual = this.#plan.members.some((member) => member.group === group && member.style === "commit-manual");
        let reached = committed;
        while (isManual && reached < end && !this.#writer.mustDeliver(name, reached)) reached++;
        if (reached !== end) return describeViolation("L4", `${group} has committed ${committed} of ${end} in ${name}`);
      }
    }
    return undefined;
  }

  async #participate(life: ClientLife, varve: Varve, member: GroupMember): Promise<void> {
    const isOver = () => this.#isOver;
    while (!isOver()) {
      await sleep(life.ports.clock, life.random.exponential(rejoinMs));
      await this.#attempt("member", () => member.participate(life, varve, isOver));
    }
  }

  async #write(life: ClientLife, varve: Varve): Promise<void> {
    for (const name of groupTopics) {
      const config = { "min.insync.replicas": 2, ...(name === tableTopic ? this.#plan.tableConfig : {}) };
      const topic = { name, partitions: name === tableTopic ? 1 : 2, replicationFactor: 3, config };
      await this.#retry(life, async () => this.#stage.sight.topic(name) ?? varve.admin.createTopic(topic));
    }
    const { world, configuration } = this.#stage;
    while (world.nowMs < configuration.span.faultsUntilMs + healedWritesMs) {
      await sleep(life.ports.clock, life.random.exponential(writeIntervalMs));
      await this.#attempt("write", () => this.#writer.write(life, varve));
    }
  }

  async #operate(life: ClientLife, varve: Varve): Promise<void> {
    const { ports, random } = life;
    const { world, sight, configuration } = this.#stage;
    const operator = new Operator(life);
    while (world.nowMs < configuration.span.faultsUntilMs) {
      await sleep(ports.clock, random.exponential(operateIntervalMs));
      if (sight.topic(tableTopic) === undefined) continue;
      const group = random.pick([...this.#checkers.keys()]);
      const partitionCount = this.#partitions([eventsTopic]).length;
      const draw = random.fraction();
      if (draw < 0.1) await operator.movePartition(random.pick(this.#partitions([tableTopic, offsetsTopicName])).id, 3);
      else if (draw < 0.17 && partitionCount < eventPartitionsMax) {
        await this.#attempt("add-partition", () => varve.admin.createPartitions(eventsTopic, partitionCount + 1));
      } else if (draw < 0.6) await this.#attempt("fetch-offsets", () => varve.admin.groups.offsets(group));
      else await this.#attempt("stale-commit", () => this.#commitAsFormerOwner(life, group));
    }
  }

  /** Acts as a request delayed across a rebalance. The SDK rarely sends one: it fences itself first. */
  async #commitAsFormerOwner({ ports, random, shared }: ClientLife, groupId: string): Promise<void> {
    const { name, id } = random.pick(this.#partitions(groupTopics));
    const member = this.#checkers.get(groupId)!.formerOwnersOf(name).at(-1);
    if (member === undefined) return;
    const { signal } = new AbortController();
    await using callers = new AsyncDisposableStack();
    const dial = (address: string) =>
      callers.adopt(grpcCaller({ ...ports, address, callTimeoutMs: 2_000 }), (caller) => caller.close()).groups;
    const { address } = await dial(random.pick(shared.configuration.bootstrap)).findCoordinator(groupId, signal);
    const offsets = [{ id, offset: toOffset(0), leaderEpoch: undefined, metadata: "" }];
    await dial(address).commitOffsets({ groupId, member, offsets }, signal);
  }

  #partitions(topicNames: readonly string[]) {
    return topicNames
      .flatMap((name) => this.#stage.sight.topic(name) ?? [])
      .flatMap(({ name, topicId, partitions }) =>
        [...partitions].map(([partition]) => ({ name: `${name}-${partition}`, id: { topicId, partition } })),
      );
  }

  #createChecker(group: string): GroupChecker {
    return new GroupChecker({
      mustDeliver: (partition, offset) => this.#writer.mustDeliver(partition, offset),
      report: (violation) => this.#stage.report(`group ${group}: ${violation}`),
      count: (path) => this.#stage.world.trace.count(`group.${path}`),
    });
  }

  #client(name: string, loop: (life: ClientLife, varve: Varve) => Promise<void>): SimClient {
    const { world, shared, sight } = this.#stage;
    return new SimClient(name, world, shared, async ({ ports, ...rest }) => {
      const life = { ...rest, ports: { ...ports, network: tapOffsets(ports.network, sight, this.#checkers) } };
      await using varve = await reach(life);
      await loop(life, varve);
    });
  }

  async #retry({ ports }: ClientLife, operation: () => Promise<unknown>): Promise<void> {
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
    this.#stage.world.trace.count(`group.${name}.${outcome}`);
    this.#stage.shared.count();
    return outcome === "ok";
  }
}
