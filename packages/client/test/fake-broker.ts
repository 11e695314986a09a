// One broker of a fake cluster. Its metadata may be stale, so it can act as leader after being
// deposed.

import type {
  BrokerDescription,
  ClusterApi,
  FetchEntry,
  FetchRequest,
  FetchResult,
  Outcome,
  ProduceEntry,
  ProduceRequest,
  ProduceResult,
  TopicDescription,
} from "@varve/api";
import type { Compression, Offset, PartitionId } from "@varve/model";
import { checkProducedBatch, readRecords, recordCountOf } from "@varve/record";
import type { Timer } from "@varve/runtime";
import { type FakePartition, failed } from "./fake-partition.ts";

/** What a broker knows of the cluster. */
export interface View {
  /** The metadata index, which is higher in a later view. */
  readonly index: number;
  readonly brokers: readonly BrokerDescription[];
  readonly topics: readonly TopicDescription[];
}

export type ProduceHook = (
  entry: ProduceEntry,
  store: () => ProduceResult,
  broker: FakeBroker,
) => ProduceResult | Promise<ProduceResult>;
export type FetchHook = (entry: FetchEntry, read: () => FetchResult, broker: FakeBroker) => FetchResult;

/** The part of `FakeCluster` that its brokers use. */
export interface BrokerHost {
  readonly view: View;
  readonly topics: ReadonlyMap<string, { readonly partitions: readonly FakePartition[] }>;
  readonly produceRequests: ProduceRequest[];
  readonly fetchRequests: FetchRequest[];
  readonly produceDelayMs: number;
  readonly rejectsAboveWatermark: boolean;
  readonly batchBytesMax: number;
  readonly compression: Compression;
  readonly onProduce: ProduceHook;
  readonly onFetch: FetchHook;
  adminOf(broker: FakeBroker): Omit<ClusterApi, keyof FakeBroker["data"]>;
  log(id: PartitionId): FakePartition | undefined;
  replicate(log: FakePartition): void;
  nowMs(): number;
  wallMs(): number;
  after(delayMs: number, act: () => void): Timer;
  sleep(delayMs: number): Promise<void>;
}

const bounds = {
  segmentBytesMax: 1_073_741_824,
  timestampType: "CreateTime",
  timestampBeforeMaxMs: Number.MAX_SAFE_INTEGER,
  timestampAfterMaxMs: Number.MAX_SAFE_INTEGER,
} as const;

export class FakeBroker {
  readonly id: number;
  address: string;
  /** The broker epoch. */
  epoch: number;
  readonly produceRequests: ProduceRequest[] = [];
  readonly fetchRequests: FetchRequest[] = [];
  lookUps = 0;
  readonly api: ClusterApi;
  readonly #cluster: BrokerHost;
  #oldView: View | undefined;
  /** Diverged copies of the logs that it wrongly believes it leads. */
  readonly #forks = new Map<FakePartition, FakePartition>();

  constructor(id: number, address: string, epoch: number, cluster: BrokerHost) {
    this.id = id;
    this.address = address;
    this.epoch = epoch;
    this.#cluster = cluster;
    this.api = { ...cluster.adminOf(this), ...this.data };
  }

  get view(): View {
    return this.#oldView ?? this.#cluster.view;
  }

  /** Stops metadata updates to this broker. */
  cutOff(): void {
    this.#oldView ??= structuredClone(this.#cluster.view);
  }

  /** Catches up with the metadata and drops diverged records. */
  catchUp(): void {
    this.#oldView = undefined;
    this.#forks.clear();
    for (const { partitions } of this.#cluster.topics.values()) for (const partition of partitions) partition.wake();
  }

  /** Another leader is about to be elected for `log`. */
  keepFork(log: FakePartition): void {
    if (this.#oldView !== undefined && log.leader === this.id && !this.#forks.has(log))
      this.#forks.set(log, log.copy());
  }

  readonly data: Pick<ClusterApi, "produce" | "fetch" | "listOffsets" | "deleteRecords"> = {
    produce: (request) => this.#produce(request),
    fetch: (request, signal) => this.#fetch(request, signal),
    deleteRecords: async (entries) =>
      entries.map(({ id, before }) => {
        const led = this.#led(id, undefined);
        if (led.kind === "failed") return led;
        led.log.logStart = before ?? led.log.end;
        return { kind: "ok", value: led.log.logStart as Offset };
      }),
    listOffsets: async (entries) =>
      entries.map(({ id, leaderEpoch, position }) => {
        const led = this.#led(id, leaderEpoch);
        return led.kind === "failed" ? led : this.#locate(led.log, position);
      }),
  };

  #locate(log: FakePartition, position: Parameters<ClusterApi["listOffsets"]>[0][number]["position"]): ListedOutcome {
    const { leaderEpoch } = log;
    const listed = (offset: number | undefined, timestampMs?: number): ListedOutcome => ({
      kind: "ok",
      value: { offset: offset as Offset | undefined, timestampMs, leaderEpoch },
    });
    if (position.kind === "earliest") return listed(log.logStart);
    // A new leader returns an error until its high watermark has caught up.
    if (log.highWatermark < log.promisedEnd) return failed("OFFSET_NOT_AVAILABLE");
    if (position.kind === "latest") return listed(log.highWatermark);
    for (const { bytes } of log.batches) {
      for (const { offset, timestamp } of readRecords(bytes, 0, this.#cluster.compression))
        if (timestamp >= position.timestampMs) return listed(offset, timestamp);
    }
    return listed(undefined);
  }

  async #produce(borrowed: ProduceRequest): Promise<readonly ProduceResult[]> {
    const cluster = this.#cluster;
    const entries = borrowed.entries.map((entry) => ({ ...entry, batch: entry.batch.slice() }));
    const request = { ...borrowed, entries };
    this.produceRequests.push(request);
    cluster.produceRequests.push(request);
    // Appends are synchronous; only the responses are delayed.
    const results = request.entries.map((entry) => cluster.onProduce(entry, () => this.#store(entry), this));
    const settled = results.map(async (result, at) => {
      const known = await result;
      return request.acks === "all" && known.kind === "stored"
        ? this.#whenPromised(request.entries[at]!, known)
        : known;
    });
    if (cluster.produceDelayMs > 0) await cluster.sleep(cluster.produceDelayMs);
    return request.acks === "none" ? [] : Promise.all(settled);
  }

  #store({ id, batch, leaderEpoch }: ProduceEntry): ProduceResult {
    const led = this.#led(id, leaderEpoch);
    if (led.kind === "failed") return led;
    const limits = { ...bounds, batchBytesMax: this.#cluster.batchBytesMax };
    const failure = checkProducedBatch(batch, limits, this.#cluster.wallMs(), this.#cluster.compression);
    if (failure !== undefined) return { kind: "failed", failure };
    const result = led.log.append(batch);
    if (!led.isFork) this.#cluster.replicate(led.log);
    return result;
  }

  /** Resolves when the batch is replicated, or with an unknown outcome when this broker is deposed. */
  async #whenPromised({ id, batch }: ProduceEntry, stored: ProduceResult & { kind: "stored" }): Promise<ProduceResult> {
    const epoch = this.#epochOf(id);
    const end = stored.baseOffset + recordCountOf(batch, 0);
    for (;;) {
      const led = this.#led(id, epoch);
      if (led.kind === "failed")
        return failed("NOT_LEADER_OR_FOLLOWER", "the leadership ended before the write was replicated");
      if (!led.isFork && led.log.highWatermark >= end) return stored;
      await this.#change([led.log, led.truth], undefined);
    }
  }

  async #fetch(request: FetchRequest, signal: AbortSignal): Promise<readonly FetchResult[]> {
    const cluster = this.#cluster;
    this.fetchRequests.push(request);
    cluster.fetchRequests.push(request);
    const deadlineMs = cluster.nowMs() + request.maxWaitMs;
    for (;;) {
      const results = request.entries.map((entry) => cluster.onFetch(entry, () => this.#read(entry), this));
      const bytes = results.reduce((sum, result) => sum + (result.kind === "batches" ? result.byteLength : 0), 0);
      const leftMs = deadlineMs - cluster.nowMs();
      if (bytes >= request.minBytes || results.some(({ kind }) => kind === "failed") || leftMs <= 0 || signal.aborted)
        return results;
      const logs = request.entries.map(({ id }) => cluster.log(id)).filter((log) => log !== undefined);
      await this.#change(logs, leftMs);
    }
  }

  #read({ id, from, maxBytes, leaderEpoch }: FetchEntry): FetchResult {
    const led = this.#led(id, leaderEpoch);
    if (led.kind === "failed") return led;
    const { batches, end, highWatermark, logStart } = led.log;
    const marks = { highWatermark: highWatermark as Offset, logStart: logStart as Offset };
    const last = this.#cluster.rejectsAboveWatermark ? highWatermark : end;
    if (from < logStart || from > last) return { ...failed("OFFSET_OUT_OF_RANGE"), ...marks };
    const chunks: Uint8Array[] = [];
    let byteLength = 0;
    for (const { lastOffset, bytes } of batches) {
      if (lastOffset < from) continue;
      if (lastOffset >= highWatermark || (byteLength > 0 && byteLength + bytes.length > maxBytes)) break;
      chunks.push(bytes);
      byteLength += bytes.length;
    }
    return { kind: "batches", ...marks, chunks, byteLength };
  }

  #change(logs: readonly FakePartition[], waitMs: number | undefined): Promise<void> {
    return new Promise((resolve) => {
      const done = () => {
        for (const { wakers } of logs) wakers.delete(done);
        timer?.cancel();
        resolve();
      };
      const timer = waitMs === undefined ? undefined : this.#cluster.after(waitMs, done);
      for (const { wakers } of logs) wakers.add(done);
    });
  }

  #epochOf({ topicId, partition }: PartitionId): number | undefined {
    return this.view.topics.find((topic) => topic.topicId === topicId)?.partitions[partition]?.leaderEpoch;
  }

  /** This broker's view of the partition's log, or why it is not the leader. */
  #led(id: PartitionId, leaderEpoch: number | undefined): Led | ReturnType<typeof failed> {
    const known = this.view.topics.find(({ topicId }) => topicId === id.topicId)?.partitions[id.partition];
    const truth = this.#cluster.log(id);
    if (known === undefined || truth === undefined) return failed("UNKNOWN_TOPIC_ID");
    if (known.leader !== this.id) return failed("NOT_LEADER_OR_FOLLOWER");
    if (leaderEpoch !== undefined && leaderEpoch !== known.leaderEpoch)
      return failed(leaderEpoch < known.leaderEpoch ? "FENCED_LEADER_EPOCH" : "UNKNOWN_LEADER_EPOCH");
    const fork = this.#forks.get(truth);
    return { kind: "leads", truth, log: fork ?? truth, isFork: fork !== undefined };
  }
}

interface Led {
  readonly kind: "leads";
  readonly log: FakePartition;
  /** The authoritative log of the partition. */
  readonly truth: FakePartition;
  readonly isFork: boolean;
}

type ListedOutcome = Outcome<{
  readonly offset: Offset | undefined;
  readonly timestampMs: number | undefined;
  readonly leaderEpoch: number;
}>;
