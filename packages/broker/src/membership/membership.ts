// Registers the broker, sends heartbeats, and registers again if the controller drops the
// registration.

import type { BrokerHeartbeat, BrokerRegistration } from "@varve/api";
import type { LogStore } from "@varve/log";
import { type ErrorCode, errorTable, type Failure, failureOf, supportedFeatureLevels, upgradeStep } from "@varve/model";
import {
  Backoff,
  type Clock,
  type Entropy,
  type Logger,
  shorteningJitter,
  sleep,
  type Timer,
  untilAborted,
} from "@varve/runtime";
import { searchMsMax } from "../controller-link/active-controller.ts";
import type { ControllerLink } from "../controller-link/controller-link.ts";
import type { StallMonitor } from "../observations/stall-monitor.ts";

const [registrationBackoffMsMin, registrationBackoffMsMax] = [100, 2_000];
/** How often to check whether the in-process controller knows a quorum leader. */
const leaderPollIntervalMs = 20;
/**
 * The longest interval between a draining broker's heartbeats. It is short, since each heartbeat retries the
 * leadership handover.
 */
export const drainingIntervalMsMax = 200;

export interface MembershipOptions {
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly logger: Logger;
  readonly link: Pick<ControllerLink, "registerBroker" | "heartbeat">;
  /** Returns false while an in-process controller knows no quorum leader, and so gets no new metadata. */
  readonly hasQuorumLeader: () => boolean;
  readonly logs: Pick<LogStore, "writeRejection" | "syncStall" | "onSyncStall">;
  readonly stallMonitor: Pick<StallMonitor, "problem" | "onChange">;
  /** Returns what the next heartbeat reports about this broker and its peers. */
  readonly report?: () => Pick<BrokerHeartbeat, "overdueBrokers" | "silentBrokers" | "observations" | "isStopping">;
  /** Called for each heartbeat response, with the metadata index that the controller has committed. */
  readonly onResponse?: (metadataIndex: number | undefined) => void;
  readonly heartbeatIntervalMs: number;
  /** Aborts when the broker closes. */
  readonly closeSignal: AbortSignal;
}

const unregisteredCodes: readonly ErrorCode[] = ["STALE_BROKER_EPOCH", "BROKER_ID_NOT_REGISTERED"];
const leaderless: Failure = {
  code: "NOT_CONTROLLER",
  message:
    "the controller in this process knows of no leader. Check that most controllers are up and can reach this node's cluster listener. " +
    "If it was removed from the quorum, add it again with `varve controller add`, " +
    "or remove the controller role from this node",
};
const staleDirectory =
  "the data directory is an older copy; was it restored from a backup? Its replicas cannot lead until they have caught up, " +
  "and partitions without another replica have lost their newer records";
/** The errors after which registration is retried, although the error table does not mark them as retriable. */
const transientCodes: readonly ErrorCode[] = ["BROKER_NOT_AVAILABLE", "DUPLICATE_BROKER_REGISTRATION"];

export class Membership {
  readonly #options: MembershipOptions;
  /** What this broker registers with the controller. Undefined until `join` is called. */
  #registration: BrokerRegistration | undefined;
  #epoch = 0;
  #isDraining = false;
  /** The cluster's feature level, once this broker has seen any of its metadata. */
  #featureLevel: number | undefined;
  #onFeatureLevel: (() => void) | undefined;
  #lastResponseMs = Number.NEGATIVE_INFINITY;
  /** The last heartbeat problem that was logged, kept to suppress repeats. */
  #loggedProblem: ErrorCode | "fenced" | undefined;
  #timer: Timer | undefined;
  /** The latest queued heartbeat. The next waits for it, so that a stale heartbeat cannot overtake a newer one. */
  #last: Promise<unknown> = Promise.resolve();
  #next: Promise<boolean> | undefined;

  constructor(options: MembershipOptions) {
    this.#options = options;
    // Report stalls at once: writes block until leadership moves, and the next heartbeat may be far
    // off.
    options.logs.onSyncStall(() => void this.#heartbeat());
    options.stallMonitor.onChange(() => void this.#heartbeat());
  }

  /** The current broker epoch; 0 before registration. */
  get epoch(): number {
    return this.#epoch;
  }

  /** The monotonic time of the last heartbeat response. */
  get lastResponseMs(): number {
    return this.#lastResponseMs;
  }

  /**
   * Registers the broker and starts heartbeats.
   * @throws the signal's reason; {ClusterError} on a non-retriable error.
   */
  async join(registration: BrokerRegistration, signal: AbortSignal): Promise<void> {
    await this.#register(registration, signal);
    // Report lost partitions only once; they may be restored before the next registration.
    this.#registration = { ...registration, lostPartitions: [] };
    this.#scheduleHeartbeat();
  }

  /**
   * Tells the controller whether this broker is draining. Later heartbeats repeat the state.
   * @returns whether the controller acknowledged it.
   */
  setDraining(isDraining: boolean): Promise<boolean> {
    this.#isDraining = isDraining;
    return this.#heartbeat();
  }

  /** Notes the cluster's feature level. This broker does not register below the floor. */
  setFeatureLevel(level: number): void {
    this.#featureLevel = Math.max(level, this.#featureLevel ?? level);
    this.#onFeatureLevel?.();
  }

  /**
   * Sends a heartbeat to the controller at once. Call when what the broker observes about itself or its peers has
   * changed.
   */
  reportNow(): void {
    void this.#heartbeat();
  }

  close(): void {
    this.#timer?.cancel();
  }

  #scheduleHeartbeat(): void {
    const { clock, heartbeatIntervalMs, closeSignal } = this.#options;
    this.#timer?.cancel();
    if (closeSignal.aborted || this.#registration === undefined) return;
    const intervalMs = this.#isDraining ? Math.min(heartbeatIntervalMs, drainingIntervalMsMax) : heartbeatIntervalMs;
    this.#timer = clock.setTimer(intervalMs, () => void this.#heartbeat());
  }

  /**
   * Queues a heartbeat after the one in flight, reading the state at send time.
   * @returns whether it was acknowledged.
   */
  #heartbeat(): Promise<boolean> {
    this.#next ??= this.#last.then(async () => {
      this.#next = undefined;
      const isAcknowledged = this.#registration !== undefined && (await this.#send(this.#registration));
      this.#scheduleHeartbeat();
      return isAcknowledged;
    });
    this.#last = this.#next;
    return this.#next;
  }

  async #send(registration: BrokerRegistration): Promise<boolean> {
    const { clock, link, logs, stallMonitor, closeSignal, logger } = this.#options;
    const state = () => ({
      isDraining: this.#isDraining,
      problem: (logs.writeRejection ?? logs.syncStall ?? stallMonitor.problem)?.message,
      ...this.#options.report?.(),
    });
    const { brokerId } = registration;
    try {
      const { isFenced, metadataIndex } = await link.heartbeat(
        () => ({ brokerId, brokerEpoch: this.#epoch, ...state() }),
        closeSignal,
      );
      this.#lastResponseMs = clock.monotonicMs();
      this.#options.onResponse?.(metadataIndex);
      // A draining broker expects to be fenced.
      if (isFenced && !this.#isDraining && this.#loggedProblem !== "fenced")
        logger.warn("broker fenced after missed heartbeats");
      this.#loggedProblem = isFenced ? "fenced" : undefined;
      return true;
    } catch (error) {
      if (closeSignal.aborted) return false;
      const failure = failureOf(error);
      this.#report("broker heartbeat failed", failure);
      if (unregisteredCodes.includes(failure.code)) await this.#registerAgain(registration);
      return false;
    }
  }

  async #registerAgain(registration: BrokerRegistration): Promise<void> {
    const { closeSignal } = this.#options;
    try {
      await this.#register(registration, closeSignal);
    } catch (error) {
      // The next heartbeat triggers another attempt.
      if (!closeSignal.aborted) this.#report("broker registration failed", failureOf(error));
    }
  }

  async #register(registration: BrokerRegistration, signal: AbortSignal): Promise<void> {
    const { clock, entropy, link, logger } = this.#options;
    const backoff = new Backoff(entropy, registrationBackoffMsMin, registrationBackoffMsMax, shorteningJitter);
    let request = registration;
    let lastMessage = "";
    for (let backoffs = 0; ;) {
      await this.#waitForQuorumLeader(signal);
      await this.#waitForFloor(signal);
      try {
        const { epoch } = await link.registerBroker(request, signal);
        this.#epoch = epoch;
        this.#lastResponseMs = clock.monotonicMs();
        this.#loggedProblem = undefined;
        // A decommissioned broker gets no epoch. Its first heartbeat logs why.
        if (epoch > 0) logger.info("this broker is registered", { epoch });
        return;
      } catch (error) {
        if (signal.aborted) throw error;
        const failure = failureOf(error);
        if (failure.code === "STALE_BROKER_EPOCH" && request.confirmsStale !== true) {
          logger.warn(staleDirectory, { reason: failure.message });
          request = { ...registration, confirmsStale: true };
          continue;
        }
        // A controller of an earlier release can respond before its metadata has arrived here.
        const isEarly =
          failure.code === "UNSUPPORTED_VERSION" && (this.#featureLevel ?? 0) < supportedFeatureLevels.min;
        if (!errorTable[failure.code].retriable && !transientCodes.includes(failure.code) && !isEarly) throw error;
        // A lookup may fail only after the first search has timed out, so a search's new reason is logged too.
        if (failure.code === "NOT_CONTROLLER" && failure.message !== lastMessage) this.#loggedProblem = undefined;
        lastMessage = failure.message;
        const hint =
          failure.code === "NOT_CONTROLLER"
            ? "; check that most controllers are up, and this node's DNS and routes to them"
            : "";
        this.#report("waiting to register with the controller", { ...failure, message: failure.message + hint });
      }
      await sleep(clock, backoff.delayMs(++backoffs), signal);
    }
  }

  /**
   * Delays registration until the in-process controller, this broker's only metadata source, has a
   * leader. If it was removed from the quorum, the broker would be assigned partitions and never
   * learn of them.
   */
  async #waitForQuorumLeader(signal: AbortSignal): Promise<void> {
    const { clock, hasQuorumLeader } = this.#options;
    // Warn only after longer than an election takes.
    const reportMs = clock.monotonicMs() + searchMsMax;
    while (!hasQuorumLeader()) {
      if (clock.monotonicMs() >= reportMs) this.#report("waiting to register with the controller", leaderless);
      await sleep(clock, leaderPollIntervalMs, signal);
    }
  }

  /** Delays registration while the cluster is known to be below the floor, as it is until its first raise. */
  async #waitForFloor(signal: AbortSignal): Promise<void> {
    const { min } = supportedFeatureLevels;
    if ((this.#featureLevel ?? min) >= min) return;
    const timer = this.#options.clock.setTimer(searchMsMax, () => {
      const message = `the cluster is at feature level ${this.#featureLevel}, but this broker needs level ${min}: ${upgradeStep}`;
      this.#report("waiting to register with the controller", { code: "UNSUPPORTED_VERSION", message });
    });
    const reached = new Promise<void>((resolve) => {
      this.#onFeatureLevel = () => this.#featureLevel! >= min && resolve();
    });
    await untilAborted(reached, signal).finally(() => timer.cancel());
  }

  #report(what: string, { code, message }: Failure): void {
    if (this.#loggedProblem === code) return;
    this.#loggedProblem = code;
    this.#options.logger.warn(what, { code, reason: message });
  }
}
