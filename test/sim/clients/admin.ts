// The simulated admin client: creates the topics, then alters and describes them, one operation at
// a time. It tracks which incarnation of each topic exists.

import type { Varve } from "@varve/client";
import { ClusterError, type Offset, type TopicId } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { Operation } from "../../support/workload/history.ts";
import { joinersAmong } from "../server-plans.ts";
import type { ClientContext, ClientLoop } from "./client.ts";
import { Operator } from "./operator.ts";
import { connectWithRetry } from "./producer.ts";
import { complete, invoke } from "./shared-state.ts";
import { inheritDurability, mayInherit } from "./topic-defaults.ts";
import type { Topic } from "./topics.ts";

/** A request that got no response can still take effect for this long. */
const lateChangeMs = 30_000;
const partitionsMax = 12;
/** Fraction of operations on a movable topic that move a partition or its leader. */
const movingShare = 0.15;
/** Fraction of operations that add a controller, while one is waiting to join. */
const joiningShare = 0.2;
/** Deleted before the faults start; it must never reappear. */
const goneTopic = "gone";

export const adminLoop: ClientLoop = async (context) => {
  const { shared, ports, random } = context;
  const varve = await connectWithRetry(context);
  const admin = new Administrator(context, varve);
  for (const topic of shared.topics.all) if (topic.topicId === undefined) await admin.create(topic);
  await admin.createAndDelete(goneTopic);
  while (!shared.isOver()) {
    await sleep(ports.clock, random.exponential(shared.configuration.adminPauseMs));
    await admin.operate();
  }
  for (const topic of shared.topics.all) if (!topic.exists) await admin.create(topic);
  while (admin.hasJoiners) {
    await admin.addController();
    await sleep(ports.clock, 500);
  }
  await varve.close();
};

class Administrator {
  readonly #context: ClientContext;
  readonly #varve: Varve;
  readonly #operator: Operator;
  /** Controllers waiting to join the quorum. */
  readonly #joiners: ReturnType<typeof joinersAmong>[number][];

  constructor(context: ClientContext, varve: Varve) {
    this.#context = context;
    this.#varve = varve;
    this.#operator = new Operator(context);
    this.#joiners = [...joinersAmong(context.shared.configuration.servers)];
  }

  get hasJoiners(): boolean {
    return this.#joiners.length > 0;
  }

  /** Tries to add the next controller. This fails while the current quorum is unavailable. */
  async addController(): Promise<void> {
    const [next] = this.#joiners;
    if (next === undefined) return;
    const isAdded = await this.#unrecorded("add-controller", () =>
      this.#varve.admin.addController(next.nodeId, next.address),
    );
    if (isAdded) this.#joiners.shift();
  }

  /** Runs one random operation on a random topic. */
  async operate(): Promise<void> {
    const { shared, random } = this.#context;
    if (this.hasJoiners && random.chance(joiningShare)) return this.addController();
    const topic = random.pick(shared.topics.all);
    if (!topic.exists) return this.create(topic);
    if (this.#operator.mayMove(topic) && random.chance(movingShare)) return this.#operator.move(topic);
    const draw = random.fraction();
    if (draw < 0.45) return this.#listOffsets(topic);
    if (draw < 0.65) return this.#describe(topic);
    if (draw < 0.75) return this.#deleteRecords(topic);
    if (draw < 0.85)
      return topic.plan.isAltered && !topic.plan.isRecreated ? this.#alterDurability(topic) : this.#alterOthers(topic);
    if (draw < 0.9) return this.#addPartitions(topic);
    // A topic recreated near the end of the run would not be used again.
    if (topic.plan.isRecreated && shared.world.nowMs < shared.configuration.timing.busyMs * 0.8)
      return this.#delete(topic);
    return this.#listOffsets(topic);
  }

  async createAndDelete(name: string): Promise<void> {
    const created = await this.#try(() => this.#varve.admin.createTopic({ name, partitions: 2 }));
    if (created.kind !== "done") return;
    await this.#try(() => this.#varve.admin.deleteTopic(name));
    await this.#awaitDropped(created.value.topicId);
  }

  /** Creates the topic, retrying until it exists. */
  async create(topic: Topic): Promise<void> {
    const { shared, process, ports } = this.#context;
    const { name, partitionCount, replicationFactor, config } = topic.plan;
    topic.incarnation++;
    const operation = { f: "create-topic", value: [] } as const;
    invoke(shared, process, operation);
    shared.beforeTopicChange();
    for (;;) {
      const created = await this.#try(() =>
        this.#varve.admin.createTopic({
          name,
          partitions: partitionCount,
          replicationFactor,
          config: Object.fromEntries(config),
        }),
      );
      const isNew =
        created.kind === "done" || created.code === "TOPIC_ALREADY_EXISTS" || created.code === "REQUEST_TIMED_OUT";
      const found = isNew ? await this.#try(() => this.#varve.admin.describeTopic(name)) : undefined;
      if (found?.kind === "done" && found.value.topicId !== topic.topicId) {
        const value = shared.topics.register(topic, found.value.topicId, found.value.partitions.length);
        return complete(shared, process, "ok", { ...operation, value });
      }
      await sleep(ports.clock, 500);
    }
  }

  /** Deletes the topic, retrying until it is gone. */
  async #delete(topic: Topic): Promise<void> {
    const { shared, process, ports } = this.#context;
    const { name } = topic.plan;
    const operation = { f: "delete-topic", value: topic.keys } as const;
    invoke(shared, process, operation);
    shared.beforeTopicChange();
    let isLate = false;
    for (;;) {
      const deleted = await this.#try(() => this.#varve.admin.deleteTopic(name));
      isLate ||= deleted.kind === "failed" && deleted.code !== "UNKNOWN_TOPIC_OR_PARTITION";
      const found = await this.#try(() => this.#varve.admin.describeTopic(name));
      if (found.kind === "failed" && found.code === "UNKNOWN_TOPIC_OR_PARTITION") break;
      await sleep(ports.clock, 500);
    }
    if (topic.topicId !== undefined) await this.#awaitDropped(topic.topicId);
    topic.exists = false;
    complete(shared, process, "ok", operation);
    if (isLate) await sleep(ports.clock, lateChangeMs);
  }

  /** Waits until every broker has dropped the topic. An isolated broker may serve it until then. */
  async #awaitDropped(topicId: TopicId): Promise<void> {
    const { shared, ports } = this.#context;
    while (!shared.isDroppedEverywhere(topicId)) await sleep(ports.clock, 100);
  }

  async #addPartitions(topic: Topic): Promise<void> {
    const { shared, process } = this.#context;
    const count = topic.keys.length + 1;
    if (count > partitionsMax || topic.topicId === undefined) return;
    const operation = { f: "create-topic", value: [] } as const;
    invoke(shared, process, operation);
    const added = await this.#try(() => this.#varve.admin.createPartitions(topic.plan.name, count));
    const found = await this.#try(() => this.#varve.admin.describeTopic(topic.plan.name));
    const value =
      found.kind === "done" ? shared.topics.register(topic, topic.topicId, found.value.partitions.length) : [];
    complete(shared, process, added.kind === "done" ? "ok" : "info", { ...operation, value });
  }

  async #alterDurability(topic: Topic): Promise<void> {
    const durability = this.#context.random.pick(["fsync", "replicated"] as const);
    const operation = { f: "alter-durability", value: topic.keys, durability } as const;
    const before = topic.durability;
    topic.durability = "unknown";
    await this.#change(operation, async () => {
      const { shared, random } = this.#context;
      const inherits = mayInherit(shared.configuration, topic.plan) && random.chance(0.7);
      if (inherits) await inheritDurability(this.#varve, topic.plan.name, durability);
      else await this.#varve.admin.alterConfigs(topic.plan.name, { set: { durability } });
      // An isolated leader keeps the old durability until it receives the change.
      while (!this.#context.shared.isAppliedEverywhere(topic, durability)) await sleep(this.#context.ports.clock, 100);
      if (before !== "unknown") topic.durability = durability;
      return operation;
    });
  }

  async #alterOthers(topic: Topic): Promise<void> {
    const { random } = this.#context;
    const set = random.pick([
      { "segment.bytes": random.pick([16_384, 65_536, 1_048_576]) },
      { "index.interval.bytes": random.pick([0, 512, 4_096]) },
      { "max.message.bytes": 1_048_588 },
    ]);
    await this.#unrecorded("alter-configs", () => this.#varve.admin.alterConfigs(topic.plan.name, { set }));
  }

  async #deleteRecords(topic: Topic): Promise<void> {
    const { random } = this.#context;
    const key = random.pick(topic.keys);
    const { partition } = this.#context.shared.topics.partitionOf(key);
    const latest = await this.#try(() =>
      this.#varve.admin.listOffsets(topic.plan.name, "latest", { partitions: [partition] }),
    );
    const end = latest.kind === "done" ? latest.value[0]?.offset : undefined;
    if (end === undefined) return;
    const before = random.integer(0, random.chance(0.2) ? end : Math.floor(end / 4));
    const operation = { f: "delete-records", key, before, logStart: null } as const;
    await this.#change(operation, async () => {
      const [logStart] = await this.#varve.admin.deleteRecords(topic.plan.name, [
        { partition, before: before as Offset },
      ]);
      return { ...operation, logStart: logStart ?? null };
    });
  }

  async #listOffsets(topic: Topic): Promise<void> {
    const { keys } = topic;
    const empty = keys.map((key) => ({ key, logStart: null, highWatermark: null }));
    await this.#change({ f: "list-offsets", value: empty }, async () => {
      // Read the start first, so that it cannot exceed the end.
      const starts = await this.#varve.admin.listOffsets(topic.plan.name, "earliest");
      const ends = await this.#varve.admin.listOffsets(topic.plan.name, "latest");
      const value = keys.map((key, at) => ({
        key,
        logStart: starts[at]?.offset ?? null,
        highWatermark: ends[at]?.offset ?? null,
      }));
      return { f: "list-offsets", value };
    });
  }

  async #describe(topic: Topic): Promise<void> {
    const { shared, random } = this.#context;
    const { admin } = this.#varve;
    const { name } = topic.plan;
    const queries = {
      "describe-cluster": () => admin.describeCluster(),
      "list-topics": async () => {
        const listed = await admin.listTopics();
        if (shared.mayBeStale()) return;
        if (!listed.some((summary) => summary.name === name)) shared.report(`topic ${name} is not listed`);
        if (listed.some((summary) => summary.name === goneTopic)) shared.report("a topic that was deleted is listed");
      },
      "describe-topic": async () => {
        const { partitions, topicId } = await admin.describeTopic(name);
        if (shared.mayBeStale()) return;
        if (topicId !== topic.topicId) shared.report(`topic ${name} has id ${topicId} instead of ${topic.topicId}`);
        if (partitions.length < topic.keys.length)
          shared.report(`topic ${name} has lost partitions: ${partitions.length} of ${topic.keys.length}`);
      },
      "describe-configs": () => admin.describeConfigs(name),
    } as const;
    const what = random.pick(Object.keys(queries) as (keyof typeof queries)[]);
    await this.#unrecorded(what, queries[what]);
  }

  /** Runs `change` and records it in the history. */
  async #change<Done extends Operation>(operation: Done, change: () => Promise<Done>): Promise<void> {
    const { shared, process } = this.#context;
    invoke(shared, process, operation);
    const outcome = await this.#try(change);
    if (outcome.kind === "done") complete(shared, process, "ok", outcome.value);
    else complete(shared, process, "info", operation, outcome.code);
  }

  /**
   * Runs an operation that the history checker ignores.
   * @returns whether it succeeded.
   */
  async #unrecorded(what: string, act: () => Promise<unknown>): Promise<boolean> {
    const { shared } = this.#context;
    const outcome = await this.#try(act);
    shared.world.trace.count(`operation.${what}.${outcome.kind === "done" ? "ok" : outcome.code}`);
    shared.countOperation();
    return outcome.kind === "done";
  }

  async #try<Value>(
    call: () => Promise<Value>,
  ): Promise<{ readonly kind: "done"; readonly value: Value } | { readonly kind: "failed"; readonly code: string }> {
    try {
      return { kind: "done", value: await call() };
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      return { kind: "failed", code: error.code };
    }
  }
}
