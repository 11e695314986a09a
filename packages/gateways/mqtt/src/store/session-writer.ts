// Joins the changes of many sessions into one catalog write per bucket.

import type { CatalogApi, CatalogChange, CatalogWriteResult } from "@varve/api";
import { type BatchOutcome, BatchWriter } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";
import type { SessionMirror } from "./session-mirror.ts";

const batchChangesMax = 250;
const smallBatchChanges = 8;
const batchBytesTarget = 131_072;

/** How long a write of sessions waits for more changes to batch with, while many clients are connecting. */
const gatherMs = 20;
/** How many overlapping connects within `stormWindowMs` make session writes wait for more changes. */
const stormConnects = 8;
const stormWindowMs = 200;

interface Waiting {
  readonly change: CatalogChange;
  readonly resolve: (result: CatalogWriteResult) => void;
  readonly reject: (error: unknown) => void;
}

export class SessionWriter {
  readonly #catalog: CatalogApi;
  readonly #mirror: SessionMirror;
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  /** The batch writer for each bucket of session keys. */
  readonly #writers = new Map<string, BatchWriter<Waiting, unknown>>();
  /** When the latest overlapping connects began, oldest first. */
  readonly #overlapsMs: number[] = [];

  constructor(catalog: CatalogApi, mirror: SessionMirror, clock: Clock, signal: AbortSignal) {
    this.#catalog = catalog;
    this.#mirror = mirror;
    this.#clock = clock;
    this.#signal = signal;
  }

  /**
   * Writes one session change, batched with others.
   * @throws {ClusterError} as `CatalogApi.write`; POLICY_VIOLATION beyond the user's share.
   */
  async write(change: CatalogChange): Promise<CatalogWriteResult> {
    const error = change.kind === "put" ? this.#mirror.reserve(change) : undefined;
    if (error !== undefined) throw error;
    let result: CatalogWriteResult | undefined;
    try {
      result = await this.#enqueue(change);
      return result;
    } finally {
      if (result?.kind !== "written") this.#mirror.release(change.key);
    }
  }

  #enqueue(change: CatalogChange): Promise<CatalogWriteResult> {
    const bucket = change.key[0]!;
    const writer = this.#writers.get(bucket) ?? this.#newWriter();
    this.#writers.set(bucket, writer);
    return new Promise((resolve, reject) => writer.add({ change, resolve, reject }));
  }

  /**
   * Notes that a client has connected before an earlier one has its session.
   * Node accepts one connection per event loop turn, and
   * each write slows the turns, so batches would not grow by themselves.
   */
  noteOverlap(): void {
    if (this.#overlapsMs.push(this.#clock.monotonicMs()) > stormConnects) this.#overlapsMs.shift();
  }

  get #isStorm(): boolean {
    return (
      this.#overlapsMs.length === stormConnects && this.#clock.monotonicMs() - this.#overlapsMs[0]! < stormWindowMs
    );
  }

  #newWriter(): BatchWriter<Waiting, unknown> {
    return new BatchWriter<Waiting, unknown>({
      clock: this.#clock,
      writesMax: batchChangesMax,
      bytesTarget: batchBytesTarget,
      bytesOf: ({ change }) => change.key.length + (change.kind === "put" ? change.value.length : 0),
      keyOf: ({ change }) => change.key,
      gather: (waiting) => (this.#isStorm && waiting < batchChangesMax ? sleep(this.#clock, gatherMs) : undefined),
      send: (batch) => this.#send(batch),
      abandon: ({ reject }, outage) => reject(outage),
    });
  }

  async #send(given: readonly Waiting[]): Promise<BatchOutcome<Waiting, unknown>> {
    const batch = given.filter((waiting) => !this.#settleIfOutdated(waiting));
    if (batch.length === 0) return { unsettled: [] };
    let rest = batch;
    try {
      const changes = batch.map(({ change }) => change);
      const result = await this.#catalog.write(this.#mirror.table, changes, this.#signal);
      rest = result.kind === "written" ? [] : batch.filter(({ change }) => change.key !== result.key);
      for (const { change, resolve } of batch)
        if (result.kind === "written" || change.key === result.key) resolve(result);
    } catch (error) {
      const isOutage = !(error instanceof ClusterError) || error.retriable;
      if (isOutage || batch.length === 1 || this.#signal.aborted) {
        for (const { reject } of batch) reject(error);
        return isOutage ? { outage: error } : { unsettled: [] };
      }
    }
    // Conflicts come in groups, and the mirror soon shows the others.
    if (rest.length > smallBatchChanges) await sleep(this.#clock, gatherMs);
    return { unsettled: rest };
  }

  /** Reports a conflict, without writing, for a change whose expected version this node has already seen replaced. */
  #settleIfOutdated({ change: { key, ifVersion }, resolve }: Waiting): boolean {
    const current = this.#mirror.get(key);
    if (!ifVersion || current === undefined || current.version <= ifVersion) return false;
    resolve({ kind: "conflict", key, current });
    return true;
  }
}
