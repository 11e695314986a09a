// Handles AwaitRevocation: holds a worker's request until one of its jobs is cancelled or purged.

import type { RevocationWait } from "@varve/api";
import { revocationWaitMsMax } from "@varve/model";
import type { QueueRegistry } from "../loaded/queue-registry.ts";
import type { QueueContext } from "../queue-context.ts";

/** The pending requests with which workers wait to hear that one of their running jobs was cancelled or purged. */
export class RevocationWaits {
  readonly #context: QueueContext;
  readonly #registry: QueueRegistry;
  /**
   * By group id, one function per waiting request, which responds if a job of its member was cancelled or
   * purged.
   */
  readonly #checks = new Map<string, Set<() => void>>();

  constructor(context: QueueContext, registry: QueueRegistry) {
    this.#context = context;
    this.#registry = registry;
    context.signal.addEventListener("abort", () => {
      for (const groupId of this.#checks.keys()) this.notify(groupId);
    });
  }

  /**
   * Resolves to true once a job that the member has locked is cancelled or purged, or to false on timeout
   * or abort.
   */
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
        const notices = this.#registry.ofGroup(groupId).map(({ jobs }) => jobs.members.takeRevocationNotice(memberId));
        if (notices.includes(true)) end(true);
      };
      const timer = broker.clock.setTimer(Math.min(maxWaitMs, revocationWaitMsMax), () => end(false));
      signal.addEventListener("abort", check);
      this.#checks.set(groupId, checks.add(check));
      check();
    });
  }

  /** Wakes the group's waiting requests whose jobs were cancelled or purged. Call after each cancel and purge. */
  notify(groupId: string): void {
    for (const check of this.#checks.get(groupId) ?? []) check();
  }
}
