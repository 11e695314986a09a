// Hosts a shard (a coordinator's in-memory state) for each partition of an internal topic that this broker leads:
// loads it on election, unloads it when the leadership ends, and tells it about metadata changes.

import type { CoordinatorAddress } from "@varve/api";
import { CompactionAdvice, type CoordinatorLog, partitionForId } from "@varve/coordinators";
import { brokerAddress, type MetadataImage, stateTopicOf, type TopicImage } from "@varve/metadata";
import { ClusterError, type Failure, failureOf, type ListenerId } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import {
  type Holder,
  type LimitUse,
  type Logger,
  type MemoryOwner,
  type MemoryUse,
  type StateLimitName,
  shedLargestFirst,
  sleep,
  type Timer,
  totalUse,
} from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import type { LocalFinding } from "../health-sources.ts";
import type { AppliedMetadata } from "../metadata/applied-metadata.ts";
import { closedFailure } from "../partitions.ts";
import { belowMinInSync, coordinatorLog } from "./coordinator-log.ts";
import { slowLoadFinding, unloadableFinding } from "./state-findings.ts";
import { createStateTopic, missingReplicas, type StateTopic } from "./state-topic.ts";

export interface HostedShard {
  /**
   * Aborts when this shard closes, for whatever reason. If the broker still leads the partition, it then
   * loads the shard again.
   */
  readonly signal: AbortSignal;
  /** Called after this shard has loaded, and when a topic or partition was created or deleted. */
  topicsChanged?(): void;
  /** Called after this shard has loaded, and when a broker registered, changed its state or was removed. */
  brokersChanged?(): void;
  close(reason: string): void;
}

export interface ShardSource<Shard> {
  readonly topic: StateTopic;
  /** The plural noun by which log lines name what the coordinator stores, such as "groups". */
  readonly entries: string;
  count(shard: Shard): number;
  /**
   * Returns the approximate size of a shard. If this method is given, a log that is mostly garbage is
   * compacted early.
   */
  liveBytes?(shard: Shard): number;
  load(log: CoordinatorLog, place: { readonly partition: number; readonly leaderEpoch: number }): Promise<Shard>;
}

/** The backoff before retrying a failed load of a shard, or a failed reassignment of its partition. */
const retryBackoffMs = 2_000;
/** Health reports a load that has been reading its log for this long. */
const slowLoadMs = 5_000;

interface Load {
  readonly kind: "loading";
  readonly partition: Partition;
  readonly leadership: Leadership;
  /** The error for all calls during the load. Their retries would spend more time on stack traces than it gets. */
  error?: ClusterError;
  /** Since when the log is being read. Before that, the load waits for the ISR or for memory. */
  readingSinceMs?: number;
}

type Slot<Shard> =
  | { readonly kind: "loaded"; readonly shard: Shard; readonly log: CoordinatorLog }
  | Load
  | { readonly kind: "failed"; readonly reason: string };

export class ShardHost<Shard extends HostedShard> {
  readonly #context: BrokerContext;
  readonly #logger: Logger;
  readonly #source: ShardSource<Shard>;
  readonly #lifetime = new AbortController();
  /** One abort controller for each shard that is loading or loaded. Aborting it unloads the shard. */
  readonly #unloads = new Set<AbortController>();
  readonly #slots = new Map<Partition, Slot<Shard>>();
  /** The error of the latest failed load of a shard, by leadership. It is kept during a retry. */
  readonly #failures = new WeakMap<Leadership, Failure>();
  #creation: Promise<TopicImage> | undefined;
  #isReassigning = false;
  #retry: Timer | undefined;

  constructor(context: BrokerContext, logger: Logger, source: ShardSource<Shard>) {
    this.#context = context;
    this.#logger = logger;
    this.#source = source;
  }

  /** The metadata of the coordinator's internal topic, or undefined until that topic is created. */
  get topic(): TopicImage | undefined {
    return stateTopicOf(this.#context.metadata.image, this.#source.topic.name);
  }

  /** Starts loading and unloading shards as this broker gains and loses their partitions' leadership, until `close`. */
  start(metadata: AppliedMetadata): void {
    this.#context.health.add(() => this.#findings());
    this.#follow(metadata).catch(failureOf);
  }

  /**
   * Returns the coordinator's internal topic, and creates it if it is missing.
   * @throws {ClusterError}
   */
  ensureTopic(): TopicImage | Promise<TopicImage> {
    const topic = this.topic;
    if (topic !== undefined) return topic;
    this.#creation ??= createStateTopic(this.#context, this.#source.topic, this.#lifetime.signal).finally(() => {
      this.#creation = undefined;
    });
    return this.#creation;
  }

  /**
   * Finds the broker that coordinates `id`, such as a group id or a transactional id. Creates the internal topic
   * if it is missing.
   * @throws {ClusterError}
   */
  async find(id: string, listener: ListenerId): Promise<CoordinatorAddress> {
    const { name, partitions } = await this.ensureTopic();
    const partition = partitionForId(id, partitions.size);
    const nodeId = partitions.get(partition)!.leader;
    const address =
      nodeId === undefined ? undefined : brokerAddress(this.#context.metadata.image.brokers.get(nodeId), listener);
    if (nodeId !== undefined && address !== undefined) return { nodeId, address };
    throw new ClusterError("COORDINATOR_NOT_AVAILABLE", `${name}-${partition} has no leader on this listener`);
  }

  /**
   * Returns the loaded shard of a partition of the internal topic.
   * @throws {ClusterError} NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE
   */
  shard(partition: number): Shard {
    const slot = this.#ensureSlot(partition);
    if (slot?.kind === "loaded") return slot.shard;
    const name = `${this.#source.topic.name}-${partition}`;
    if (slot === undefined) {
      const local = this.topic && this.#context.partitions.get({ topicId: this.topic.topicId, partition });
      const problem =
        (local && closedFailure(local)?.message) ?? `broker ${this.#context.nodeId} does not lead ${name}`;
      throw new ClusterError("NOT_COORDINATOR", problem);
    }
    const reason = slot.kind === "failed" ? slot.reason : belowMinInSync(slot.partition, slot.leadership)?.message;
    if (slot.kind === "loading" && reason === undefined) {
      slot.error ??= new ClusterError("COORDINATOR_LOAD_IN_PROGRESS", `${name} is loading`);
      throw slot.error;
    }
    throw new ClusterError("COORDINATOR_NOT_AVAILABLE", `${name} cannot be loaded: ${reason}`);
  }

  /** Returns the shard of a partition of the internal topic, or undefined if it is not loaded here. */
  loadedShard(partition: number): Shard | undefined {
    const slot = this.#ensureSlot(partition);
    return slot?.kind === "loaded" ? slot.shard : undefined;
  }

  /** Why the coordinator of a partition of the internal topic cannot write to its log at present, if it cannot. */
  writeProblem(partition: number): string | undefined {
    const slot = this.#ensureSlot(partition);
    return slot?.kind === "loaded" ? slot.log.unwritable?.message : undefined;
  }

  isLoading(partition: number): boolean {
    return this.#ensureSlot(partition)?.kind === "loading";
  }

  close(): void {
    const reason = "the broker is shutting down";
    this.#lifetime.abort(new ClusterError("NOT_COORDINATOR", reason));
    for (const unload of this.#unloads) unload.abort(this.#lifetime.signal.reason);
    this.#retry?.cancel();
    for (const shard of this.shards()) shard.close(reason);
  }

  shards(): Shard[] {
    return this.loaded().map(([, shard]) => shard);
  }

  /** The shards that are loaded on this broker, each with its partition number. */
  loaded(): [number, Shard][] {
    return [...this.#slots].flatMap(([{ id }, slot]) => (slot.kind === "loaded" ? [[id.partition, slot.shard]] : []));
  }

  /**
   * Counts the loaded coordinator state in the memory budget of this broker, and of the brokers that would inherit
   * it in a failover.
   */
  reportMemory(
    owner: MemoryOwner,
    use: (shard: Shard) => MemoryUse,
    holders: (shard: Shard) => Iterable<Holder>,
    shed: (shard: Shard, bytes: number) => number = () => 0,
  ): void {
    const slots = this.#slots;
    this.#context.memory.add(owner, {
      use: () => totalUse(slots.values(), (slot) => (slot.kind === "loaded" ? use(slot.shard) : { heapBytes: 0 })),
      *led() {
        for (const [{ id }, slot] of slots) if (slot.kind === "loaded") yield [id, use(slot.shard)];
      },
      *holders() {
        for (const slot of slots.values()) if (slot.kind === "loaded") yield* holders(slot.shard);
      },
      shed: (bytes) => shedLargestFirst(this.shards(), bytes, use, shed),
    });
  }

  /** Reports to metrics and health how much of a limit each loaded partition of the internal topic uses. */
  watchLimit(limit: StateLimitName, use: (shard: Shard) => Omit<LimitUse, "place">): void {
    this.#context.limits.watch(limit, () =>
      this.loaded().map(([partition, shard]) => ({ place: `${this.#source.topic.name}-${partition}`, ...use(shard) })),
    );
  }

  *#findings(): Iterable<LocalFinding> {
    const { topic } = this;
    if (topic === undefined) return;
    for (const partition of topic.partitions.keys()) {
      const led = this.#context.partitions.led({ topicId: topic.topicId, partition }, undefined);
      const failure = led.kind === "failed" ? undefined : this.#failures.get(led.leadership);
      if (failure !== undefined) yield unloadableFinding(topic.name, this.#source.topic.feature, partition, failure);
    }
    for (const [{ id, log }, slot] of this.#slots) {
      if (slot.kind !== "loading" || slot.readingSinceMs === undefined) continue;
      const ageMs = this.#context.clock.monotonicMs() - slot.readingSinceMs;
      if (ageMs >= slowLoadMs) yield slowLoadFinding(this.#source.topic, id.partition, log.byteLength, ageMs);
    }
  }

  async #follow(metadata: AppliedMetadata): Promise<void> {
    for (;;) {
      const { image: before, index } = metadata;
      this.#reconcile();
      await metadata.waitImage(index + 1, this.#lifetime.signal);
      this.#notifyShards(before, metadata.image);
    }
  }

  /**
   * Tells each loaded partition's coordinator that brokers or topics have changed. This is not part of `#follow`,
   * whose suspended frame would keep the last coordinator's state in memory after it is unloaded.
   */
  #notifyShards(before: MetadataImage, { brokers, topicIds, partitionCount }: MetadataImage): void {
    if (brokers !== before.brokers) for (const shard of this.shards()) shard.brokersChanged?.();
    if (topicIds === before.topicIds && partitionCount === before.partitionCount) return;
    for (const shard of this.shards()) shard.topicsChanged?.();
  }

  /**
   * Loads the shard of each partition that this broker leads, and adds missing replicas. A shard loads
   * without waiting for a request, since its timeouts and expiry must run anyway.
   */
  #reconcile(): void {
    const { metadata, nodeId, link } = this.#context;
    for (const [partition, { leader }] of this.topic?.partitions ?? []) {
      if (leader === nodeId && this.#ensureSlot(partition) === undefined) this.#reconcileLater();
    }
    const changes = missingReplicas(metadata.image, nodeId, this.#source.topic);
    if (changes.length === 0 || this.#isReassigning) return;
    this.#isReassigning = true;
    void link
      .reassignPartitions(changes, this.#lifetime.signal)
      .catch(failureOf)
      .then(() => {
        this.#isReassigning = false;
        this.#reconcileLater();
      });
  }

  #reconcileLater(): void {
    if (this.#lifetime.signal.aborted) return;
    this.#retry ??= this.#context.clock.setTimer(retryBackoffMs, () => {
      this.#retry = undefined;
      this.#reconcile();
    });
  }

  /**
   * Returns whether a partition's shard is loaded, loading or failed, and starts loading it if needed.
   * Undefined if this broker does not lead the partition.
   */
  #ensureSlot(partition: number): Slot<Shard> | undefined {
    const { partitions } = this.#context;
    const topic = this.topic;
    const state = topic?.partitions.get(partition);
    if (topic === undefined || state === undefined || this.#lifetime.signal.aborted) return undefined;
    // Roles change before the image is published. Matching the epoch ensures that the image has
    // every topic that the previous coordinator knew, so a missing topic is a deleted one.
    const led = partitions.led({ topicId: topic.topicId, partition }, state.leaderEpoch);
    if (led.kind === "failed") return undefined;
    if (!this.#slots.has(led.partition)) void this.#host(led.partition, led.leadership);
    return this.#slots.get(led.partition);
  }

  /**
   * Loads the shard of a partition that this broker leads, and keeps it until the leadership ends or the
   * shard closes.
   */
  async #host(partition: Partition, leadership: Leadership): Promise<void> {
    const fields = { partition: partition.id.partition, leaderEpoch: leadership.leaderEpoch };
    const { entries, count, liveBytes } = this.#source;
    const unload = new AbortController();
    const { signal } = unload;
    // Every write reads `signal.aborted`, which is slow on the result of `AbortSignal.any`.
    this.#unloads.add(unload);
    let shard: Shard | undefined;
    const ended = () => {
      const reason = `broker ${this.#context.nodeId} no longer leads ${this.#source.topic.name}-${fields.partition}`;
      unload.abort(new ClusterError("NOT_COORDINATOR", reason));
      shard?.close(reason);
    };
    const stopListening = leadership.listen({ appended() {}, watermarksMoved() {}, ended });
    const load: Load = { kind: "loading", partition, leadership };
    this.#slots.set(partition, load);
    let endLoad: (() => void) | undefined;
    const beginLoad = async () => {
      endLoad ??= await this.#context.shardLoads.begin(partition.id, partition.log.byteLength, signal);
      load.readingSinceMs ??= this.#context.clock.monotonicMs();
    };
    try {
      const log = coordinatorLog(this.#context, partition, leadership, signal, undefined, beginLoad);
      try {
        shard = await this.#source.load(log, fields);
      } finally {
        endLoad?.();
      }
      signal.throwIfAborted();
      const closed = shard.signal;
      closed.throwIfAborted();
      this.#failures.delete(leadership);
      this.#slots.set(partition, { kind: "loaded", shard, log });
      if (liveBytes !== undefined) {
        const [advice, loaded] = [new CompactionAdvice(), shard];
        partition.log.adviseCompaction(() => advice.shouldCompact(partition.log.byteLength, liveBytes(loaded)));
      }
      shard.topicsChanged?.();
      shard.brokersChanged?.();
      if (count(shard) > 0) this.#logger.info(`loaded ${entries}`, { ...fields, [entries]: count(shard) });
      await new Promise<void>((resolve) => closed.addEventListener("abort", () => resolve()));
      if (count(shard) > 0)
        this.#logger.info(`unloaded ${entries}`, { ...fields, reason: failureOf(closed.reason).message });
    } catch (error) {
      const { code, message: reason } = failureOf(error);
      if (signal.aborted) return;
      // A rejected disk read usually succeeds on a retry; corrupt or unknown records need an operator.
      this.#logger[code === "KAFKA_STORAGE_ERROR" ? "warn" : "error"](`failed to load ${entries}`, {
        ...fields,
        reason,
      });
      this.#failures.set(leadership, { code, message: reason });
      this.#slots.set(partition, { kind: "failed", reason });
      await sleep(this.#context.clock, retryBackoffMs, signal).catch(failureOf);
    } finally {
      ended();
      stopListening();
      partition.log.adviseCompaction(undefined);
      this.#unloads.delete(unload);
      this.#slots.delete(partition);
      this.#reconcileLater();
    }
  }
}
