// The active relay's loop: reads the oldest rows, commits their records with a marker, and moves them to sent.
// A row that the cluster rejects is set aside, and a topic that fails is skipped for a while.

import { ClusterError, DeliveryError, type ErrorCode, type ProducerRecord, type TypedTransaction } from "@varve/client";
import { messageOf } from "../base/options.ts";
import { sleep } from "../base/signals.ts";
import { type RowReceipt, rowIdHeader, storedAt } from "./markers.ts";
import type { PendingRow, RelayStore } from "./relay-store.ts";
import type { Attributes } from "./tables.ts";
import type { Term } from "./takeover.ts";

const batchRowsMax = 1_000;
/** An idle relay polls after a tenth of the time since its last row, within these bounds. */
const pollMs = { min: 2, max: 100 };
const problemsMax = 5;
const skipMs = { min: 1_000, max: 30_000 };

/** The codes that blame a record. Other errors are the topic's or the cluster's, and pass without a change to the row. */
const recordCodes: ReadonlySet<ErrorCode> = new Set([
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
  "INVALID_RECORD",
  "INVALID_TIMESTAMP",
  "INVALID_REQUEST",
  "INVALID_CONFIG",
  "UNSUPPORTED_VERSION",
]);

interface Outgoing {
  readonly row: PendingRow;
  readonly record: ProducerRecord;
  readonly isJob: boolean;
}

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
  /**
   * The topics that have rejected a row, with the size of their next batch. It is halved until that row is alone.
   * These topics take turns with all others, so that many rejected rows delay only their own topic.
   */
  readonly #suspects = new Map<string, number>();
  /** The topics whose last send has failed. */
  readonly #failing = new Map<string, { readonly skipUntilMs: number; readonly problem: string }>();
  /** The queues that are known to exist. */
  readonly #queues = new Set<string>();

  constructor(term: Term, store: RelayStore) {
    this.#term = term;
    this.#store = store;
  }

  /** What holds back the rows of some topics, or null. */
  get problem(): string | null {
    const problems = [...this.#failing.values()].slice(0, problemsMax).map(({ problem }) => problem);
    return problems.join("; ") || null;
  }

  /** Rejects when the term ends, or after a failure that needs another takeover. */
  async run(): Promise<never> {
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
      const nowMs = performance.now();
      const idleMs = Math.min(pollMs.max, Math.max(pollMs.min, (nowMs - lastRowMs) / 10));
      await sleep(Math.max(idleMs, nowMs - startMs), this.#term.signal);
    }
  }

  /** @returns whether there were rows. */
  async #sendRound(skipped: readonly string[]): Promise<boolean> {
    const suspects = [...this.#suspects].filter(([topic]) => !skipped.includes(topic));
    const rows = await this.#store.oldestRows(batchRowsMax, { except: [...skipped, ...this.#suspects.keys()] });
    if (rows.length > 0) await this.#sendBatch(rows.map(outgoingOf));
    for (const [topic, countMax] of suspects) {
      const own = await this.#store.oldestRows(countMax, { only: topic });
      if (own.length > 0) await this.#sendBatch(own.map(outgoingOf));
      else this.#suspects.delete(topic);
    }
    return rows.length + suspects.length > 0;
  }

  async #sendBatch(batch: readonly Outgoing[]): Promise<void> {
    const { markers, signal } = this.#term;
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
      await this.#store.settle(await markers.commit(this.#store.batch + 1, send, signal), false);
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
    if (!this.#queues.has(topic) && part.some(({ isJob }) => isJob)) {
      await varve.queue(topic).ready({ signal });
      this.#queues.add(topic);
    }
    // A send would wait seconds for a missing topic or partition, and the other topics with it.
    const highest = Math.max(...part.map(({ record }) => record.partition ?? 0));
    if (highest === 0 && !this.#failing.has(topic)) return;
    const { partitions } = await varve.admin.describeTopic(topic, { signal });
    if (highest >= partitions.length)
      throw new ClusterError("INVALID_REQUEST", `topic ${topic} has no partition ${highest}`);
  }

  async #workAround(failure: TopicFailure, batch: readonly Outgoing[], elapsedMs: number): Promise<void> {
    const { topic } = failure;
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
      await this.#store.setAside(position, messageOf(failure));
      this.#suspects.set(topic, 1);
      const problem = `row ${id} is set aside, and holds back its key until outbox.retry or outbox.discard`;
      this.#term.report(new Error(`${problem}: ${failure.message}`, { cause: failure.cause }));
    }
  }
}

function outgoingOf(row: PendingRow): Outgoing {
  const { headers, partition, jobOptions, isJob = false } = JSON.parse(row.attributes) as Attributes;
  // A row that forwards a consumed record has that record's row id among its headers.
  const own = headers.filter(([name]) => name !== rowIdHeader);
  const decoded = own.map(([name, value]) => [name, value === null ? null : Buffer.from(value, "base64")] as const);
  const timestamp = row.time === null ? undefined : Number(row.time);
  const { key, value } = row;
  return {
    row,
    isJob,
    record: { key, value, headers: [...decoded, [rowIdHeader, row.id]], timestamp, partition, jobOptions },
  };
}

async function sendPart(tx: TypedTransaction, topic: string, part: readonly Outgoing[]): Promise<RowReceipt[]> {
  const receipts = await tx.send(
    topic,
    part.map(({ record }) => record),
  );
  return receipts.map(storedAt).map(({ partition, offset, leaderEpoch = null }, at) => {
    const { position, id } = part[at]!.row;
    return [position, id, partition, offset, leaderEpoch];
  });
}
