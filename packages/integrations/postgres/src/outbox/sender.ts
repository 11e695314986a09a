// The active relay's loop: reads the oldest rows, commits their records with a marker, and moves them to sent.
// While one batch commits, earlier ones are moved and the next one is read.
// A row that the cluster rejects is set aside, and a topic that fails is skipped for a while.

import { ClusterError, DeliveryError, type ErrorCode, type TypedTransaction } from "@varve/client";
import { errorText } from "@varve/runtime";
import { clockOffsetMs } from "./job-times.ts";
import type { LocalRelays } from "./local-relays.ts";
import type { Page, PendingRow, RelayStore } from "./relay-store.ts";
import { type Outgoing, outgoingOf, sendPart } from "./row-records.ts";
import { Settler } from "./settler.ts";
import type { Term } from "./takeover.ts";

export const batchRowsMax = 2_500;
const problemsMax = 5;
const skipMs = { min: 1_000, max: 30_000 };

/**
 * The error codes that mean a record itself is bad. Other errors are the topic's or the cluster's, and pass
 * without any change to the outbox row.
 */
const recordCodes: ReadonlySet<ErrorCode> = new Set([
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
  "INVALID_RECORD",
  "INVALID_TIMESTAMP",
  "INVALID_REQUEST",
  "INVALID_CONFIG",
  "UNSUPPORTED_VERSION",
]);

/** A failure of one topic's share of a batch. The transaction has certainly not committed. */
class TopicFailure extends Error {
  readonly topic: string;
  readonly code: ErrorCode;

  constructor(topic: string, cause: ClusterError) {
    super(cause.message, { cause });
    this.topic = cause instanceof DeliveryError ? cause.topic : topic;
    this.code = cause.code;
  }
}

export class Sender {
  readonly #term: Term;
  readonly #store: RelayStore;
  readonly #local: LocalRelays;
  /**
   * The topics that have rejected an outbox row, each with the size of its next batch. That size is halved until
   * the bad row is alone. These topics take turns with all others, so that many rejected rows delay only their own
   * topic.
   */
  readonly #suspects = new Map<string, number>();
  /** The topics whose last send has failed. */
  readonly #failing = new Map<string, { readonly skipUntilMs: number; readonly problem: string }>();
  /** The queues that are known to exist, and whether each is known to have steps. */
  readonly #queues = new Map<string, boolean>();
  /** The partition count of each topic that has not failed since it was looked up. */
  readonly #partitionCounts = new Map<string, number>();
  readonly #settler: Settler;
  /** The number of the last committed batch. */
  #batch: number;
  /**
   * The early read of the rows that follow the batch being sent. They may be sent only once that batch has
   * committed.
   */
  #ahead: Promise<Page> | undefined;

  constructor(term: Term, store: RelayStore, local: LocalRelays) {
    this.#local = local;
    this.#term = term;
    this.#store = store;
    this.#settler = new Settler(store);
    this.#batch = store.batch;
  }

  /** Describes the errors that hold back the rows of some topics. Null if there are none. */
  get problem(): string | null {
    const problems = [...this.#failing.values()].slice(0, problemsMax).map(({ problem }) => problem);
    return problems.join("; ") || null;
  }

  /**
   * Sends outbox rows until this relay is no longer the active one, or a failure requires it to take over again.
   * It always rejects.
   */
  run(): Promise<never> {
    return Promise.race([this.#loop(), this.#settler.failed]);
  }

  async #loop(): Promise<never> {
    let lastRowMs = performance.now();
    for (;;) {
      const startMs = performance.now();
      const skipped = [...this.#failing].filter(([, { skipUntilMs }]) => skipUntilMs > startMs).map(([topic]) => topic);
      if (await this.#sendRound(skipped)) {
        lastRowMs = performance.now();
        continue;
      }
      for (const topic of this.#failing.keys()) if (!skipped.includes(topic)) this.#failing.delete(topic);
      // Rows that are held back make an empty poll slow, so the database gets as long to rest.
      await this.#local.waitForPoll(lastRowMs, performance.now() - startMs, this.#term.signal);
    }
  }

  /**
   * Sends one batch of the oldest rows, and one for each topic that has recently rejected a row.
   * @returns whether there were rows.
   */
  async #sendRound(skipped: readonly string[]): Promise<boolean> {
    const suspects = [...this.#suspects].filter(([topic]) => !skipped.includes(topic));
    const except = [...skipped, ...this.#suspects.keys()];
    const read = (sending: readonly PendingRow[]) =>
      this.#store.oldestRows(batchRowsMax, { except }, [...this.#settler.rowIds, ...sending.map(({ id }) => id)]);
    const { rows, isFull } = await (this.#ahead ?? read([]));
    // Without a backlog, an early read would only miss the rows that commit meanwhile.
    this.#ahead = isFull && suspects.length === 0 ? read(rows) : undefined;
    this.#ahead?.catch(() => {});
    if (rows.length > 0) await this.#sendBatch(rows);
    for (const [topic, countMax] of suspects) {
      const own = await this.#store.oldestRows(countMax, { only: topic }, this.#settler.rowIds);
      if (own.rows.length > 0) await this.#sendBatch(own.rows);
      else this.#suspects.delete(topic);
    }
    return rows.length + suspects.length > 0;
  }

  async #sendBatch(rows: readonly PendingRow[]): Promise<void> {
    const { varve, markers, signal } = this.#term;
    const batch = outgoingOf(rows, clockOffsetMs(varve));
    const byTopic = Map.groupBy(batch, ({ row }) => row.topic);
    const startMs = performance.now();
    let failure: TopicFailure | undefined;
    const failed = (topic: string, error: unknown): never => {
      if (error instanceof ClusterError) failure ??= new TopicFailure(topic, error);
      throw error;
    };
    const send = async (tx: TypedTransaction) => {
      const sends = [...byTopic].map(([topic, part]) =>
        sendPart(tx, topic, part).catch((error) => failed(topic, error)),
      );
      return (await Promise.all(sends)).flat();
    };
    try {
      for (const [topic, part] of byTopic) await this.#prepare(topic, part).catch((error) => failed(topic, error));
      const marker = await markers.commit(this.#batch + 1, send, signal);
      this.#batch = marker.batch;
      await this.#settler.add(marker);
    } catch (error) {
      const isFenced = error instanceof ClusterError && error.code === "PRODUCER_FENCED";
      if (failure === undefined || isFenced || signal.aborted) throw error;
      return this.#workAround(failure, batch, performance.now() - startMs);
    }
    for (const topic of byTopic.keys()) {
      this.#failing.delete(topic);
      const countMax = 2 * (this.#suspects.get(topic) ?? batchRowsMax);
      if (countMax < batchRowsMax) this.#suspects.set(topic, countMax);
      else this.#suspects.delete(topic);
    }
  }

  async #prepare(topic: string, part: readonly Outgoing[]): Promise<void> {
    const { varve, signal } = this.#term;
    const steps = part.some(({ hasSteps }) => hasSteps);
    if (steps ? !this.#queues.get(topic) : !this.#queues.has(topic) && part.some(({ isJob }) => isJob)) {
      await varve.queue(topic, { steps }).ready({ signal });
      this.#queues.set(topic, steps);
    }
    // A send would wait seconds for a missing topic or partition, and the other topics with it.
    const highest = Math.max(...part.map(({ record }) => record.partition ?? 0));
    if (highest < (this.#partitionCounts.get(topic) ?? 0)) return;
    const { partitions } = await varve.admin.describeTopic(topic, { signal });
    this.#partitionCounts.set(topic, partitions.length);
    if (highest >= partitions.length)
      throw new ClusterError("INVALID_REQUEST", `topic ${topic} has no partition ${highest}`);
  }

  async #workAround(failure: TopicFailure, batch: readonly Outgoing[], elapsedMs: number): Promise<void> {
    const { topic } = failure;
    this.#ahead = undefined;
    this.#partitionCounts.delete(topic);
    if (!recordCodes.has(failure.code)) {
      const problem = `the rows for ${topic} are waiting: ${failure.message}`;
      // A topic that fails slowly would otherwise take most of the relay's time.
      const forMs = this.#failing.has(topic) ? Math.min(skipMs.max, Math.max(skipMs.min, 3 * elapsedMs)) : skipMs.min;
      this.#failing.set(topic, { skipUntilMs: performance.now() + forMs, problem });
      this.#queues.delete(topic);
      this.#term.report(new Error(problem, { cause: failure.cause }));
    } else if (batch.length > 1) {
      this.#suspects.set(topic, Math.ceil(batch.filter(({ row }) => row.topic === topic).length / 2));
    } else {
      const { position, id } = batch[0]!.row;
      await this.#settler.flush();
      await this.#store.setAside(position, errorText(failure));
      this.#suspects.set(topic, 1);
      const problem = `row ${id} is set aside, and holds back its key until outbox.retry or outbox.discard`;
      this.#term.report(new Error(`${problem}: ${failure.message}`, { cause: failure.cause }));
    }
  }
}
