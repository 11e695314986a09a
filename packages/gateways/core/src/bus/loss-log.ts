// Counts and logs the records that were gone before a subscriber got them.

import { type Counter, ThrottledLogger } from "@varve/runtime";
import type { GatewayPorts } from "../options.ts";
import type { GapReason } from "../subscriptions/chunk.ts";
import type { BusCaller } from "./contract.ts";

/** A range of offsets, from `from` up to `next`, that a subscriber missed because they could not be read. */
export interface Loss {
  readonly topic: string;
  readonly partition: number;
  readonly from: number;
  readonly next: number;
  readonly gap: GapReason;
}

const reasons: readonly GapReason[] = ["retention", "corruption"];
const intervalMs = 10_000;
/**
 * The most log lines about missed records per interval, with at most one for each subscriber and partition.
 * Further losses are only counted.
 */
const linesMax = 20;

export class LossLog {
  readonly #log: ThrottledLogger;
  readonly #skipped: Counter<"reason">;

  constructor({ clock, logger, metrics }: GatewayPorts) {
    this.#log = new ThrottledLogger({ clock, logger }, { intervalMs, keysMax: linesMax });
    this.#skipped = metrics.counter({
      name: "varve_bus_skipped_offsets_total",
      help: "Offsets that were deleted or corrupt when a connected subscriber reached them, for each subscriber.",
      labels: ["reason"],
    });
    // Prometheus sees no increase in a series' first sample.
    for (const reason of reasons) this.#skipped.add(0, { reason });
  }

  add({ protocol, session, clientId }: BusCaller, loss: Loss): void {
    this.#skipped.add(loss.next - loss.from, { reason: loss.gap });
    const client = { protocol, user: session.principal.user, clientId: clientId.slice(0, 100) || undefined };
    const key = JSON.stringify([client, loss.topic, loss.partition]);
    this.#log.warn("a subscriber skipped records that can no longer be read", { ...client, ...loss }, key);
  }
}
