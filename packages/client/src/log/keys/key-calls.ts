// Sends the reads and appends of single keys to their leaders. Those of one turn share a call per topic and leader. One that
// has to wait, or fails for now, is repeated on its own, so that it holds up other keys only briefly.

import type { KeyApi, KeyAppend, KeyAppendResult, KeyPage, KeyRead, KeyRequest, Outcome } from "@varve/api";
import { ClusterError, errorTable, type Failure, getOrInsert, type TopicId } from "@varve/model";
import { KeyedMutex, untilAborted } from "@varve/runtime";
import { FinalError, isTransient } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { callLeaders, entriesPerCallMax, type TopicPartition } from "../../connection/routing/leader-calls.ts";

/** How long an entry of a shared call may wait at its leader. */
const sharedWaitMs = 20;
/** The same on its own, as a share of an attempt's time limit. */
const ownWaitShare = 0.25;
const followWaitMs = 25_000;
const sharedBytesMax = 1_048_576;

export interface KeyPlace extends TopicPartition {
  readonly topicId: TopicId;
}

/** Counts the requests that may have stored an append. */
export interface Doubts {
  count: number;
}

interface Item<Entry> {
  readonly entry: Entry;
  readonly doubts?: Doubts | undefined;
}

interface Queued<Entry, Value> extends Item<Entry> {
  readonly signal: AbortSignal | undefined;
  readonly result: PromiseWithResolvers<Value>;
}

interface Operation<Entry, Value> {
  readonly what: string;
  readonly bytesOf: (entry: Entry) => number;
  readonly call: (api: KeyApi, request: KeyRequest<Entry>, signal: AbortSignal) => Promise<readonly Outcome<Value>[]>;
  /** The next shared call for each topic and leader. */
  readonly next: Map<string, { readonly items: Queued<Entry, Value>[]; bytes: number }>;
}

export class KeyCalls {
  readonly context: ClientContext;
  /** Keeps a key's unconditional appends in call order. */
  readonly order: KeyedMutex = new KeyedMutex();
  readonly #appending = new Set<Promise<unknown>>();
  readonly #reads: Operation<KeyRead, KeyPage> = {
    what: "reading a key",
    bytesOf: ({ key }) => key.length,
    call: (api, request, signal) => api.readKeys(request, signal),
    next: new Map(),
  };
  readonly #appends: Operation<KeyAppend, KeyAppendResult> = {
    what: "appending to a key",
    bytesOf: ({ batch }) => batch.length,
    call: (api, request, signal) => api.appendKeys(request, signal),
    next: new Map(),
  };

  constructor(context: ClientContext) {
    this.context = context;
  }

  /** @throws {ClusterError} INCONSISTENT_TOPIC_ID if the topic was recreated, as does `append`. */
  read(place: KeyPlace, entry: KeyRead, signal: AbortSignal | undefined): Promise<KeyPage> {
    return entry.follows
      ? this.#sendAlone(this.#reads, place, { entry }, signal, followWaitMs)
      : this.#send(this.#reads, place, { entry }, signal);
  }

  append(place: KeyPlace, entry: KeyAppend, doubts: Doubts, signal: AbortSignal | undefined): Promise<KeyAppendResult> {
    return this.#send(this.#appends, place, { entry, doubts }, signal);
  }

  /** Makes `drain` wait for an append. */
  track<Value>(append: Promise<Value>): Promise<Value> {
    this.#appending.add(append);
    return append.finally(() => this.#appending.delete(append));
  }

  /** Resolves when the appends that have begun have ended. */
  async drain(): Promise<void> {
    await Promise.allSettled(this.#appending);
  }

  async #send<Entry, Value>(
    operation: Operation<Entry, Value>,
    place: KeyPlace,
    item: Item<Entry>,
    signal: AbortSignal | undefined,
  ): Promise<Value> {
    signal?.throwIfAborted();
    const known = this.context.metadata.get(place.topic);
    const key = `${place.topicId} ${known?.kind === "known" ? known.partitions[place.partition]?.leader : undefined}`;
    const bytes = operation.bytesOf(item.entry);
    const open = operation.next.get(key);
    if (open?.items.length === entriesPerCallMax || (open?.bytes ?? 0) + bytes > sharedBytesMax)
      operation.next.delete(key);
    const shared = getOrInsert(operation.next, key, () => {
      const created = { items: [], bytes: 0 };
      this.context.ports.clock.defer(() => {
        if (operation.next.get(key) === created) operation.next.delete(key);
        void this.#sendShared(operation, place, created.items);
      });
      return created;
    });
    const result = Promise.withResolvers<Value>();
    shared.items.push({ entry: item.entry, doubts: item.doubts, signal, result });
    shared.bytes += bytes;
    try {
      return await untilAborted(result.promise, signal);
    } catch (error) {
      if (signal?.aborted || !isTransient(error) || error.code === "INCONSISTENT_TOPIC_ID") throw error;
      return this.#sendAlone(operation, place, item, signal);
    }
  }

  /** @param place that of the first entry. An entry that has another leader by now fails, and is repeated. */
  async #sendShared<Entry, Value>(
    operation: Operation<Entry, Value>,
    place: KeyPlace,
    queued: readonly Queued<Entry, Value>[],
  ): Promise<void> {
    const items = queued.filter(({ signal }) => !signal?.aborted);
    if (items.length === 0) return;
    try {
      const outcomes = await this.#call(operation, place, items, undefined, {
        maxWaitMs: sharedWaitMs,
        isShared: true,
      });
      for (const [at, outcome] of outcomes.entries())
        if (outcome.kind === "ok") items[at]!.result.resolve(outcome.value);
      // Otherwise each of these entries would try the former leader again.
      if (outcomes.some((one) => one.kind === "failed" && one.failure.code === "NOT_LEADER_OR_FOLLOWER"))
        await this.context.metadata.refresh(place.topic);
      for (const [at, one] of outcomes.entries())
        if (one.kind === "failed")
          items[at]!.result.reject(new ClusterError(one.failure.code, one.failure.message, one.failure));
    } catch (error) {
      for (const { result } of items) result.reject(error);
    }
  }

  /** Sends one entry, with retries. @param pollMs set for a long poll. */
  async #sendAlone<Entry, Value>(
    operation: Operation<Entry, Value>,
    place: KeyPlace,
    item: Item<Entry>,
    signal: AbortSignal | undefined,
    pollMs?: number,
  ): Promise<Value> {
    const maxWaitMs = pollMs ?? Math.floor(ownWaitShare * this.context.brokers.attemptMsMax);
    const [outcome] = await this.#call(operation, place, [item], signal, { maxWaitMs, isShared: false, pollMs });
    return (outcome as Outcome<Value> & { readonly kind: "ok" }).value;
  }

  async #call<Entry, Value>(
    operation: Operation<Entry, Value>,
    place: KeyPlace,
    items: readonly Item<Entry>[],
    signal: AbortSignal | undefined,
    options: { readonly maxWaitMs: number; readonly isShared: boolean; readonly pollMs?: number | undefined },
  ): Promise<readonly Outcome<Value>[]> {
    const { maxWaitMs, isShared, pollMs } = options;
    const entries = items.map(({ entry }) => entry);
    const [outcomes] = await callLeaders<KeyPlace, KeyRequest<Entry>, readonly Outcome<Value>[]>(
      this.context,
      {
        what: `${operation.what} of ${place.topic}`,
        failsFast: isShared,
        isPoll: !isShared,
        uploadMs: pollMs ?? 0,
        entryOf({ topic, topicId }, id) {
          if (id.topicId === topicId) return { topicId, maxWaitMs, entries };
          throw new FinalError(
            new ClusterError("INCONSISTENT_TOPIC_ID", `topic ${topic} was deleted and created again`),
          );
        },
        async call({ keys }, [request], within) {
          for (const { doubts } of items) if (doubts !== undefined) doubts.count += 1;
          const settle = ({ doubts }: Item<Entry>, failure: Failure | undefined) => {
            if (doubts !== undefined && (failure === undefined || isRefusal(failure))) doubts.count -= 1;
          };
          const results = await operation.call(keys, request!, within).catch((error: unknown) => {
            if (!within.aborted && error instanceof ClusterError) for (const item of items) settle(item, error);
            throw error;
          });
          for (const [at, result] of results.entries())
            settle(items[at]!, result.kind === "ok" ? undefined : result.failure);
          return [isShared || results[0]!.kind === "ok" ? { kind: "ok", value: results } : results[0]!];
        },
        check: (_, results) =>
          results.length === items.length
            ? undefined
            : { code: "UNKNOWN_SERVER_ERROR", message: "results are missing" },
      },
      [place],
      signal,
    );
    return outcomes!;
  }
}

/** Whether a leader that fails an append with this error has certainly not stored it. */
function isRefusal({ code }: Failure): boolean {
  if (code === "NOT_ENOUGH_REPLICAS" || code === "OFFSET_NOT_AVAILABLE" || code === "THROTTLING_QUOTA_EXCEEDED")
    return true;
  return !errorTable[code].retriable && code !== "UNKNOWN_SERVER_ERROR" && code !== "BROKER_NOT_AVAILABLE";
}
