// Replication-only brokers on simulated disks, with a scripted controller.
// witness.ts checks all replicas after every event.

import type { InSyncChange } from "@varve/api";
import { type LogStore, type LogStoreOptions, openLogStore } from "@varve/log";
import type { MetadataImage } from "@varve/metadata";
import {
  ClusterError,
  defaults,
  type Failure,
  type NodeId,
  serverConfigTable,
  type TopicConfig,
  toOffset,
  topicConfigTable,
  toTopicId,
  uuidToText,
} from "@varve/model";
import { Partition } from "@varve/partition";
import { BatchBuilder } from "@varve/record";
import { Allowance, sleep } from "@varve/runtime";
import { nodeCompression } from "@varve/runtime/node";
import {
  createWorld,
  noFaults,
  type Random,
  type SimNode,
  type SimPorts,
  type World,
  type WorldFaults,
} from "@varve/sim";
import { outcomeAfterRetry } from "../../src/controller-link/controller-link.ts";
import { Partitions } from "../../src/partitions.ts";
import { Replication } from "../../src/replication/replication.ts";
import { applyTopicConfig } from "../../src/replication/topic-config.ts";
import { partitionId, ScriptedController } from "./controller.ts";
import { Pipe, type Wired, Wires } from "./wires.ts";
import { type Batch, batchesIn, Copy, Witness } from "./witness.ts";

export const topicId = toTopicId("AAAAAAAAAAAAAAAAAAAAAQ");
export const lagTimeMaxMs = 1_000;

const signal = new AbortController().signal;
const turn = (): Promise<void> => new Promise((done) => setImmediate(done));

const logOptions: Omit<LogStoreOptions, "nodeId" | "configOf"> = {
  clusterId: "cluster",
  journalFiles: 3,
  journalFileBytes: 65_536,
  journalWaitingBytesMax: 32_768,
  tailBytesMax: 8_192,
  openFilesMax: 64,
  diskFreeBytesMin: 0,
  retentionCheckMs: 60_000,
  producerExpiryMs: 86_400_000,
  scrubBytesPerSecond: 0,
  onDiskFailure: (error) => {
    throw error;
  },
};

/** One incarnation of one broker. */
interface Incarnation {
  readonly ports: SimPorts;
  readonly incarnation: string;
  readonly partitions: Partitions;
  readonly replication: Replication;
  readonly logs: LogStore;
  /** Metadata reaches the broker in order. */
  readonly news: Pipe;
  image: MetadataImage | undefined;
  /** The latest published image. A disconnected broker may skip straight to it. */
  latest: MetadataImage | undefined;
}

export interface ClusterOptions {
  readonly seed: number;
  readonly brokers: number;
  readonly partitions: number;
  readonly config?: Partial<TopicConfig>;
  readonly faults?: WorldFaults;
}

export class ReplicaCluster {
  readonly world: World;
  readonly controller: ScriptedController;
  readonly witnesses: readonly Witness[];
  readonly ids: readonly NodeId[];
  readonly config: TopicConfig;
  readonly wires: Wires;
  readonly random: Random;
  /** Of a message between brokers, and to and from the controller. */
  delayMs: () => number = () => 1;
  /** ISR changes whose request or response is lost. */
  lossOfRequests = 0;
  /** Applies the next ISR change and loses its response. The broker then retries it. */
  losesNextResponse = false;
  /** Brokers whose first metadata predates their registration. */
  lagOfControllers = 0;
  acknowledged = 0;
  /** Deletions of records that were acknowledged. */
  deletions = 0;
  readonly #incarnations = new Map<NodeId, Incarnation>();
  /** The simulated time until which each broker gets no metadata. */
  readonly #deafUntilMs = new Map<NodeId, number>();
  readonly #hearsAtOnce = new Set<NodeId>();
  /** Which image came when. */
  readonly #versions = new WeakMap<MetadataImage, number>();
  #published = 0;
  /** Brokers that last stopped by power loss, and so lost unsynced `durability=replicated` records. */
  readonly #lossy = new Set<NodeId>();
  #marks = 0;

  constructor(options: ClusterOptions) {
    const { seed, faults = noFaults } = options;
    this.world = createWorld({
      seed,
      turn,
      faults,
      compression: nodeCompression,
      invariants: () => this.#check(),
      unhandledRejections: (hear) => {
        process.on("unhandledRejection", hear);
        return () => process.off("unhandledRejection", hear);
      },
    });
    this.random = this.world.random.stream("cluster");
    this.config = { ...defaults(topicConfigTable), ...options.config };
    this.ids = Array.from({ length: options.brokers }, (_, at) => at + 1);
    this.witnesses = Array.from({ length: options.partitions }, (_, number) => new Witness(number));
    this.controller = new ScriptedController(topicId, this.config, (image) => this.#publish(image));
    this.controller.begin(this.ids, options.partitions);
    this.wires = new Wires(
      (node) => this.#wired(node),
      () => this.delayMs(),
    );
  }

  node(id: NodeId): SimNode {
    return this.world.node(`broker-${id}`);
  }

  isUp(id: NodeId): boolean {
    return this.#incarnations.has(id);
  }

  partition(id: NodeId, number: number): Partition | undefined {
    return this.#incarnations.get(id)?.partitions.get(partitionId(topicId, number));
  }

  /** Starts a broker that is down; it registers when its logs are open. */
  start(id: NodeId): void {
    const ports = this.node(id).boot();
    void this.#live(id, ports);
  }

  /** Resolves when all are up and registered. */
  async startAll(): Promise<void> {
    for (const id of this.ids) if (!this.node(id).alive) this.start(id);
    await this.world.runUntil(() => this.ids.every((id) => this.isUp(id)), 60_000);
  }

  /** @param unsynced whether a power loss drops all unsynced writes, or a random part. */
  kill(id: NodeId, death: "process" | "power", unsynced: "drop" | "draw" = "draw"): void {
    this.#incarnations.delete(id);
    if (death === "power") this.#lossy.add(id);
    for (const witness of this.witnesses) witness.copies.delete(id);
    this.node(id).kill(death, unsynced);
    this.wires.breakAll(id, undefined, death === "process" ? 5 : this.random.integer(1, 2_000));
  }

  /**
   * Delays metadata to the broker, which meanwhile acts on its stale image.
   * @param isAtOnce delivers the missed metadata as one delta.
   */
  deafen(id: NodeId, durationMs: number, isAtOnce = false): void {
    this.#deafUntilMs.set(id, this.world.nowMs + durationMs);
    if (isAtOnce) this.#hearsAtOnce.add(id);
    else this.#hearsAtOnce.delete(id);
  }

  /**
   * Whether a broker's power may go: with `durability=replicated`, as many replicas as
   * `min.insync.replicas` less one may lose what was acknowledged.
   */
  get maySparePower(): boolean {
    if (this.config.durability === "fsync") return true;
    if (this.controller.leastInSyncMin < 2 || !this.ids.every((id) => this.isUp(id))) return false;
    return this.witnesses.every((_, number) => this.controller.state(number).inSyncReplicas.length === this.ids.length);
  }

  /**
   * Sets `min.insync.replicas`, unless that revokes the condition of `maySparePower`. At 1, a broker
   * that has lost acked records, and not yet registered again, could become the only eligible replica.
   * @returns whether it was set.
   */
  setMinInSync(count: number): boolean {
    if (count < 2 && this.config.durability === "replicated" && this.#lossy.size > 0) return false;
    this.controller.require(count);
    return true;
  }

  /**
   * Writes a batch as a client's request with acks=all does, or acks=leader.
   * @returns false if it is rejected immediately.
   */
  write(id: NodeId, number, options: { readonly acks?: "all" | "leader"; readonly valueBytes?: number } = {}): boolean {
    const partition = this.partition(id, number);
    const led = partition?.led(undefined);
    if (partition === undefined || led?.kind !== "leader") return false;
    const isForAll = options.acks !== "leader";
    if (isForAll && led.leadership.tooFewInSync !== undefined) return false;
    const batch = this.#batch(options.valueBytes ?? 20);
    const turn = partition.whenWritable(batch.length, () => {
      const now = partition.led(undefined);
      if (now.kind !== "leader") return;
      const result = now.leadership.append(batch, 1_000);
      if (result.kind !== "appended" || !isForAll) return;
      const [stored] = batchesIn(batch) as [Batch];
      now.leadership.whenCommitted(stored.end as never, (failure) => {
        if (failure !== undefined) return;
        this.acknowledged += 1;
        this.witnesses[number]!.acknowledged(stored);
      });
    });
    return turn.kind !== "refused";
  }

  /**
   * Deletes committed records from the start on, as a client may, also from the middle of a batch.
   * @returns whether there were any.
   */
  trim(id: NodeId, number: number): boolean {
    const partition = this.partition(id, number);
    const led = partition?.led(undefined);
    if (partition === undefined || led?.kind !== "leader") return false;
    const { logStart } = partition.log;
    const { highWatermark } = led.leadership;
    if (highWatermark === logStart) return false;
    const start = this.random.integer(logStart + 1, highWatermark);
    const { leadership } = led;
    const told = (failure: Failure | undefined) => {
      if (failure !== undefined) return;
      this.deletions += 1;
      this.witnesses[number]!.deletedBelow(start);
    };
    // After a disk error, the records stay.
    const deleted = () => {
      leadership.logStartRaised();
      leadership.whenDeleted(toOffset(start), told);
    };
    partition.log.raiseLogStart(toOffset(start)).then(deleted, () => {});
    return true;
  }

  /** Whether all replicas are in the ISR, identical and fully committed. */
  get isWhole(): boolean {
    return this.witnesses.every((witness, number) => {
      const state = this.controller.state(number);
      if (state.leader === undefined || state.inSyncReplicas.length < this.ids.length) return false;
      // The leader learns of the ISR later than the controller, and rejects writes until then.
      const led = this.partition(state.leader, number)?.led(undefined);
      if (led?.kind !== "leader" || led.leadership.inSyncReplicas.length < this.ids.length) return false;
      const end = this.partition(state.leader, number)?.log.logEnd;
      const isSame = (copy: Copy) => copy.partition.highWatermark === end && copy.partition.log.logEnd === end;
      return witness.copies.size === this.ids.length && [...witness.copies.values()].every(isSame);
    });
  }

  #batch(valueBytes: number): Uint8Array {
    const builder = new BatchBuilder({ bytesTarget: 10_000, bytesMax: 10_000 }, nodeCompression);
    this.#marks += 1;
    for (let record = this.#marks % 3; record >= 0; record -= 1)
      builder.append(1_000, String(this.#marks), new Uint8Array(valueBytes));
    return builder.finish();
  }

  async #live(id: NodeId, ports: SimPorts): Promise<void> {
    const incarnation = uuidToText(ports.entropy.bytes(16));
    const logs = await openLogStore(ports, { ...logOptions, nodeId: id, configOf: () => this.config }, signal);
    const partitions = new Partitions();
    const copies: Copy[] = [];
    for (let number = 0; number < this.witnesses.length; number += 1) {
      const key = partitionId(topicId, number);
      const log = logs.get(key) ?? (await logs.create(key, "orders", this.config));
      const partition = new Partition("orders", log, this.config);
      partitions.add(partition);
      const batches: Batch[] = [];
      for (let from = log.logStart; from < log.logEnd;) {
        const read = await log.read(from, 1_000_000, log.logEnd);
        if (read.kind !== "batches") throw new Error(`a read at the log start returned ${read.kind}`);
        for (const chunk of read.chunks) batches.push(...batchesIn(chunk));
        from = read.nextOffset;
      }
      copies.push(new Copy(id, partition, batches));
    }
    const wired: Wired = {
      identity: { clusterId: "cluster", nodeId: id, incarnation },
      clock: ports.clock,
      accept: (from, stream) => replication.accept(from, stream),
    };
    const replication: Replication = new Replication({
      memory: new Allowance(2 ** 30),
      nodeId: id,
      incarnation,
      clock: ports.clock,
      logger: ports.logger,
      metrics: ports.metrics,
      connect: this.wires.connector(wired),
      partitions,
      alterInSync: (changes) => this.#alterInSync(id, ports, changes),
      lagTimeMaxMs,
      settings: defaults(serverConfigTable),
    });
    const instance: Incarnation = {
      ports,
      incarnation,
      partitions,
      replication,
      logs,
      news: new Pipe(ports.clock, () => this.delayMs()),
      image: undefined,
      latest: undefined,
    };
    this.#incarnations.set(id, instance);
    for (const [number, copy] of copies.entries()) this.witnesses[number]!.copies.set(id, copy);
    // Its first metadata may come from a controller that lags the active one.
    if (this.random.chance(this.lagOfControllers)) {
      this.#tell(id, instance, this.controller.image);
      this.deafen(id, this.random.integer(1, 300));
    }
    // Data in the page cache survives a process crash, but not a power loss.
    this.controller.register({ brokerId: id, incarnation, startedClean: !this.#lossy.delete(id) });
  }

  #wired(id: NodeId): Wired | undefined {
    const instance = this.#incarnations.get(id);
    if (instance === undefined) return undefined;
    const { ports, incarnation, replication } = instance;
    const identity = { clusterId: "cluster", nodeId: id, incarnation };
    return { identity, clock: ports.clock, accept: (from, stream) => replication.accept(from, stream) };
  }

  #publish(image: MetadataImage): void {
    for (const [id, instance] of this.#incarnations) this.#tell(id, instance, image);
  }

  #tell(id: NodeId, instance: Incarnation, image: MetadataImage): void {
    const deafMs = (this.#deafUntilMs.get(id) ?? 0) - this.world.nowMs;
    const isAtOnce = deafMs > 0 && this.#hearsAtOnce.has(id);
    instance.latest = image;
    if (!this.#versions.has(image)) this.#versions.set(image, ++this.#published);
    const hear = () => {
      const news = isAtOnce ? instance.latest! : image;
      // The broker may have received this image together with later ones.
      if (instance.image === undefined || this.#versions.get(news)! > this.#versions.get(instance.image)!)
        this.#apply(instance, news);
    };
    instance.news.put(hear, Math.max(deafMs, this.delayMs()));
  }

  /** As the applier does: what has changed, and what is led by a broker that has. */
  #apply(instance: Incarnation, image: MetadataImage): void {
    const before = instance.image;
    instance.image = image;
    instance.replication.updateBrokers(image);
    const topic = image.topics.get(topicId)!;
    if (before?.topics.get(topicId)?.config !== topic.config) applyTopicConfig(instance.partitions.all(), topic);
    for (const [number, state] of topic.partitions) {
      const isNews = before?.topics.get(topicId)?.partitions.get(number) !== state;
      const { leader } = state;
      const isElsewhere =
        leader !== undefined && before?.brokers.get(leader)?.incarnation !== image.brokers.get(leader)?.incarnation;
      if (isNews || isElsewhere)
        instance.replication.assign(instance.partitions.get(partitionId(topicId, number))!, state, image);
    }
  }

  /** Retries for a while without a response, as the controller link does. */
  async #alterInSync(
    id: NodeId,
    ports: SimPorts,
    changes: readonly InSyncChange[],
  ): Promise<ReturnType<ScriptedController["alterInSync"]>> {
    let attempts = 1;
    if (this.losesNextResponse) {
      this.losesNextResponse = false;
      await sleep(ports.clock, this.delayMs());
      this.controller.alterInSync(id, changes);
      attempts += 1;
    }
    for (; ; attempts += 1) {
      try {
        const outcomes = await this.#askOnce(id, ports, changes);
        return attempts === 1 ? outcomes : outcomes.map(outcomeAfterRetry);
      } catch (error) {
        if (this.random.chance(0.5)) throw error;
      }
    }
  }

  /** The request may be delayed, and its response lost. */
  #askOnce(
    id: NodeId,
    ports: SimPorts,
    changes: readonly InSyncChange[],
  ): Promise<ReturnType<ScriptedController["alterInSync"]>> {
    return new Promise((resolve, reject) => {
      const isLost = this.random.chance(this.lossOfRequests);
      const fate = isLost ? this.random.pick(["never comes", "comes late", "is not answered"] as const) : "is answered";
      if (isLost) {
        const lost = new ClusterError("NETWORK_EXCEPTION", "no answer");
        ports.clock.setTimer(this.delayMs() * 3, () => reject(lost));
      }
      if (fate === "never comes") return;
      const delayMs = fate === "comes late" ? this.random.integer(1, 3_000) : this.delayMs();
      this.world.after(delayMs, () => {
        const outcomes = this.controller.alterInSync(id, changes);
        if (!isLost) ports.clock.setTimer(this.delayMs(), () => resolve(outcomes));
      });
    });
  }

  #check(): void {
    for (const [number, witness] of this.witnesses.entries()) witness.check(this.controller.state(number));
  }
}
