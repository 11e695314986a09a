// `varve.key`: the records of one key as a log of their own. See docs/keys.md.

import type { KeyPage, KeyPosition, KeyRead } from "@varve/api";
import { ClusterError, encodeUtf8, hasCode, latin1Of, type Offset } from "@varve/model";
import { decodeContent, type HeaderField, partitionForKey } from "@varve/record";
import { anySignal, sleep } from "@varve/runtime";
import { describeValue } from "../../base/errors/describe-value.ts";
import { ConflictError, DeliveryError } from "../../base/errors/errors.ts";
import type { CallOptions } from "../../base/options/call-options.ts";
import { checkNames } from "../../base/options/option-names.ts";
import { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { copyOf, headerFields, type ProducerRecord } from "../../base/records/producer-record.ts";
import { isTransient } from "../../connection/brokers/brokers.ts";
import { encodeRecords } from "../typed/encode-records.ts";
import { InvalidRecordError } from "../typed/errors.ts";
import type { InvalidRecordOptions, ProducerRecordOf, RecordOf } from "../typed/inference.ts";
import { type TopicRef, topicName } from "../typed/topic.ts";
import { TopicReader } from "../typed/topic-reader.ts";
import { appendBatchOf } from "./append-batch.ts";
import type { Doubts, KeyCalls, KeyPlace } from "./key-calls.ts";
import { KeyVersions, versionError } from "./key-versions.ts";

/** The most records that one request asks for. A leader may return fewer. */
const pageRecordsMax = 10_000;
const wholeHistory = { after: undefined, limit: pageRecordsMax, isLatest: false, follows: false };

/** A record to append to a key of topic `T`. */
export type AppendedRecord<T = string> = Pick<ProducerRecordOf<T>, "value" | "headers" | "timestamp">;

export interface ReadKeyOptions extends CallOptions, InvalidRecordOptions {
  /** A version of this key. Only the records after it are read. By default, all are. */
  readonly after?: string | undefined;
  /** The most records to read. By default, there is no limit. */
  readonly limit?: number | undefined;
}

export interface KeyHistory<Item = ConsumerRecord> {
  /** The key's records, oldest first. */
  readonly records: readonly Item[];
  /** Stands for what was read. Pass it as `ifUnchanged` or `after`. It is opaque, and safe in a URL. */
  readonly version: string;
  /** Whether `limit` has ended the read, so that the key may have records after `version`. */
  readonly more: boolean;
}

export interface AppendOptions extends CallOptions {
  /** A version of this key. The records are stored only if the key has none after it. */
  readonly ifUnchanged?: string;
}

export interface AppendReceipt {
  readonly partition: number;
  /** The first record's offset. The others follow it without a gap. */
  readonly offset: Offset;
  /** The key's version with these records. */
  readonly version: string;
}

/** A key in one incarnation of its topic. */
interface Located extends KeyPlace {
  readonly versions: KeyVersions;
}

/** The records of one key, in a topic with `key.index`. The object holds no state, and needs no closing. */
export class KeyLog<T = string> {
  readonly #calls: KeyCalls;
  readonly #topic: TopicRef;
  readonly #name: string;
  readonly #key: Uint8Array;

  /** Applications call `varve.key`. @internal */
  constructor(calls: KeyCalls, topic: TopicRef, key: string | Uint8Array) {
    this.#calls = calls;
    this.#topic = topic;
    this.#name = topicName(topic);
    if (typeof this.#name !== "string")
      throw new ClusterError(
        "INVALID_REQUEST",
        `the topic is ${describeValue(topic)}; pass its name, or a typed topic`,
      );
    if (typeof key !== "string" && !(key instanceof Uint8Array))
      throw new ClusterError("INVALID_REQUEST", `the key is ${describeValue(key)}; pass a string or a Uint8Array`);
    this.#key = typeof key === "string" ? encodeUtf8(key) : new Uint8Array(key);
  }

  /**
   * Reads the key's records, including all that were acknowledged before the call.
   * @throws {ClusterError} OFFSET_OUT_OF_RANGE if records after `after` were deleted, or a failover has lost that version.
   * @throws {InvalidRecordError} for a record that its typed topic rejects, unless `onInvalid` is given.
   */
  async read(options: ReadKeyOptions = {}): Promise<KeyHistory<RecordOf<T>>> {
    checkNames("read", options, ["after", "limit", "onInvalid", "signal"]);
    const { limit = Number.POSITIVE_INFINITY, signal } = options;
    if (!(limit >= 1 && Math.floor(limit) === limit))
      throw new ClusterError("INVALID_CONFIG", `limit is ${describeValue(limit)}; it must be a whole number above 0`);
    return this.#onTopic("after", options.after, signal, async (place, start) => {
      const records: RecordOf<T>[] = [];
      for (let after = start; ;) {
        const left = Math.min(pageRecordsMax, limit - records.length);
        const page = await this.#page(place, { after, limit: left }, signal);
        for (const record of await this.#decode(place, page, options)) records.push(record);
        if (!page.more || records.length === limit)
          return { records, version: place.versions.format(page.next), more: page.more };
        after = page.next;
      }
    });
  }

  /**
   * Reads the key's last record. `record` is undefined if the key has none, or if the last is a tombstone.
   * @throws {InvalidRecordError} if its typed topic rejects it.
   */
  async latest(
    options: CallOptions = {},
  ): Promise<{ readonly record: RecordOf<T> | undefined; readonly version: string }> {
    checkNames("latest", options, ["signal"]);
    return this.#onTopic("after", undefined, options.signal, async (place) => {
      let page: KeyPage;
      do page = await this.#page(place, { limit: 1, isLatest: true }, options.signal);
      while (page.more);
      const records = page.records.filter(({ content }) => decodeContent(content, 0).value !== null);
      const [record] = await this.#decode(place, { ...page, records });
      return { record, version: place.versions.format(page.next) };
    });
  }

  /**
   * Appends one record or a list: all of them or none, and only once.
   * @throws {ConflictError} if the key has changed since the version `ifUnchanged`. Nothing is stored; read it again.
   * @throws {DeliveryError} whose `outcome` says whether the records may be stored.
   */
  append(
    records: AppendedRecord<T> | readonly AppendedRecord<T>[],
    options: AppendOptions = {},
  ): Promise<AppendReceipt> {
    return this.#calls.track(this.#append(records, options));
  }

  /**
   * Yields the key's records, and then each new one, until the signal aborts or the client closes. Each has the
   * `version` after which a later call goes on. It outlasts outages.
   * @throws as `read`.
   */
  follow(
    options: Omit<ReadKeyOptions, "limit"> = {},
  ): AsyncGenerator<RecordOf<T> & { readonly version: string }, void> {
    const left = new AbortController();
    const records = this.#follow(options, left.signal);
    // A generator queues these calls behind its pending poll, which may never end.
    for (const name of ["return", "throw"] as const) {
      const original = records[name].bind(records);
      records[name] = (value: never) => {
        left.abort();
        return original(value);
      };
    }
    return records;
  }

  async *#follow(
    options: Omit<ReadKeyOptions, "limit">,
    left: AbortSignal,
  ): AsyncGenerator<RecordOf<T> & { readonly version: string }, void> {
    checkNames("follow", options, ["after", "onInvalid", "signal"]);
    const signal = options.signal === undefined ? left : anySignal([left, options.signal]);
    const { brokers, ports, retryBackoffMsMax } = this.#calls.context;
    let place: Located | undefined;
    let after: KeyPosition | undefined;
    while (!brokers.signal.aborted) {
      let page: KeyPage;
      try {
        if (place === undefined) [place, after] = await this.#locate("after", options.after, signal);
        page = await this.#page(place, { after, follows: true }, signal);
      } catch (error) {
        options.signal?.throwIfAborted();
        if (left.aborted || brokers.signal.aborted) return;
        if (
          !isTransient(error) ||
          hasCode(error, "INCONSISTENT_TOPIC_ID", "UNKNOWN_TOPIC_OR_PARTITION", "CORRUPT_MESSAGE")
        )
          throw error;
        await sleep(ports.clock, retryBackoffMsMax, options.signal);
        continue;
      }
      for (const stored of page.records) {
        const [record] = await this.#decode(place, { records: [stored] }, options);
        options.signal?.throwIfAborted();
        if (record === undefined) continue;
        const version = place.versions.format({ offset: (stored.offset + 1) as Offset, epoch: stored.leaderEpoch });
        yield Object.assign(record as RecordOf<T> & object, { version });
      }
      after = page.next;
    }
  }

  async #append(given: unknown, options: AppendOptions): Promise<AppendReceipt> {
    const { context, order } = this.#calls;
    if (typeof options === "string")
      throw versionError("pass the version as append(records, { ifUnchanged: version })");
    checkNames("append", options, ["ifUnchanged", "signal"]);
    // A version that was lost on its way must not turn the condition off.
    const isConditional = "ifUnchanged" in options;
    const { ifUnchanged, signal } = options;
    if (isConditional && ifUnchanged === undefined)
      throw versionError(
        "ifUnchanged is undefined; pass a version from read, which a new key has too, or leave it out",
      );
    const encoding = encodeRecords(this.#topic, given);
    // The caller may reuse its buffers.
    const encoded = encoding instanceof Promise ? encoding : [encoding].flat().map(copyOf);
    const store = async (traceHeaders: readonly HeaderField[]) => {
      const records = [await encoded].flat().map(({ key, ...rest }) => (key === null ? rest : { key, ...rest }));
      const batch = appendBatchOf(context.ports, this.#key, records as ProducerRecord[], traceHeaders);
      return this.#onTopic("ifUnchanged", ifUnchanged, signal, (place, after) =>
        this.#store(place, batch, records.length, after, signal),
      );
    };
    const inOrder = (traceHeaders: readonly HeaderField[]) =>
      isConditional
        ? store(traceHeaders)
        : order.run(`${this.#name} ${latin1Of(this.#key)}`, () => store(traceHeaders));
    if (encoded instanceof Promise) encoded.catch(() => {});
    if (!context.tracing.refresh()) return inOrder([]);
    let receipt: AppendReceipt;
    await context.tracing.send(this.#name, { key: this.#key, value: null }, async ({ headers = [] }) => {
      receipt = await inOrder(headerFields(headers));
      return { topic: this.#name, timestamp: context.ports.clock.wallMs(), ...receipt };
    });
    return receipt!;
  }

  /** @param condition undefined for an unconditional append, whose retries look for it from the present end on. */
  async #store(
    place: Located,
    batch: Uint8Array,
    count: number,
    condition: KeyPosition | undefined,
    signal: AbortSignal | undefined,
  ): Promise<AppendReceipt> {
    const { topic, partition } = place;
    const doubts: Doubts = { count: 0 };
    try {
      for (;;) {
        const after = condition ?? (await this.#page(place, { limit: 0 }, signal)).next;
        const entry = { batch, after, isUnconditional: condition === undefined };
        const { next, isUncertain } = await this.#calls.append(place, entry, doubts, signal);
        if (next !== undefined)
          return { partition, offset: (next.offset - count) as Offset, version: place.versions.format(next) };
        if (isUncertain && doubts.count > 0)
          throw new ClusterError(
            "OFFSET_OUT_OF_RANGE",
            `${topic}: a response was lost, and the log no longer shows whether the records were stored`,
          );
        if (condition !== undefined) throw new ConflictError(topic, this.#key);
      }
    } catch (error) {
      if (signal?.aborted || !(error instanceof ClusterError)) throw error;
      if (doubts.count === 0 && error.code === "INCONSISTENT_TOPIC_ID") throw error;
      const outcome = doubts.count > 0 ? "unknown" : "refused";
      throw new DeliveryError(error.code, error.message, { topic, partition, outcome, cause: error });
    }
  }

  #page(place: Located, read: Partial<KeyRead>, signal: AbortSignal | undefined): Promise<KeyPage> {
    return this.#calls.read(place, { key: this.#key, ...wholeHistory, ...read }, signal);
  }

  /** Runs `work` on the key's partition, and once more if the topic turns out to have been recreated. */
  async #onTopic<Result>(
    option: string,
    version: unknown,
    signal: AbortSignal | undefined,
    work: (place: Located, position: KeyPosition | undefined) => Promise<Result>,
  ): Promise<Result> {
    try {
      return await work(...(await this.#locate(option, version, signal)));
    } catch (error) {
      if (!hasCode(error, "INCONSISTENT_TOPIC_ID") || error instanceof DeliveryError) throw error;
      return work(...(await this.#locate(option, version, signal)));
    }
  }

  /** Finds the key's partition, and the position in it that a version stands for. */
  async #locate(
    option: string,
    version: unknown,
    signal: AbortSignal | undefined,
  ): Promise<[Located, KeyPosition | undefined]> {
    const { metadata } = this.#calls.context;
    const topic = this.#name;
    // The version may be of a recreated topic that this client has yet to hear of.
    for (const isFresh of [false, true]) {
      const { topicId, partitions } = await (isFresh
        ? metadata.resolveFresh(topic, signal)
        : metadata.resolve(topic, signal));
      const versions = new KeyVersions(topicId, this.#key);
      const position = version === undefined ? undefined : versions.parse(option, version);
      const partition = partitionForKey(this.#key, partitions.length);
      if (version === undefined || position !== undefined) return [{ topic, topicId, partition, versions }, position];
    }
    const problem = `${option} is a version of another key or topic, or ${topic} was deleted and created again`;
    throw versionError(`${problem}; read this key for its version`);
  }

  async #decode(
    { topic, topicId, partition }: Located,
    page: Pick<KeyPage, "records">,
    options?: InvalidRecordOptions,
  ): Promise<RecordOf<T>[]> {
    const reader = TopicReader.of(this.#topic, options);
    const records: unknown[] = [];
    for (const { offset, leaderEpoch, timestampMs, content } of page.records) {
      // A copy, since a record that the application keeps would keep the whole response.
      const { key, value, headers } = decodeContent(content.slice(), Number.POSITIVE_INFINITY);
      const raw = new ConsumerRecord(topic, partition, offset, timestampMs, key, value, headers, leaderEpoch, topicId);
      const reading = reader?.read(raw) ?? raw;
      const record = reading instanceof Promise ? await reading : reading;
      if (!(record instanceof InvalidRecordError)) records.push(record);
      else if (reader!.onInvalid === undefined) throw record;
      else await reader!.onInvalid(record);
    }
    return records as RecordOf<T>[];
  }
}
