// A broker's share of one mirror: copies the partitions that it leads or, during a failover (a promotion), prepares
// them to become writable.

import type { CopyLimit, CopyReport, MirrorPoll, SourceTopic } from "@varve/api";
import { mirrorOf } from "@varve/metadata";
import { ClusterError, failureOf, invariant, isStateTopic, type NodeId, offsetZero, partitionKey } from "@varve/model";
import type { Partition } from "@varve/partition";
import { sleep } from "@varve/runtime";
import { describeSource, type MirrorContext } from "../context.ts";
import { stageOf } from "../stages.ts";
import { copyOnce, type FetchTarget } from "./lane.ts";
import { PartitionCopy } from "./partition-copy.ts";

/** One fetch loop, for some of the partitions that have the same leader in the source. */
interface Lane {
  readonly leader: NodeId;
  targets: readonly FetchTarget[];
}

const planIntervalMs = 250;
const describeIntervalMs = 1_000;
/** How often the source's metadata is reloaded for a topic that it has not listed for a while. */
const goneIntervalMs = 15_000;
const lanePartitionsMax = 500;
/**
 * The minimum number of parallel fetch loops per source broker, so that one response is appended
 * while another is in flight.
 */
const lanesMin = 2;
/**
 * The byte limits of fetches from the source: `all` is shared by the fetches in flight, and `min`
 * and `max` bound each. The fetches of all mirrors also share the broker's memory for mirrors.
 */
const fetchBytes = { all: 33_554_432, min: 262_144, max: 6_291_456 };
const internalReadsMax = 16;
const internalReadBytes = 1_048_576;

export class Copier {
  readonly #context: MirrorContext;
  readonly #copies = new Map<Partition, PartitionCopy>();
  readonly #lanes = new Map<string, Lane>();
  readonly #limits = new Map<string, CopyLimit>();
  #topics = new Map<string, SourceTopic>();
  /**
   * The monotonic time at which the source's metadata was last read. Infinite during a read, so
   * that no second read starts.
   */
  #describedMs = Number.NEGATIVE_INFINITY;
  /** The error of the last attempt to read the source cluster's metadata, if it failed. */
  #failure: ClusterError | undefined;
  /** Resolves when partitions are next assigned to fetch loops. Idle loops wait for it. */
  #planned: PromiseWithResolvers<void> = Promise.withResolvers();

  constructor(context: MirrorContext) {
    this.#context = context;
  }

  /** Copies the mirror's partitions that this broker leads, until the context's signal aborts. */
  async run(): Promise<void> {
    const { ports, signal } = this.#context;
    try {
      for (;;) {
        this.#plan();
        await sleep(ports.clock, planIntervalMs, signal);
      }
    } finally {
      this.#planned.resolve();
    }
  }

  poll({ limits }: MirrorPoll): CopyReport[] {
    for (const limit of limits) this.#limits.set(partitionKey(limit.id), limit);
    this.#plan();
    return Array.from(this.#copies.values(), ({ report }) => report);
  }

  #plan(): void {
    const { host, mirror, signal } = this.#context;
    for (const [partition, { log }] of this.#copies) {
      const led = partition.led(undefined);
      if (led.kind === "failed" || led.leadership !== log.leadership) this.#copies.delete(partition);
    }
    for (const partition of host.partitions.all()) {
      if (this.#copies.has(partition) || !this.#leadsForMirror(partition)) continue;
      const problem = () => (this.#leadsForMirror(partition) ? undefined : "its mirror has changed");
      this.#copies.set(partition, new PartitionCopy(this.#context, host.copyTo(partition, problem, signal)));
    }
    if (mirror.promoting) for (const copy of this.#copies.values()) void this.#seal(copy);
    else if (!mirror.paused) this.#assignLanes();
    this.#planned.resolve();
    this.#planned = Promise.withResolvers();
  }

  /**
   * Whether this broker should copy the partition for this mirror: it is the leader in the epoch that
   * the metadata shows, and the mirror has not been replaced or begun a failover since this copier
   * started.
   */
  #leadsForMirror(partition: Partition): boolean {
    const { host, mirror } = this.#context;
    if (partition.config["mirror.name"] !== mirror.name) return false;
    const { image } = host.metadata;
    const current = mirrorOf(image, mirror.name);
    const state = image.topics.get(partition.id.topicId)?.partitions.get(partition.id.partition);
    const isCurrent = current?.id === mirror.id && current.promoting === mirror.promoting;
    // Roles change before the image is published, so the leader epoch must match the image's too.
    return isCurrent && state !== undefined && partition.led(state.leaderEpoch).kind === "leader";
  }

  async #seal(copy: PartitionCopy): Promise<void> {
    if (copy.isSealed || copy.isBusy) return;
    copy.isBusy = true;
    try {
      await copy.seal();
    } catch (error) {
      const { code, message } = failureOf(error);
      await copy.fail(new ClusterError(code, message));
    } finally {
      copy.isBusy = false;
    }
  }

  #assignLanes(): void {
    const groups = new Map<string, { leader: NodeId; targets: FetchTarget[] }>();
    for (const copy of this.#copies.values()) {
      const found = copy.partition.config["mirror.paused"] === "" ? this.#locate(copy) : undefined;
      if (found === undefined) continue;
      const key = `${found.leader} ${found.target.below === undefined} ${found.target.isInternal}`;
      if (!groups.has(key)) groups.set(key, { leader: found.leader, targets: [] });
      groups.get(key)!.targets.push(found.target);
    }
    for (const lane of this.#lanes.values()) lane.targets = [];
    for (const [key, { leader, targets }] of groups) {
      const count = Math.max(lanesMin, Math.ceil(targets.length / lanePartitionsMax));
      for (const [index, share] of Map.groupBy(targets, (_, at) => at % count)) {
        const lane = this.#lanes.get(`${key} ${index}`);
        if (lane === undefined) void this.#runLane(`${key} ${index}`, { leader, targets: share });
        else lane.targets = share;
      }
    }
  }

  #locate(copy: PartitionCopy): { leader: NodeId; target: FetchTarget } | undefined {
    const { id, topicName, config } = copy.partition;
    const topic = this.#topics.get(config["mirror.source.id"]);
    const { leader, leaderEpoch = 0 } = topic?.partitions[id.partition] ?? {};
    const isGone = topic === undefined && this.#failure === undefined && copy.report.problem !== "";
    if (leader === undefined || copy.isFailing) void this.#describe(isGone ? goneIntervalMs : describeIntervalMs);
    if (topic === undefined || leader === undefined) {
      if (copy.isReady)
        void copy.fail(this.#failure ?? new ClusterError("LEADER_NOT_AVAILABLE", "it has no leader in the source"));
      return undefined;
    }
    const source = { id: { topicId: topic.topicId, partition: id.partition }, topicName, leaderEpoch };
    const { host, mirror } = this.#context;
    // The copy gets a growth's points together with its partitions, and no record past them before that.
    const localCount = host.metadata.image.topics.get(id.topicId)?.partitions.size ?? 0;
    if (topic.growths !== undefined && topic.partitions.length > localCount) return undefined;
    const followsCuts = stageOf(host.metadata.image, mirror, topicName) !== "records";
    const noCut = { id, startOffset: offsetZero, endOffset: offsetZero };
    copy.limit = followsCuts ? (this.#limits.get(partitionKey(id)) ?? noCut) : undefined;
    const below = copy.limit?.endOffset;
    return { leader, target: { copy, source, below, isInternal: isStateTopic(topicName, config) } };
  }

  async #describe(intervalMs: number): Promise<void> {
    const { clock } = this.#context.ports;
    if (clock.monotonicMs() < this.#describedMs + intervalMs) return;
    this.#describedMs = Number.POSITIVE_INFINITY;
    try {
      const { topics } = await describeSource(this.#context);
      this.#topics = new Map(topics.map((topic) => [topic.topicId, topic]));
      this.#failure = undefined;
    } catch (error) {
      const { code, message } = failureOf(error);
      this.#failure = new ClusterError(code, message);
      if (code === "INCONSISTENT_CLUSTER_ID") this.#topics.clear();
    }
    this.#describedMs = clock.monotonicMs();
  }

  async #runLane(key: string, lane: Lane): Promise<void> {
    const { memory } = this.#context.host;
    this.#lanes.set(key, lane);
    memory.sharers += 1;
    for (let round = 0; lane.targets.length > 0 && !this.#context.signal.aborted; round += 1) {
      const ready = lane.targets.filter(({ copy }) => copy.isReady);
      // Earlier entries are served first, so each gets its turn at the front.
      const rotated = [...ready.slice(round % ready.length), ...ready.slice(0, round % ready.length)];
      const { share } = memory;
      const targets = boundInternalReads(rotated, share);
      const maxBytes = Math.min(
        fetchBytes.max,
        Math.max(fetchBytes.min, Math.min(share, Math.floor(fetchBytes.all / this.#lanes.size))),
      );
      for (const { copy } of targets) {
        invariant(!copy.isBusy, "two fetches of a mirror would append to one log");
        copy.isBusy = true;
      }
      const hasFetched = await copyOnce(this.#context, lane.leader, targets, maxBytes);
      for (const { copy } of targets) copy.isBusy = false;
      if (!hasFetched && !this.#context.signal.aborted) await this.#planned.promise;
    }
    this.#lanes.delete(key);
    memory.sharers -= 1;
  }
}

/**
 * Limits how many partitions of internal topics a mirror fetches at once, since each needs a request
 * of its own.
 */
function boundInternalReads(targets: readonly FetchTarget[], bytesMax: number): readonly FetchTarget[] {
  const readsMax = Math.min(internalReadsMax, Math.max(1, Math.floor(bytesMax / internalReadBytes)));
  let reads = 0;
  return targets.filter(({ copy, below, isInternal }) => !isInternal || !copy.needsFetch(below) || ++reads <= readsMax);
}
