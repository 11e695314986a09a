// Creates the topic, appends to its first partition, and reads that from the recent past on.

import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { ClusterError, type ConsumerRecord, DamagedRecordsError, type Producer, type Varve } from "@varve/client";
import type { Settings } from "./options.ts";

export interface LogListener {
  /**
   * Called with the offset at which reading starts or restarts. Any records that were read earlier are not
   * contiguous with it.
   */
  started(offset: number): void;
  /**
   * Called with each record of the topic, in order.
   * @param isLive false for a record from before this server's start.
   */
  record(record: ConsumerRecord, isLive: boolean): void;
  /** Called once all records from before this server's start have been read. */
  caughtUp(): void;
  /** Called if records written since this server's start were deleted before it read them. */
  lost(): void;
  /** Called when the application has closed the Varve client. */
  ended(): void;
}

interface Unsent {
  readonly key: string;
  readonly value: Uint8Array;
  readonly atMs: number;
  readonly settled: (error?: unknown) => void;
}

const bufferBytes = 64 * 2 ** 20;
const unsentOverheadBytes = 256;
const deliveryTimeoutMs = 120_000;
const retentionMsMin = 600_000;
/** How long the records of a large fetch are processed before other work gets a turn. */
const stepMs = 2;

export class TopicLog {
  readonly startedAtMs: number = Date.now();
  /** The topic's id, which changes if it is recreated. Undefined until the cluster first responds. */
  topicId: string | undefined;
  /** The offset of the next record to read. During `LogListener.record`, that record's. */
  position = 0;
  isCaughtUp = false;
  readonly #varve: Varve;
  readonly #settings: Settings;
  readonly #historyMs: number;
  readonly #listener: LogListener;
  readonly #stop = new AbortController();
  readonly #opened = Promise.withResolvers<void>();
  #producer: Producer | undefined;
  /** The appends that wait for the topic to be opened. */
  #unsent: Unsent[] = [];
  #unsentBytes = 0;
  /**
   * The bytes that the producer has yet to store. They are counted here, since it limits only the number of
   * records that wait for its buffer.
   */
  #sendingBytes = 0;
  /** The topic's end offset when this server opened it. The server has caught up once it has read that far. */
  #liveFrom = 0;
  /**
   * The offset of the first record since this server's start. Its clients may need the records from there on, so
   * none of them is skipped.
   */
  #neededFrom = 0;

  /**
   * Starts opening and reading the topic.
   * @param historyMs how far back reading starts.
   */
  constructor(varve: Varve, settings: Settings, historyMs: number, listener: LogListener) {
    this.#varve = varve;
    this.#settings = settings;
    this.#historyMs = historyMs;
    this.#listener = listener;
    void this.#run();
  }

  /**
   * Appends a record to the topic, in call order.
   * @param settled called once and asynchronously, with the error if there is one.
   */
  append(key: string, value: Uint8Array, settled: Unsent["settled"]): void {
    const fail = (error: ClusterError): void => queueMicrotask(() => settled(error));
    const record = { key, value, atMs: Date.now(), settled };
    if (this.#stop.signal.aborted) fail(new ClusterError("INVALID_REQUEST", "the server or its client is closed"));
    else if ((this.#producer === undefined ? this.#unsentBytes : this.#sendingBytes) >= bufferBytes) fail(overflow());
    else if (this.#producer !== undefined) this.#send(record);
    else {
      this.#unsent.push(record);
      this.#unsentBytes += value.length + unsentOverheadBytes;
    }
  }

  /** Stops reading and writing, after waiting up to `timeoutMs` for earlier appends. */
  async close(): Promise<void> {
    const { timeoutMs } = this.#settings;
    const deadline = new AbortController();
    const timer = setTimeout(() => deadline.abort(unreachable()), timeoutMs);
    deadline.signal.addEventListener("abort", () => this.#opened.resolve());
    if (this.#unsent.length > 0) await this.#opened.promise;
    this.#stop.abort();
    this.#failUnsent(Infinity);
    // Each record reports its own failure.
    await this.#producer?.close({ signal: deadline.signal }).catch(() => undefined);
    clearTimeout(timer);
  }

  #send({ key, value, atMs, settled }: Unsent): void {
    const record = { key, value, partition: 0, timestamp: atMs };
    const settle = (error?: unknown): void => {
      this.#sendingBytes -= value.length;
      settled(error);
    };
    this.#sendingBytes += value.length;
    this.#producer!.send(this.#settings.topic, record).then(() => settle(), settle);
  }

  #failUnsent(beforeMs: number): void {
    const keptAt = this.#unsent.findIndex(({ atMs }) => atMs >= beforeMs);
    for (const { value, settled } of this.#unsent.splice(0, keptAt < 0 ? Infinity : keptAt)) {
      this.#unsentBytes -= value.length + unsentOverheadBytes;
      settled(unreachable());
    }
  }

  async #run(): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      try {
        await this.#open(signal);
        await this.#read(signal);
      } catch (error) {
        if (signal.aborted) return;
        this.#settings.report("cannot read the topic; trying again", error);
        // Reading the same records again would fail again.
        if (error instanceof DamagedRecordsError) this.position = -1;
        this.#failUnsent(Date.now() - deliveryTimeoutMs);
        await sleep(Math.min(1_000, this.#settings.heartbeatMs), undefined, { ref: false });
      }
    }
  }

  /**
   * Opens the topic, and chooses the offset to read from. After an error it keeps the previous position, if the
   * log still has it.
   */
  async #open(signal: AbortSignal): Promise<void> {
    const { topic } = this.#settings;
    const options = { signal, partitions: [0] };
    const offsetAt = async (
      place: "earliest" | "latest" | { agoMs: number } | { timestamp: number },
    ): Promise<number | undefined> => (await this.#varve.admin.listOffsets(topic, place, options))[0]!.offset;
    const topicId = await this.#ensureTopic(signal);
    const [start = 0, end = 0, recent = end, sinceStart = end] = await Promise.all([
      offsetAt("earliest"),
      offsetAt("latest"),
      offsetAt({ agoMs: this.#historyMs }),
      offsetAt({ timestamp: this.startedAtMs }),
    ]);
    signal.throwIfAborted();
    if (topicId === this.topicId && this.position >= start && this.position <= end) return;
    const wasOpen = this.topicId !== undefined;
    this.topicId = topicId;
    this.#liveFrom = end;
    this.#neededFrom = wasOpen ? end : Math.min(sinceStart, end);
    this.#startAt(wasOpen ? end : Math.min(recent, this.#neededFrom));
    if (wasOpen) this.#listener.lost();
    this.#producer ??= this.#varve.producer({ bufferBytes });
    for (const record of this.#unsent.splice(0)) this.#send(record);
    this.#opened.resolve();
  }

  /**
   * Returns the topic's id, creating the topic only if it is missing, so that a user who may not create topics can
   * use an existing one.
   */
  async #ensureTopic(signal: AbortSignal): Promise<string> {
    const { admin } = this.#varve;
    const { topic } = this.#settings;
    try {
      return (await admin.describeTopic(topic, { signal })).topicId;
    } catch (error) {
      if ((error as ClusterError).code !== "UNKNOWN_TOPIC_OR_PARTITION") throw error;
    }
    const config = {
      "retention.ms": Math.max(retentionMsMin, Math.ceil(this.#historyMs)),
      "segment.ms": retentionMsMin,
      "max.message.bytes": 8 * 2 ** 20,
    };
    return (await admin.createTopic({ name: topic, partitions: 1, config, ifNotExists: true }, { signal })).topicId;
  }

  #startAt(offset: number): void {
    this.position = offset;
    this.#listener.started(offset);
  }

  async #read(signal: AbortSignal): Promise<void> {
    const { topic, timeoutMs } = this.#settings;
    let historyDeadlineMs: number | undefined;
    const from = { offset: this.position };
    // Another producer's open transaction must not stall the servers.
    const options = { signal, isolation: "read-uncommitted" } as const;
    const consumer = this.#varve.consume([{ topic, partition: 0, from }], options);
    this.#checkCaughtUp();
    for await (const batch of consumer.batches()) {
      // A slow first fetch says nothing about the length of the log.
      historyDeadlineMs ??= performance.now() + timeoutMs / 2;
      let stepEndMs = performance.now() + stepMs;
      for (const record of batch) {
        this.position = record.offset;
        this.#checkCaughtUp();
        // Clients may have connected while the topic was being opened.
        this.#listener.record(record, this.isCaughtUp || record.timestamp >= this.startedAtMs);
        this.position = record.offset + 1;
        if (performance.now() < stepEndMs) continue;
        await nextTurn(undefined, { signal });
        stepEndMs = performance.now() + stepMs;
      }
      this.position = batch.nextOffset;
      this.#checkCaughtUp();
      if (this.position < this.#neededFrom && performance.now() > historyDeadlineMs) {
        this.#settings.report("the recent log is too long to read at startup; older sessions are not recovered here");
        this.#startAt(this.#neededFrom);
        return;
      }
    }
    this.#stop.abort();
    this.#listener.ended();
  }

  #checkCaughtUp(): void {
    if (this.isCaughtUp || this.position < this.#liveFrom) return;
    this.isCaughtUp = true;
    this.#listener.caughtUp();
  }
}

function overflow(): ClusterError {
  return new ClusterError("THROTTLING_QUOTA_EXCEEDED", `${bufferBytes} bytes already wait for the topic`);
}

function unreachable(): ClusterError {
  return new ClusterError("REQUEST_TIMED_OUT", "the topic cannot be reached");
}
