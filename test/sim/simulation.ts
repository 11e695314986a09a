// Assembles one seed of a deep preset: servers, clients, history and checkers.

import { partitionForId } from "@varve/coordinators";
import { offsetsTopicOf } from "@varve/metadata";
import { hostOf, type PartitionId, partitionKey } from "@varve/model";
import { SimulationError, type World } from "@varve/sim";
import { acknowledgedBy } from "../support/workload/checker/inconclusive.ts";
import { History, type HistoryEvent } from "../support/workload/history.ts";
import { SyncProof } from "../support/workload/sync-proof.ts";
import { adminLoop } from "./clients/admin.ts";
import { balancerLoop } from "./clients/balancer.ts";
import { SimClient } from "./clients/client.ts";
import { consumerLoop } from "./clients/consumer.ts";
import { uncleanElectionLoop } from "./clients/operator.ts";
import { producerLoop } from "./clients/producer.ts";
import type { SharedState } from "./clients/shared-state.ts";
import { Topics } from "./clients/topics.ts";
import { ClusterObserver } from "./cluster-observer.ts";
import type { Configuration } from "./configuration.ts";
import { DeliveryWorkload } from "./delivery/workload.ts";
import { ExpectedFailures } from "./expected-failures.ts";
import { CorruptionInjector } from "./faults/corruption.ts";
import type { FaultContext } from "./faults/server-faults.ts";
import { FleetWorkload } from "./gateways/workload.ts";
import { GroupWorkload } from "./groups/workload.ts";
import { whyUnhealthy } from "./health.ts";
import { bucketHolds } from "./invariants/bucket-contents.ts";
import { Invariants } from "./invariants/invariants.ts";
import { KafkaWorkload } from "./kafka/workload.ts";
import { LossTracker } from "./loss-tracker.ts";
import { SecurityWorkload } from "./security/workload.ts";
import { SupervisedServer } from "./supervised-server.ts";
import { TieredWorkload } from "./tiered/workload.ts";
import type { WorkloadHost } from "./workload-host.ts";

/** Timeout of each wind-down step, in simulated time. */
const finishMsMax = 400_000;
/** More disk space than any seed needs. */
const capacityBytes = 1_073_741_824;
const openFilesMax = 65_536;
const pollMs = 50;
/** Undefined is the portable data path. */
const pageCacheChoices = [undefined, { evictions: 0 }, { evictions: 0.1 }];

export class Simulation implements WorkloadHost {
  readonly world: World;
  readonly configuration: Configuration;
  readonly history: History;
  readonly servers: readonly SupervisedServer[];
  readonly observer: ClusterObserver;
  invariants: Invariants;
  readonly topics: Topics;
  readonly proof: SyncProof | undefined;
  readonly expectedFailures: ExpectedFailures;
  readonly shared: SharedState;
  readonly clients: readonly SimClient[];
  readonly groups: GroupWorkload | undefined;
  readonly kafka: KafkaWorkload | undefined;
  readonly security: SecurityWorkload | undefined;
  readonly tiered: TieredWorkload | undefined;
  /** A workload with checkers of its own, which replaces the producers and consumers. */
  readonly delivery: DeliveryWorkload | FleetWorkload | undefined;
  readonly violations: string[] = [];
  readonly #killableClients: readonly SimClient[];
  readonly #corruption: CorruptionInjector;
  readonly #losses = new LossTracker();
  readonly #serversByName: ReadonlyMap<string, SupervisedServer>;
  #operations = 0;
  #acknowledged = 0;
  /** How many history events `#acknowledged` covers. */
  #countedEvents = 0;
  #isOver = false;
  #isStable = false;
  #atTopicChange: () => void = () => {};

  constructor(world: World, configuration: Configuration) {
    this.configuration = configuration;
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
          mayFail: (error, when) => this.expectedFailures.mayFail(error, when),
          report: (what) => this.report(what),
        }),
    );
    const pageCaches = world.random.stream("page caches");
    for (const { node } of this.servers) node.disk.pageCache = pageCaches.pick(pageCacheChoices);
    const syncedWrites = world.random.stream("synced writes");
    for (const { node } of this.servers) node.disk.offersWriteAndSync = syncedWrites.chance(0.5);
    this.#serversByName = new Map(this.servers.map((server) => [server.name, server]));
    this.observer = new ClusterObserver(this.servers, (path) => world.trace.count(path));
    this.invariants = new Invariants(this.observer, this.#losses, (id) => this.isCorrupt(id));
    const { busyMs, faultsUntilMs } = configuration.timing;
    this.#corruption = new CorruptionInjector(world, this.observer, world.random.stream("rot"), busyMs);
    this.expectedFailures = new ExpectedFailures(world, this.#corruption, faultsUntilMs, (key) =>
      this.#isGuaranteed(key),
    );
    this.shared = this.#share();
    const client = (name: string, loop: ConstructorParameters<typeof SimClient>[3]) =>
      new SimClient(name, world, this.shared, loop);
    const administrator = client("admin", adminLoop);
    this.kafka = configuration.kafka && new KafkaWorkload(this, configuration.kafka);
    this.tiered = configuration.tiered && new TieredWorkload(this, configuration.tiered);
    const { delivery, fleet } = configuration;
    this.delivery = (delivery && new DeliveryWorkload(this, delivery)) ?? (fleet && new FleetWorkload(this, fleet));
    this.#killableClients = [
      ...configuration.producers.map((plan, at) => client(`producer-${at}`, producerLoop(plan))),
      ...configuration.consumers.map((plan, at) => client(`consumer-${at}`, consumerLoop(plan))),
      ...(this.kafka?.clients ?? []),
      ...(this.tiered?.clients ?? []),
      ...(this.delivery?.clients ?? []),
    ];
    this.security = configuration.security && new SecurityWorkload(this, configuration.security);
    this.clients = [
      administrator,
      ...this.#killableClients,
      client("operator", uncleanElectionLoop),
      client("balancer", balancerLoop(this)),
      ...(this.security?.clients ?? []),
    ];
    this.groups = configuration.groups && new GroupWorkload(this, configuration.groups);
  }

  /** Call it after every event. @param ran the machine whose code ran. */
  observe(ran: string | undefined): void {
    for (const server of this.servers) server.watch();
    const server = ran === undefined ? undefined : this.#serversByName.get(ran);
    if (server !== undefined) this.invariants.observe(server);
  }

  /** Completed client operations. */
  get operations(): number {
    return this.#operations;
  }

  /** Records that were acknowledged. */
  get acknowledged(): number {
    const { events } = this.history;
    while (this.#countedEvents < events.length)
      this.#acknowledged += acknowledgedBy(events[this.#countedEvents++] as HistoryEvent);
    return this.#acknowledged;
  }

  /** Whether a replica of this partition holds injected corruption that is not yet repaired. */
  isCorrupt(id: PartitionId): boolean {
    return this.#corruption.isUnrepaired(id);
  }

  /** Corrupts every replica of some partition, as soon as one allows it. */
  corruptAllReplicas(): void {
    this.#corruption.spread();
  }

  /** Restarts the invariant checks, after the whole cluster has gone back in time. `observer` then stays stale. */
  resetInvariants(): void {
    const observer = new ClusterObserver(this.servers, () => {});
    this.invariants = new Invariants(
      observer,
      this.#losses,
      (id) => this.isCorrupt(id),
      bucketHolds(this.world.objectStore),
    );
  }

  /** Checks S5. Call it after the final read, which makes each leader find its corrupt batches. */
  awaitRepairs(withinMs: number): Promise<void> {
    return this.pollUntil("repaired", () => this.#corruption.unreadable, withinMs);
  }

  get faultContext(): FaultContext {
    return {
      world: this.world,
      history: this.history,
      servers: this.servers,
      observer: this.observer,
      clients: [...this.#killableClients, ...(this.groups?.members ?? [])],
      corruption: this.#corruption,
      losses: this.#losses,
      capacityBytes,
      openFilesMax,
      atTopicChange: (act) => {
        this.#atTopicChange = act;
      },
      random: this.world.random.stream("faults"),
    };
  }

  async awaitHealthy(withinMs: number): Promise<void> {
    await this.pollUntil("healthy", () => whyUnhealthy(this.observer, (id) => this.isCorrupt(id)), withinMs);
  }

  /** Waits until the cluster is healthy, and from then on treats stale responses as violations. */
  async awaitStable(withinMs: number): Promise<void> {
    await this.awaitHealthy(withinMs);
    this.#isStable = true;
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
  async waitFor(problem: string, condition: () => boolean): Promise<void> {
    const { world } = this;
    const deadlineMs = world.nowMs + finishMsMax;
    await world.runUntil(() => condition() || world.nowMs > deadlineMs);
    if (!condition()) throw new SimulationError(world.seed, world.nowMs, problem);
  }

  /**
   * Polls until `missing` returns undefined.
   * @throws {SimulationError} with its last result on timeout.
   */
  async pollUntil(what: string, missing: () => string | undefined, withinMs: number): Promise<void> {
    const { world } = this;
    const deadlineMs = world.nowMs + withinMs;
    for (let found = missing(); found !== undefined; found = missing()) {
      if (world.nowMs >= deadlineMs)
        throw new SimulationError(world.seed, world.nowMs, `not ${what} within ${withinMs} ms: ${found}`);
      await world.runFor(pollMs);
    }
  }

  #isGuaranteed(key: string): boolean {
    for (const topic of this.observer.committed?.image.topics.values() ?? []) {
      const partition = key.startsWith(topic.topicId)
        ? topic.partitions.get(Number(key.slice(topic.topicId.length + 1)))
        : undefined;
      if (partition !== undefined) return this.#losses.isGuaranteed(topic, partition);
    }
    // The topic was deleted.
    return false;
  }

  #lostPartitions(): readonly PartitionId[] {
    const { observer, world, configuration } = this;
    if (world.nowMs < configuration.timing.faultsUntilMs || !observer.servers.every(({ isUp }) => isUp)) return [];
    return [...(observer.committed?.image.topics.values() ?? [])].flatMap((topic) => {
      // An eligible replica is only paused. It has every record, and will lead.
      const lost = [...topic.partitions].filter(
        ([, image]) =>
          image.leader === undefined && image.eligibleReplicas.length === 0 && !this.#losses.isGuaranteed(topic, image),
      );
      return lost.map(([partition]) => ({ topicId: topic.topicId, partition }));
    });
  }

  #isCoordinator(groupId: string, address: string, seenBy: "quorum" | "itself"): boolean {
    const host = hostOf(address)!;
    const own = this.#serversByName.get(host)?.view?.broker?.metadata;
    const image = (seenBy === "quorum" ? this.observer.committed : own)?.image;
    const partitions = image && offsetsTopicOf(image)?.partitions;
    const leader = partitions?.get(partitionForId(groupId, partitions.size))?.leader;
    return leader !== undefined && hostOf(image!.brokers.get(leader)!.addresses[0]!) === host;
  }

  #share(): SharedState {
    let [processes, producers, values] = [0, 0, 0];
    return {
      world: this.world,
      history: this.history,
      configuration: this.configuration,
      topics: this.topics,
      timestamps: new Map(),
      wasCorrupted: (topicId, partition) => this.#corruption.has(topicId, partition),
      mayHaveLostData: (key) => {
        const id = this.topics.partitionOf(key);
        return this.#corruption.has(id.topicId, id.partition) || !this.#isGuaranteed(partitionKey(id));
      },
      mayBeStale: () => this.servers.length > 1 && !this.#isStable,
      partitionCountOf: ({ topicId }) =>
        (topicId && this.observer.committed?.image.topics.get(topicId)?.partitions.size) || 0,
      isDroppedEverywhere: (topicId) =>
        this.servers.every(({ view }) => view?.broker?.metadata.image.topics.has(topicId) !== true),
      isAppliedEverywhere: ({ topicId }, durability) =>
        topicId === undefined ||
        this.servers.every(({ view }) => {
          const topic = view?.broker?.metadata.image.topics.get(topicId);
          return topic === undefined || topic.config.durability === durability;
        }),
      lostPartitions: () => this.#lostPartitions(),
      isCoordinator: (groupId, address, seenBy) => this.#isCoordinator(groupId, address, seenBy),
      report: (what) => this.report(what),
      nextProcess: () => processes++,
      nextProducer: () => producers++,
      nextValue: () => values++,
      mayConnect: () => this.security?.isSetUp ?? true,
      isOver: () => this.#isOver,
      beforeTopicChange: () => {
        const act = this.#atTopicChange;
        this.#atTopicChange = () => {};
        act();
      },
      countOperation: () => {
        this.#operations++;
      },
      committed: (key, offset) => {
        const { topic, topicId, partition } = this.topics.partitionOf(key);
        // For a recreated topic, it is unknown which incarnation acked.
        if (!topic.plan.isRecreated) this.invariants.acknowledged({ topicId, partition }, offset);
      },
    };
  }
}

/**
 * How many disks must have fsynced a record before its ack.
 * @param hexId the topic id in hex.
 */
function copiesOf(topics: Topics, hexId: string): number {
  const topic = topics.all.find(
    ({ topicId }) => topicId !== undefined && Buffer.from(topicId, "base64url").toString("hex") === hexId,
  );
  return topic?.plan.durability === "fsync" && !topic.plan.isAltered ? topic.plan.inSyncMin : 0;
}
