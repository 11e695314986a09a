// Health findings about events on this node. Each is reported until its event has not recurred for a while.

import type { GatewayFinding } from "@varve/gateway";
import type { Clock } from "@varve/runtime";
import { sqsFindingMs, sqsFindingsMax } from "./limits.ts";

interface Noted {
  readonly finding: GatewayFinding;
  readonly total: number;
  /** When the finding ends, on the monotonic clock. */
  readonly untilMs: number;
}

export class RecentFindings {
  readonly #clock: Clock;
  /** The current health findings by key, ordered by the time of their last event. */
  readonly #noted = new Map<string, Noted>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records `count` events. @param describe gets the number of the key's events since its finding began. */
  note(key: string, count: number, describe: (total: number) => GatewayFinding): void {
    const nowMs = this.#clock.monotonicMs();
    const earlier = this.#noted.get(key);
    const total = count + (earlier !== undefined && earlier.untilMs > nowMs ? earlier.total : 0);
    this.#noted.delete(key);
    this.#noted.set(key, { finding: describe(total), total, untilMs: nowMs + sqsFindingMs });
    if (this.#noted.size > sqsFindingsMax) this.#noted.delete(this.#noted.keys().next().value!);
  }

  /** The current findings, latest first. */
  list(): GatewayFinding[] {
    const nowMs = this.#clock.monotonicMs();
    return [...this.#noted.values()].reverse().flatMap(({ finding, untilMs }) => (untilMs > nowMs ? [finding] : []));
  }
}
