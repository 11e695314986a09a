// Handles AwaitRevocation: holds a worker's request until one of its jobs is cancelled or purged.

import type { RevocationWait } from "@varve/api";
import { revocationWaitMsMax } from "@varve/model";
import type { QueueContext } from "../queue-context.ts";
import type { QueueRegistry } from "../queue-registry.ts";

export class RevocationWaits {
  readonly #context: QueueContext;
  readonly #registry: QueueRegistry;
  /** By group, a function for each request that ends it if it has news. */
  readonly #checks = new Map<string, Set<() => void>>();

  constructor(context: QueueContext, registry: QueueRegistry) {
    this.#context = context;
    this.#registry = registry;
    context.signal.addEventListener("abort", () => {
      for (const groupId of this.#checks.keys()) this.notify(groupId);
    });
  }

  /** As `QueueApi.awaitRevocation`. */
  wait({ groupId, memberId, maxWaitMs }: RevocationWait, signal: AbortSignal): Promise<boolean> {
    const { broker, signal: closing } = this.#context;
    const checks = this.#checks.get(groupId) ?? new Set();
    return new Promise((resolve) => {
      const end = (isRevoked: boolean) => {
        timer.cancel();
        signal.removeEventListener("abort", check);
        checks.delete(check);
        if (checks.size === 0) this.#checks.delete(groupId);
        resolve(isRevoked);
      };
      const check = () => {
        if (signal.aborted || closing.aborted) return end(false);
        const notices = this.#registry.ofGroup(groupId).map(({ jobs }) => jobs.takeRevocationNotice(memberId));
        if (notices.includes(true)) end(true);
      };
      const timer = broker.clock.setTimer(Math.min(maxWaitMs, revocationWaitMsMax), () => end(false));
      signal.addEventListener("abort", check);
      this.#checks.set(groupId, checks.add(check));
      check();
    });
  }

  /** Call after jobs of the group may have been revoked. */
  notify(groupId: string): void {
    for (const check of this.#checks.get(groupId) ?? []) check();
  }
}
