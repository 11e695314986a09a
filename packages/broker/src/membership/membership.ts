// Registers the broker, sends heartbeats, and registers again if the controller drops the
// registration.

import type { BrokerRegistration } from "@varve/api";
import type { LogStore } from "@varve/log";
import { type ErrorCode, errorTable, type Failure, failureOf } from "@varve/model";
import { type Clock, type Entropy, type Logger, sleep, type Timer } from "@varve/runtime";
import { searchMsMax } from "../controller-link/active-controller.ts";
import type { ControllerLink } from "../controller-link/controller-link.ts";
import { Pauses } from "../pauses.ts";
import type { LeadWatch } from "./lead-watch.ts";

const [registrationPauseMsMin, registrationPauseMsMax] = [100, 2_000];
/** How often to check whether the in-process controller knows a quorum leader. */
const leaderLookIntervalMs = 20;
/** A draining broker heartbeats faster, since each heartbeat retries the leadership handover. */
export const drainingIntervalMsMax = 200;

export interface MembershipParts {
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly logger: Logger;
  readonly link: Pick<ControllerLink, "registerBroker" | "heartbeat">;
  /** See `BrokerCluster`. */
  readonly isLed: () => boolean;
  readonly logs: Pick<LogStore, "writeRefusal" | "syncStall" | "onSyncStall">;
  readonly leads: Pick<LeadWatch, "trouble" | "onTrouble">;
  readonly heartbeatIntervalMs: number;
  /** Aborts when the broker closes. */
  readonly life: AbortSignal;
}

const forgotten: readonly ErrorCode[] = ["STALE_BROKER_EPOCH", "BROKER_ID_NOT_REGISTERED"];
const leaderless: Failure = {
  code: "NOT_CONTROLLER",
  message:
    "the controller in this process knows of no leader. Where others lead, and this one was removed: add it again with `varve controller add`, " +
    "or take that role from this node",
};
/** Not retriable in the error table, but registration waits for them to clear. */
const passing: readonly ErrorCode[] = ["BROKER_NOT_AVAILABLE", "DUPLICATE_BROKER_REGISTRATION"];

export class Membership {
  readonly #parts: MembershipParts;
  /** Undefined before the first registration. */
  #registration: BrokerRegistration | undefined;
  #epoch = 0;
  #isDraining = false;
  #heardAtMs = Number.NEGATIVE_INFINITY;
  /** The last problem logged, to suppress repeats. */
  #trouble: ErrorCode | "fenced" | undefined;
  #timer: Timer | undefined;
  /** Serializes heartbeats, so that a stale one cannot overtake a newer one. */
  #last: Promise<unknown> = Promise.resolve();
  #next: Promise<boolean> | undefined;

  constructor(parts: MembershipParts) {
    this.#parts = parts;
    // Report stalls at once: writes block until leadership moves, and the next heartbeat may be far
    // off.
    parts.logs.onSyncStall(() => void this.#beat());
    parts.leads.onTrouble(() => void this.#beat());
  }

  /** The current broker epoch; 0 before registration. */
  get epoch(): number {
    return this.#epoch;
  }

  /** The monotonic time of the last heartbeat response. */
  get heardAtMs(): number {
    return this.#heardAtMs;
  }

  /**
   * Registers the broker and starts heartbeats.
   * @throws the signal's reason; {ClusterError} on a non-retriable error.
   */
  async join(registration: BrokerRegistration, signal: AbortSignal): Promise<void> {
    await this.#register(registration, signal);
    // Report lost partitions only once; they may be restored before the next registration.
    this.#registration = { ...registration, lostPartitions: [] };
    this.#plan();
  }

  /** @returns whether the controller acknowledged the state. Later heartbeats repeat it either way. */
  setDraining(isDraining: boolean): Promise<boolean> {
    this.#isDraining = isDraining;
    return this.#beat();
  }

  close(): void {
    this.#timer?.cancel();
  }

  #plan(): void {
    const { clock, heartbeatIntervalMs, life } = this.#parts;
    this.#timer?.cancel();
    if (life.aborted || this.#registration === undefined) return;
    const intervalMs = this.#isDraining ? Math.min(heartbeatIntervalMs, drainingIntervalMsMax) : heartbeatIntervalMs;
    this.#timer = clock.setTimer(intervalMs, () => void this.#beat());
  }

  /**
   * Queues a heartbeat after the one in flight, reading the state at send time.
   * @returns whether it was acknowledged.
   */
  #beat(): Promise<boolean> {
    this.#next ??= this.#last.then(async () => {
      this.#next = undefined;
      const isHeard = this.#registration !== undefined && (await this.#send(this.#registration));
      this.#plan();
      return isHeard;
    });
    this.#last = this.#next;
    return this.#next;
  }

  async #send(registration: BrokerRegistration): Promise<boolean> {
    const { clock, link, logs, leads, life, logger } = this.#parts;
    const state = { isDraining: this.#isDraining, problem: (logs.writeRefusal ?? logs.syncStall ?? leads.trouble)?.message };
    try {
      const { isFenced } = await link.heartbeat({ brokerId: registration.brokerId, brokerEpoch: this.#epoch, ...state }, life);
      this.#heardAtMs = clock.monotonicMs();
      // A draining broker expects to be fenced.
      if (isFenced && !this.#isDraining && this.#trouble !== "fenced")
        logger.warn("the controller had not heard from this broker in time: it leads nothing for now");
      this.#trouble = isFenced ? "fenced" : undefined;
      return true;
    } catch (error) {
      if (life.aborted) return false;
      const failure = failureOf(error);
      this.#report("the controller does not take this broker's heartbeat", failure);
      if (forgotten.includes(failure.code)) await this.#registerAgain(registration);
      return false;
    }
  }

  async #registerAgain(registration: BrokerRegistration): Promise<void> {
    const { life } = this.#parts;
    try {
      await this.#register(registration, life);
    } catch (error) {
      // The next heartbeat triggers another attempt.
      if (!life.aborted) this.#report("this broker cannot be registered", failureOf(error));
    }
  }

  async #register(registration: BrokerRegistration, signal: AbortSignal): Promise<void> {
    const { clock, entropy, link, logger } = this.#parts;
    const pauses = new Pauses(entropy, registrationPauseMsMin, registrationPauseMsMax);
    for (;;) {
      await this.#whenLed(signal);
      try {
        const { epoch } = await link.registerBroker(registration, signal);
        this.#epoch = epoch;
        this.#heardAtMs = clock.monotonicMs();
        this.#trouble = undefined;
        logger.info("this broker is registered", { epoch });
        return;
      } catch (error) {
        if (signal.aborted) throw error;
        const failure = failureOf(error);
        if (!errorTable[failure.code].retriable && !passing.includes(failure.code)) throw error;
        this.#report("this broker waits to be registered", failure);
      }
      await sleep(clock, pauses.next(), signal);
    }
  }

  /**
   * Delays registration until the in-process controller, this broker's only metadata source, has a
   * leader. If it was removed from the quorum, the broker would be assigned partitions and never
   * learn of them.
   */
  async #whenLed(signal: AbortSignal): Promise<void> {
    const { clock, isLed } = this.#parts;
    // Warn only after longer than an election takes.
    const reportMs = clock.monotonicMs() + searchMsMax;
    while (!isLed()) {
      if (clock.monotonicMs() >= reportMs) this.#report("this broker waits to be registered", leaderless);
      await sleep(clock, leaderLookIntervalMs, signal);
    }
  }

  #report(what: string, { code, message }: Failure): void {
    if (this.#trouble === code) return;
    this.#trouble = code;
    this.#parts.logger.warn(what, { code, reason: message });
  }
}
