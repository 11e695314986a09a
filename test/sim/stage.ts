// Assembles the simulation of one seed: world, servers, clients, history and checkers.

import type { PartitionId } from "@varve/model";
import { nodeCompression } from "@varve/runtime/node";
import { createWorld, noFaults, SimulationError, type World } from "@varve/sim";
import { acknowledgedBy } from "../workload/checker/void.ts";
import { History, type HistoryEvent } from "../workload/history.ts";
import { SyncProof } from "../workload/sync-proof.ts";
import { administering } from "./clients/administering.ts";
import { SimClient } from "./clients/client.ts";
import { consuming } from "./clients/consuming.ts";
import { accepting } from "./clients/operating.ts";
import { producing } from "./clients/producing.ts";
import type { Shared } from "./clients/shared.ts";
import { Topics } from "./clients/topics.ts";
import type { Configuration } from "./configuration.ts";
import { Excuses } from "./excuses.ts";
import type { FaultContext } from "./faults/deeds.ts";
import { Rot } from "./faults/rot.ts";
import { GroupWorkload } from "./groups/workload.ts";
import { Invariants } from "./invariants/invariants.ts";
import { Losses } from "./losses.ts";
import { SupervisedServer } from "./server.ts";
import { Sight } from "./sight.ts";
import { turn } from "./turn.ts";
import { missingFrom } from "./wholeness.ts";

/** Timeout of each wind-down step, in simulated time. */
const finishMsMax = 400_000;
/** More disk space than any seed needs. */
const capacityBytes = 1_073_741_824;
const openFilesMax = 65_536;
const eventsMax = 5_000_000;
const lookAgainMs = 50;

export class Stage implements Disposable {
  readonly world: World;
  readonly configuration: Configuration;
  readonly history: History;
  readonly servers: readonly SupervisedServer[];
  readonly sight: Sight;
  readonly invariants: Invariants;
  readonly topics: Topics;
  readonly proof: SyncProof | undefined;
  readonly excuses: Excuses;
  readonly shared: Shared;
  readonly clients: readonly SimClient[];
  readonly groups: GroupWorkload | undefined;
  readonly violations: string[] = [];
  readonly #killableClients: readonly SimClient[];
  readonly #rot: Rot;
  readonly #losses = new Losses();
  readonly #serversByName: ReadonlyMap<string, SupervisedServer>;
  #operations = 0;
  #acknowledged = 0;
  /** How many history events `#acknowledged` covers. */
  #countedEvents = 0;
  #isOver = false;
  #isAtRest = false;
  #atTopicChange: () => void = () => {};

  constructor(seed: number, configuration: Configuration) {
    this.configuration = configuration;
    const { clockDriftMax, clockOffsetMsMax } = configuration.faults.world;
    const world = createWorld({
      seed,
      turn,
      compression: nodeCompression,
      faults: { ...noFaults, clockDriftMax, clockOffsetMsMax },
      unhandledRejections: (hear) => {
        process.on("unhandledRejection", hear);
        return () => process.off("unhandledRejection", hear);
      },
      invariants: (ran) => this.#afterEvent(ran),
      eventsMax,
    });
    this.world = world;
    this.history = new History(() => world.nowMs);
    this.topics = new Topics(configuration.topics);
    this.proof = configuration.provesSyncs ? new SyncProof((id) => copiesOf(this.topics, id)) : undefined;
    this.servers = configuration.servers.map(
      ({ name, config }) =>
        new SupervisedServer({
          world,
          node: world.node(name, { capacityBytes, openFilesMax }),
          config,
          history: this.history,
          random: world.random.stream(`supervisor/${name}`),
          restartMs: configuration.faults.restartMs,
          proof: this.proof,
          losses: this.#losses,
          mayFail: (error, when) => this.excuses.mayFail(error, when),
          report: (what) => this.report(what),
        }),
    );
    this.#serversByName = new Map(this.servers.map((server) => [server.name, server]));
    this.sight = new Sight(this.servers, (path) => world.trace.count(path));
    this.invariants = new Invariants(this.sight, this.#losses, (id) => this.isDamaged(id));
    const { busyMs, faultsUntilMs } = configuration.span;
    this.#rot = new Rot(world, this.servers, world.random.stream("rot"), busyMs);
    this.excuses = new Excuses(world, this.#rot, faultsUntilMs, (key) => this.#isPromised(key));
    this.shared = this.#share();
    const client = (name: string, loop: ConstructorParameters<typeof SimClient>[3]) => new SimClient(name, world, this.shared, loop);
    const administrator = client("admin", administering);
    this.#killableClients = [
      ...configuration.producers.map((plan, at) => client(`producer-${at}`, producing(plan))),
      ...configuration.consumers.map((plan, at) => client(`consumer-${at}`, consuming(plan))),
    ];
    this.clients = [administrator, ...this.#killableClients, client("operator", accepting)];
    this.groups = configuration.groups && new GroupWorkload(this, configuration.groups);
  }

  [Symbol.dispose](): void {
    this.world[Symbol.dispose]();
  }

  /** Completed client operations. */
  get operations(): number {
    return this.#operations;
  }

  /** Records that were acknowledged. */
  get acknowledged(): number {
    const { events } = this.history;
    while (this.#countedEvents < events.length) this.#acknowledged += acknowledgedBy(events[this.#countedEvents++] as HistoryEvent);
    return this.#acknowledged;
  }

  /** Whether a replica of this partition holds injected corruption that is not yet repaired. */
  isDamaged(id: PartitionId): boolean {
    return this.#rot.isLeft(id);
  }

  get faultContext(): FaultContext {
    return {
      world: this.world,
      history: this.history,
      servers: this.servers,
      sight: this.sight,
      clients: [...this.#killableClients, ...(this.groups?.members ?? [])],
      rot: this.#rot,
      losses: this.#losses,
      capacityBytes,
      openFilesMax,
      atTopicChange: (act) => {
        this.#atTopicChange = act;
      },
      random: this.world.random.stream("faults"),
    };
  }

  async whole(withinMs: number): Promise<void> {
    await this.becomes("healthy", () => missingFrom(this.sight, (id) => this.isDamaged(id)), withinMs);
  }

  /** Waits until the cluster is healthy, and from then on treats stale responses as violations. */
  async rest(withinMs: number): Promise<void> {
    await this.whole(withinMs);
    this.#isAtRest = true;
    this.history.add("nemesis", "info", { f: "rest" });
  }

  /** Tells the clients to stop starting operations. */
  end(): void {
    this.#isOver = true;
  }

  /** Records a violation, which fails the seed. */
  report(what: string): void {
    this.violations.push(`at ${this.world.nowMs.toFixed(3)} ms: ${what}`);
  }

  /**
   * Runs until `condition` holds.
   * @throws {SimulationError} with `problem` on timeout.
   */
  async within(problem: string, condition: () => boolean): Promise<void> {
    const { world } = this;
    const deadlineMs = world.nowMs + finishMsMax;
    await world.runUntil(() => condition() || world.nowMs > deadlineMs);
    if (!condition()) throw new SimulationError(world.seed, world.nowMs, problem);
  }

  /**
   * Polls until `missing` returns undefined.
   * @throws {SimulationError} with its last result on timeout.
   */
  async becomes(what: string, missing: () => string | undefined, withinMs: number): Promise<void> {
    const { world } = this;
    const deadlineMs = world.nowMs + withinMs;
    for (let found = missing(); found !== undefined; found = missing()) {
      if (world.nowMs >= deadlineMs) throw new SimulationError(world.seed, world.nowMs, `not ${what} within ${withinMs} ms: ${found}`);
      await world.runFor(lookAgainMs);
    }
  }

  #isPromised(key: string): boolean {
    for (const topic of this.sight.committed?.image.topics.values() ?? []) {
      const partition = key.startsWith(topic.topicId) ? topic.partitions.get(Number(key.slice(topic.topicId.length + 1))) : undefined;
      if (partition !== undefined) return this.#losses.isPromised(topic, partition);
    }
    // The topic was deleted.
    return false;
  }

  #lostPartitions(): readonly PartitionId[] {
    const { sight, world, configuration } = this;
    if (world.nowMs < configuration.span.faultsUntilMs || !sight.servers.every(({ isUp }) => isUp)) return [];
    return [...(sight.committed?.image.topics.values() ?? [])].flatMap((topic) => {
      const lost = [...topic.partitions].filter(([, image]) => image.leader === undefined && !this.#losses.isPromised(topic, image));
      return lost.map(([partition]) => ({ topicId: topic.topicId, partition }));
    });
  }

  #afterEvent(ran: string | undefined): void {
    for (const server of this.servers) server.watch();
    const server = ran === undefined ? undefined : this.#serversByName.get(ran);
    if (server !== undefined) this.invariants.look(server);
  }

  #share(): Shared {
    let [processes, producers, values] = [0, 0, 0];
    return {
      world: this.world,
      history: this.history,
      configuration: this.configuration,
      topics: this.topics,
      timestamps: new Map(),
      isDamaged: (topicId, partition) => this.#rot.has(topicId, partition),
      mayBeStale: () => this.servers.length > 1 && !this.#isAtRest,
      isForgotten: (topicId) => this.servers.every(({ view }) => view?.broker?.metadata.image.topics.has(topicId) !== true),
      isInForce: ({ topicId }, durability) =>
        topicId === undefined ||
        this.servers.every(({ view }) => {
          const topic = view?.broker?.metadata.image.topics.get(topicId);
          return topic === undefined || topic.config.durability === durability;
        }),
      lostPartitions: () => this.#lostPartitions(),
      report: (what) => this.report(what),
      nextProcess: () => processes++,
      nextProducer: () => producers++,
      nextValue: () => values++,
      isOver: () => this.#isOver,
      topicChanges: () => {
        const act = this.#atTopicChange;
        this.#atTopicChange = () => {};
        act();
      },
      count: () => {
        this.#operations++;
      },
      committed: (key, offset) => {
        const { topic, topicId, partition } = this.topics.partitionOf(key);
        // For a recreated topic, it is unknown which incarnation acked.
        if (!topic.plan.isRemade) this.invariants.acknowledged({ topicId, partition }, offset);
      },
    };
  }
}

/**
 * How many disks must have fsynced a record before its ack.
 * @param hexId the topic id in hex.
 */
function copiesOf(topics: Topics, hexId: string): number {
  const topic = topics.all.find(({ topicId }) => topicId !== undefined && Buffer.from(topicId, "base64url").toString("hex") === hexId);
  return topic?.plan.durability === "fsync" && !topic.plan.isAltered ? topic.plan.inSyncMin : 0;
}
