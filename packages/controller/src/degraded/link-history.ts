// Remembers the recent outages of network links. A lossy network fails each link too briefly for a demotion,
// but again and again.

import type { FailingLink } from "@varve/api";
import type { NodeId } from "@varve/model";
import type { LinkOutage } from "./observed-broker.ts";

export const linkHistoryMs = 60_000;
/** The most link outages that are remembered from one broker's reports. */
const outagesMax = 64;

interface Outage extends LinkOutage {
  failingMs: number;
  reportedMs: number;
  isOver: boolean;
}

export class LinkHistory {
  /** The recent outages of network links, by the broker whose health checks went unanswered, oldest first. */
  readonly #outages = new Map<NodeId, Outage[]>();

  /**
   * Records the failing links that a broker's heartbeat reports.
   * @param nowMs monotonic.
   */
  add(reporter: NodeId, links: readonly FailingLink[], nowMs: number): void {
    const outages = this.#recent(reporter, nowMs);
    // A lower duration means that a probe has returned between two heartbeats.
    for (const outage of outages)
      outage.isOver ||= !links.some((link) => link.brokerId === outage.brokerId && link.failingMs >= outage.failingMs);
    for (const { brokerId, failingMs } of links) {
      const ongoing = outages.find((outage) => outage.brokerId === brokerId && !outage.isOver);
      if (ongoing === undefined) outages.push({ brokerId, failingMs, reportedMs: nowMs, isOver: false });
      else Object.assign(ongoing, { failingMs, reportedMs: nowMs });
    }
    if (outages.length > 0) this.#outages.set(reporter, outages.slice(-outagesMax));
    else this.#outages.delete(reporter);
  }

  /** The outages of network links that a broker has reported within `linkHistoryMs`. */
  of(reporter: NodeId, nowMs: number): readonly LinkOutage[] {
    return this.#recent(reporter, nowMs);
  }

  /** Forgets the outages of network links that have a broker at either end for which `isExplained` holds. */
  forget(isExplained: (id: NodeId) => boolean): void {
    for (const [reporter, outages] of this.#outages) {
      const kept = isExplained(reporter) ? [] : outages.filter(({ brokerId }) => !isExplained(brokerId));
      if (kept.length > 0) this.#outages.set(reporter, kept);
      else this.#outages.delete(reporter);
    }
  }

  #recent(reporter: NodeId, nowMs: number): Outage[] {
    return this.#outages.get(reporter)?.filter(({ reportedMs }) => nowMs - reportedMs < linkHistoryMs) ?? [];
  }
}
