// Runs a worker for each push subscription. Every node does, and the share group deals out the messages.

import type { Allowance, Counter, HttpPost } from "@varve/runtime";
import type { Gatekeeper } from "@varve/security";
import { pushBytesMax, pushesMax, pushWindowMax } from "../limits.ts";
import type { AllowedHosts } from "../resources/allowed-hosts.ts";
import type { Registries, Subscription } from "../resources/registries.ts";
import { type PushHost, PushWorker } from "./push-worker.ts";

export interface PushPorts {
  readonly post: HttpPost | undefined;
  readonly gatekeeper: Gatekeeper<unknown>;
}

export class Pushes implements PushHost {
  readonly registries: Registries;
  readonly allowedHosts: AllowedHosts;
  readonly gatekeeper: Gatekeeper<unknown>;
  readonly post: HttpPost;
  readonly bytesInFlight: Allowance;
  readonly #abort = new AbortController();
  readonly #workers = new Map<string, PushWorker>();
  /** The running push workers, including those that were stopped and still have requests in flight. */
  readonly #runs = new Set<Promise<void>>();
  readonly #requests: Counter<"outcome">;

  constructor(registries: Registries, allowedHosts: AllowedHosts, { post, gatekeeper }: PushPorts) {
    this.registries = registries;
    this.allowedHosts = allowedHosts;
    this.gatekeeper = gatekeeper;
    this.bytesInFlight = registries.gateway.memory.allowance(pushBytesMax);
    this.post = post ?? (() => Promise.reject(new Error("this node cannot make HTTP requests")));
    this.#requests = registries.gateway.ports.metrics.counter({
      name: "varve_pubsub_pushes_total",
      help: "Requests of push subscriptions, by outcome.",
      labels: ["outcome"],
    });
  }

  get aborted(): AbortSignal {
    return this.#abort.signal;
  }

  get windowMax(): number {
    return Math.max(1, Math.min(pushWindowMax, Math.floor(pushesMax / this.#runs.size)));
  }

  count(outcome: "acked" | "failed"): void {
    this.#requests.add(1, { outcome });
  }

  /**
   * Starts, replaces or stops a subscription's push worker.
   * @param subscription undefined if it was deleted.
   */
  update(name: string, subscription: Subscription | undefined): void {
    this.#workers.get(name)?.stop();
    this.#workers.delete(name);
    if (subscription?.attributes.push === undefined || subscription.attributes.isDetached) return;
    const worker = new PushWorker(this, subscription, subscription.attributes.push);
    this.#workers.set(name, worker);
    // Invariant errors stay unhandled on purpose, to end the process.
    const run = worker.run().then(() => void this.#runs.delete(run));
    this.#runs.add(run);
  }

  /** Aborts the requests that are still in flight after half of `graceMs`, and waits no longer than all of it. */
  async close(graceMs: number): Promise<void> {
    const { clock } = this.registries.gateway.ports;
    for (const worker of this.#workers.values()) worker.stop();
    const expired = Promise.withResolvers<void>();
    const timers = [clock.setTimer(graceMs / 2, () => this.#abort.abort()), clock.setTimer(graceMs, expired.resolve)];
    await Promise.race([Promise.all(this.#runs), expired.promise]);
    for (const timer of timers) timer.cancel();
    this.#abort.abort();
  }
}
