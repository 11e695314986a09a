// A node's periodic work for its MQTT sessions, such as storing the changed ones. Its one timer runs only while
// there are sessions.

import type { BusCursor, Gateway } from "@varve/gateway";
import { failureOf } from "@varve/model";
import { type Clock, forEachInSlices, type Timer } from "@varve/runtime";
import { withDeadline } from "../deadline.ts";
import type { OfflineQueues } from "../store/offline-queues.ts";
import type { SessionStore } from "../store/session-store.ts";
import { aheadOf, latestOf } from "./matching.ts";

export interface Checkpointed {
  readonly key: string;
  /** Starts to store the session. @returns about how many bytes that takes. */
  checkpoint(): number;
  /**
   * Whether the session's stored cursor is so far behind that its next connection would scan for long, or find the
   * records deleted.
   */
  isStale(nowMs: number, logStarts: BusCursor): boolean;
  /**
   * The stored cursor of a persistent session, in the topics that the node reads for it. The session continues there
   * if the node fails. Undefined while the node waits for the client instead of reading.
   */
  heldCursor(): BusCursor | undefined;
  evict(cause: "lost"): void;
}

const tickMs = 1_000;
/**
 * The most bytes of changed sessions that a node stores per second. Further changed sessions wait, so a failure of
 * the node repeats more QoS 1 messages.
 */
const bytesPerTickMax = 1_048_576;
const sessionOverheadBytes = 512;
const ticksPerProbe = 5;
const ticksPerAdoption = 2;
const ticksPerLookup = 2;
/**
 * The seconds between two rounds of upkeep for offline sessions (`OfflineQueues.pass`). A round comes earlier
 * while sessions wait for memory to read their messages, and whenever retention may be near their stored offsets.
 */
const ticksPerPass = 30;

type Task = "probe" | "adopt" | "pass";

export class Checkpoints {
  readonly #clock: Clock;
  readonly #bus: Gateway["bus"];
  readonly #store: SessionStore;
  readonly #offline: OfflineQueues;
  readonly #signal: AbortSignal;
  readonly #sessions = new Set<Checkpointed>();
  /** The sessions that have changed since they were stored, oldest first. */
  readonly #changed = new Set<Checkpointed>();
  /** The periodic background tasks that are still running, and so must not be started again. */
  readonly #running = new Set<Task>();
  #timer: Timer | undefined;
  #ticks = 0;
  #lastPass = { tick: 0, logStarts: [] as BusCursor };
  /** The log starts that retention has asked for since the last pass, and that a session kept it from. */
  #wantedStarts: BusCursor = [];
  #epoch: number | undefined;

  constructor({ ports, bus }: Gateway, store: SessionStore, offline: OfflineQueues, signal: AbortSignal) {
    this.#clock = ports.clock;
    this.#bus = bus;
    this.#store = store;
    this.#offline = offline;
    this.#signal = signal;
    signal.addEventListener("abort", () => this.#timer?.cancel());
  }

  /** The sessions that run on this node's connections. */
  get sessions(): ReadonlySet<Checkpointed> {
    return this.#sessions;
  }

  /**
   * Schedules an early round of upkeep, which stores the progress of the sessions whose stored cursors are before
   * `logStarts`. Retention can then delete up to those offsets.
   */
  prepareFor(logStarts: BusCursor): void {
    this.#wantedStarts = latestOf(this.#wantedStarts, logStarts);
    this.start();
  }

  add(session: Checkpointed): void {
    this.#sessions.add(session);
    this.start();
  }

  remove(session: Checkpointed): void {
    this.#sessions.delete(session);
    this.#changed.delete(session);
  }

  /** Marks a session as changed, so that it is stored soon. */
  changed(session: Checkpointed): void {
    this.#changed.add(session);
  }

  /** Notes that a session is being stored for another reason, and so needs no checkpoint. */
  saved(session: Checkpointed): void {
    this.#changed.delete(session);
  }

  start(): void {
    if (!this.#signal.aborted) this.#timer ??= this.#clock.setTimer(tickMs, () => this.#tick());
  }

  #tick(): void {
    this.#timer = undefined;
    this.#ticks += 1;
    const epoch = this.#store.owner?.epoch;
    if (epoch === undefined || epoch !== this.#epoch) this.#store.evictFenced();
    this.#epoch = epoch;
    let bytes = 0;
    for (const session of this.#changed) {
      if (bytes >= bytesPerTickMax) break;
      this.#changed.delete(session);
      bytes += session.checkpoint() + sessionOverheadBytes;
    }
    if (this.#ticks % ticksPerProbe === 0 && this.#sessions.size > 0) this.#run("probe", () => this.#probe());
    if (this.#ticks % ticksPerAdoption === 0) this.#run("adopt", () => this.#offline.adopt(this.#signal));
    if (this.#ticks % ticksPerLookup === 0) this.#run("pass", () => this.#passIfDue());
    if (this.#sessions.size > 0 || !this.#offline.isIdle) this.start();
  }

  #run(name: Task, task: () => Promise<void>): void {
    if (this.#running.has(name)) return;
    this.#running.add(name);
    void task()
      .catch(failureOf)
      .then(() => this.#running.delete(name));
  }

  async #probe(): Promise<void> {
    if (await this.#store.isIsolated(this.#signal)) for (const session of this.#sessions) session.evict("lost");
  }

  async #passIfDue(): Promise<void> {
    const logStarts = await withDeadline(this.#clock, "looking up offsets", this.#signal, (signal) =>
      this.#bus.subscribedLogStarts(signal),
    ).catch((): BusCursor => []);
    const last = this.#lastPass;
    const isDue = this.#offline.isCrowded || this.#wantedStarts.length > 0 || this.#ticks - last.tick >= ticksPerPass;
    if (isDue || aheadOf(logStarts, last.logStarts).length > 0) await this.#pass(logStarts);
  }

  async #pass(presentStarts: BusCursor): Promise<void> {
    this.#lastPass = { tick: this.#ticks, logStarts: presentStarts };
    const logStarts = latestOf(presentStarts, this.#wantedStarts);
    this.#wantedStarts = [];
    const nowMs = this.#clock.monotonicMs();
    await forEachInSlices(this.#clock, this.#sessions, (session) => {
      if (session.isStale(nowMs, logStarts)) this.#changed.add(session);
    });
    if (!this.#offline.isIdle) await this.#offline.pass(logStarts, this.#signal);
  }
}
