// Posts one subscription's messages from this node. Its window grows with each success. A failure
// shrinks it to one request, and pauses the subscription for a backoff. The failed message has a
// backoff of its own, since it would otherwise be the next one again, and block all others.

import {
  type Allowance,
  Backoff,
  formatAddress,
  type HttpPost,
  shorteningJitter,
  sleep,
  ThrottledLogger,
} from "@varve/runtime";
import type { Gatekeeper } from "@varve/security";
import { type Delivery, Receiver } from "../delivery/receiver.ts";
import { StatusError, statusOf } from "../errors.ts";
import { backoffMsMax, pushBackoffMsMax, pushBackoffMsMin, responseBytesMax } from "../limits.ts";
import type { AllowedHosts } from "../resources/allowed-hosts.ts";
import type { PushSettings, Registries, Subscription } from "../resources/registries.ts";
import { pushRequest } from "./payload.ts";

/** The services and limits that the workers of all push subscriptions on a node share. */
export interface PushHost {
  readonly registries: Registries;
  readonly allowedHosts: AllowedHosts;
  readonly gatekeeper: Gatekeeper<unknown>;
  readonly post: HttpPost;
  /** Aborts the requests in flight. */
  readonly aborted: AbortSignal;
  /** The most push requests that one subscription may have in flight now: its share of the node's limit. */
  readonly windowMax: number;
  readonly bytesInFlight: Allowance;
  count(outcome: "acked" | "failed"): void;
}

const ackStatuses: readonly number[] = [102, 200, 201, 202, 204];
/** The statuses whose `Retry-After` header pauses the subscription on this node. */
const throttlingStatuses: readonly number[] = [429, 503];
/** How much longer a message is locked than its push request may take, so that the outcome can be stored. */
const lockMarginMs = 5_000;
/**
 * The least backoff of a message whose push has failed. The backoff is this or the request's duration, times a
 * factor that doubles up to a limit.
 */
const messageBackoffMsMin = 1_000;
const messageBackoffFactorMax = 60;
const memoryWaitMs = 100;
const warningIntervalMs = 60_000;

export class PushWorker {
  readonly #host: PushHost;
  readonly #subscription: Subscription;
  readonly #push: PushSettings;
  readonly #backoff: Backoff;
  readonly #stopping = new AbortController();
  readonly #requests = new Set<Promise<void>>();
  #window = 1;
  /** The number of consecutive failed pushes. Requests that ran together count once. */
  #failures = 0;
  #resumeMs = 0;
  readonly #warnings: ThrottledLogger;
  #wake: () => void = () => {};

  constructor(host: PushHost, subscription: Subscription, push: PushSettings) {
    this.#host = host;
    this.#subscription = subscription;
    this.#push = push;
    const { ports } = host.registries.gateway;
    this.#warnings = new ThrottledLogger(ports, { intervalMs: warningIntervalMs });
    this.#backoff = new Backoff(ports.entropy, pushBackoffMsMin, pushBackoffMsMax, shorteningJitter);
  }

  /** Pushes the subscription's messages. Resolves after `stop`, once the requests in flight are settled. */
  async run(): Promise<void> {
    while (!this.#stopping.signal.aborted) {
      await this.#awaitBackoff();
      await this.#pushAsOwner().catch((error: unknown) => this.#failed(statusOf(error).message, this.#failures));
    }
  }

  stop(): void {
    this.#stopping.abort(new StatusError("CANCELLED", "the worker has stopped"));
  }

  /**
   * Pushes messages while logged in as the user who set the endpoint, so that this user's ACLs, quota and removal
   * apply.
   */
  async #pushAsOwner(): Promise<void> {
    const { gatekeeper, registries } = this.#host;
    const { owner } = this.#push;
    const { signal } = this.#stopping;
    const address = formatAddress(owner.host, 0);
    const connection = { protocol: "pubsub", address, isTls: false, certificate: undefined, relayed: owner } as const;
    const gate = gatekeeper.accept(connection, () => {});
    try {
      const session = gate.implicitSession();
      const receiver = new Receiver(registries, { protocol: "pubsub", clientId: "", session });
      while (!signal.aborted) {
        session.ended.throwIfAborted();
        await this.#pushNext(receiver);
      }
    } finally {
      await Promise.all(this.#requests);
      gate.close();
    }
  }

  async #pushNext(receiver: Receiver): Promise<void> {
    const host = this.#host;
    const { clock } = host.registries.gateway.ports;
    const { signal } = this.#stopping;
    const limit = Math.min(this.#window, host.windowMax) - this.#requests.size;
    if (limit <= 0)
      return new Promise((resolve) => {
        this.#wake = resolve;
      });
    if (clock.monotonicMs() < this.#resumeMs) return this.#awaitBackoff();
    if (host.bytesInFlight.held > host.bytesInFlight.max) return sleep(clock, memoryWaitMs, signal);
    // The list may differ from that of the node, or the time, at which the endpoint was set.
    const problem = host.allowedHosts.problemWith(this.#push.endpoint);
    if (problem !== undefined) throw new StatusError("FAILED_PRECONDITION", problem);
    const lockMs = 1_000 * this.#subscription.attributes.ackDeadlineSeconds + lockMarginMs;
    const options = { limit, lockMs, bytesMax: responseBytesMax, waitMs: Number.POSITIVE_INFINITY, signal };
    const deliveries = await receiver.receive(this.#subscription, options);
    if (signal.aborted || host.bytesInFlight.held > host.bytesInFlight.max || clock.monotonicMs() < this.#resumeMs)
      return receiver.settle(this.#subscription, deliveries, "return");
    for (const delivery of deliveries) {
      host.bytesInFlight.held += delivery.bytes;
      const request = this.#deliver(receiver, delivery).then(() => {
        host.bytesInFlight.held -= delivery.bytes;
        this.#requests.delete(request);
        this.#wake();
      });
      this.#requests.add(request);
    }
  }

  async #deliver(receiver: Receiver, delivery: Delivery): Promise<void> {
    const host = this.#host;
    const { clock } = host.registries.gateway.ports;
    const earlierFailures = this.#failures;
    const startMs = clock.monotonicMs();
    const cause = await this.#post(delivery);
    host.count(cause === undefined ? "acked" : "failed");
    if (cause === undefined) {
      this.#failures = 0;
      this.#window = Math.min(this.#window + 1, host.windowMax);
    } else this.#failed(cause, earlierFailures, delivery.deliveryCount > 1);
    const release = { kind: "release", delayMs: this.#delayOf(delivery, clock.monotonicMs() - startMs) } as const;
    const how = cause === undefined ? "accept" : host.aborted.aborted ? "return" : release;
    // A denial also ends the next receive.
    await receiver.settle(this.#subscription, [delivery], how).catch(statusOf);
  }

  /** How long a message waits if its request failed. A retry policy can only lengthen that. */
  #delayOf({ deliveryCount }: Delivery, requestMs: number): number {
    const { retry } = this.#subscription.attributes;
    const factor = 2 ** Math.min(deliveryCount - 1, 30);
    const ownMs = Math.max(messageBackoffMsMin, requestMs) * Math.min(factor, messageBackoffFactorMax);
    const policyMs = retry === undefined ? 0 : Math.min(retry.backoffMsMin * factor, retry.backoffMsMax);
    return Math.ceil(Math.max(Math.min(ownMs, backoffMsMax), policyMs));
  }

  /**
   * Posts one message to the endpoint.
   * @returns why the message is not acked, if it is not.
   */
  async #post(delivery: Delivery): Promise<string | undefined> {
    const { post, aborted, registries } = this.#host;
    const { name, attributes } = this.#subscription;
    const deadline = new AbortController();
    const abort = () => deadline.abort();
    const { clock } = registries.gateway.ports;
    let retryAfterMs = 0;
    const onRetryAfter = (waitMs: number) => {
      retryAfterMs = waitMs;
    };
    const timer = clock.setTimer(1_000 * attributes.ackDeadlineSeconds, abort);
    aborted.addEventListener("abort", abort);
    try {
      const status = await post({ ...pushRequest(name, this.#push, delivery), onRetryAfter }, deadline.signal);
      if (throttlingStatuses.includes(status))
        this.#resumeMs = Math.max(this.#resumeMs, clock.monotonicMs() + retryAfterMs);
      return ackStatuses.includes(status) ? undefined : `the endpoint responded with status ${status}`;
    } catch (error) {
      return deadline.signal.aborted
        ? `no response within ${attributes.ackDeadlineSeconds} s`
        : statusOf(error).message;
    } finally {
      timer.cancel();
      aborted.removeEventListener("abort", abort);
    }
  }

  /**
   * Records a failed push.
   * @param isRepeat whether the message has failed before, so that the fault may be its own and not the
   * endpoint's.
   */
  #failed(cause: string, earlierFailures: number, isRepeat = false): void {
    const { clock } = this.#host.registries.gateway.ports;
    const nowMs = clock.monotonicMs();
    if (this.#stopping.signal.aborted || earlierFailures < this.#failures) return;
    if (!isRepeat) this.#failures += 1;
    this.#window = 1;
    const pauseMs = isRepeat ? pushBackoffMsMin : this.#backoff.delayMs(this.#failures);
    this.#resumeMs = Math.max(this.#resumeMs, nowMs + pauseMs);
    this.#warnings.warn("a Pub/Sub push failed; retrying", { subscription: this.#subscription.name, cause });
  }

  async #awaitBackoff(): Promise<void> {
    const { clock } = this.#host.registries.gateway.ports;
    const waitMs = this.#resumeMs - clock.monotonicMs();
    if (waitMs > 0) await sleep(clock, waitMs, this.#stopping.signal).catch(() => {});
  }
}
