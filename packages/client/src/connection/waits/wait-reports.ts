// Sends a client's waits to every broker, and repeats them while they last. A client that waits for nothing has no
// timer and sends nothing.

import { offersSkip, type RecordToSkip, waitRenewalMs, waitsPerReportMax } from "@varve/api";
import { uuidToText } from "@varve/model";
import { anySignal, type Clock, type Entropy } from "@varve/runtime";
import { Alarm } from "../../base/retries/alarm.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { Wait } from "../../base/retries/wait-warnings.ts";
import type { Brokers } from "../brokers/brokers.ts";
import { OpenWaits, type OwnWaits, type Waiter } from "./wait-reporter.ts";

/** The shortest time between two reports. */
const gapMs = 250;
/** The time limit of each call, so that a hung broker does not let the report expire on the others. */
const callMs = 2_000;
/** Reporting never warns: the client's own work does, if the cluster is unreachable. */
const silent: Wait = { retrying() {}, end() {} };

export class WaitReports {
  readonly #clock: Clock;
  readonly #entropy: Entropy;
  readonly #brokers: Brokers;
  readonly #alarm: Alarm;
  /** The reporters that have a wait. */
  readonly #reporters = new Set<OpenWaits>();
  #id: string | undefined;
  #addresses: readonly string[] = [];
  /** Whether brokers may hold a wait of this client. */
  #hasReported = false;
  #isSending = false;
  #sentMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, entropy: Entropy, brokers: Brokers) {
    this.#clock = clock;
    this.#entropy = entropy;
    this.#brokers = brokers;
    this.#alarm = new Alarm(clock, () => void this.#report());
    brokers.signal.addEventListener("abort", () => this.#alarm.cancel(), { once: true });
  }

  open(waiter: Waiter): OwnWaits {
    return new OpenWaits(waiter, this.#clock, (reporter, dueMs) => {
      if (reporter.isEmpty) this.#reporters.delete(reporter);
      else this.#reporters.add(reporter);
      this.#schedule(dueMs);
    });
  }

  #schedule(atMs: number): void {
    if (this.#brokers.signal.aborted || (this.#reporters.size === 0 && !this.#hasReported)) this.#alarm.cancel();
    else this.#alarm.at(Math.max(atMs, this.#sentMs + gapMs));
  }

  async #report(): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    if (this.#isSending) return this.#schedule(nowMs + gapMs);
    // Every reporter's oldest wait comes first, so that one with many does not crowd out the others.
    const waits = [...this.#reporters]
      .flatMap((reporter) => reporter.due(nowMs).map((wait, rank) => ({ reporter, wait, rank })))
      .sort((a, b) => a.rank - b.rank)
      .slice(0, waitsPerReportMax);
    if (waits.length > 0 || this.#hasReported) {
      this.#hasReported = waits.length > 0;
      this.#sentMs = nowMs;
      this.#isSending = true;
      this.#id ??= uuidToText(this.#entropy.bytes(16));
      const report = { reporterId: this.#id, waits: waits.map(({ reporter, wait }) => reporter.describe(wait, nowMs)) };
      const { brokers } =
        (await this.#try((signal) => this.#brokers.describeCluster("reporting", signal, silent))) ?? {};
      this.#addresses = brokers?.map(({ address }) => address) ?? this.#addresses;
      await Promise.all(
        this.#addresses.map(async (address) => {
          const skips = await this.#try((signal) =>
            this.#brokers.call(address, ({ groups }) => groups.reportWaits(report, signal)),
          );
          for (const record of skips ?? []) this.#skip(record);
        }),
      );
      this.#isSending = false;
    }
    this.#schedule(nowMs + waitRenewalMs);
  }

  /** Ignores a failure, as of a broker that is down or lacks the call. The next report makes up for it. */
  #try<T>(call: (signal: AbortSignal) => Promise<T>): Promise<T | undefined> {
    const signal = anySignal([this.#brokers.signal]);
    return withDeadline(this.#clock, callMs, "reporting", signal, call).catch(() => undefined);
  }

  /** Calls `skip` only if the client is still stuck on this very record. */
  #skip(record: RecordToSkip): void {
    const nowMs = this.#clock.monotonicMs();
    for (const reporter of this.#reporters)
      for (const wait of reporter.due(nowMs)) {
        if (!offersSkip(reporter.describe(wait, nowMs), record)) continue;
        // If it fails, the wait stays, and the operator's command says so.
        (async () => wait.details.skip!())().catch(() => {});
      }
  }
}
