// Measures the figures of groups or queues for a list. A busy cluster cannot measure them all in time, so
// those that are late keep their last figures, and go first in the next request.

import type { Admin, Varve } from "@varve/client";
import type { Caller } from "../access/caller.ts";
import { knownFiguresMsMax } from "./limits.ts";
import { measureEach } from "./listing.ts";

interface Known<Figures> {
  readonly figures: Figures;
  /** The monotonic time at which the group's lag or depth was measured. */
  readonly atMs: number;
}

export class KnownFigures<Figures extends object> {
  readonly #measure: (admin: Admin, groupId: string, signal: AbortSignal) => Promise<Figures>;
  readonly #isWhole: (figures: Figures) => boolean;
  /**
   * The last measured lag or depth of each group, kept per SDK client. A client acts for one principal, so no
   * caller sees what another was allowed to measure.
   */
  readonly #byClient = new WeakMap<Varve, Map<string, Known<Figures>>>();

  /**
   * Creates a cache of the last measured lag or depth of groups.
   * @param isWhole returns false for figures with gaps, which do not replace known ones.
   */
  constructor(
    measure: (admin: Admin, groupId: string, signal: AbortSignal) => Promise<Figures>,
    isWhole = (_figures: Figures) => true,
  ) {
    this.#isWhole = isWhole;
    this.#measure = measure;
  }

  /**
   * Measures the lag or depth of groups, and returns the results by group id. Leaves out the groups without a
   * result.
   * @param lastKnown whether an earlier result may stand in for a failed measurement.
   */
  async of(
    caller: Caller,
    groups: readonly { readonly groupId: string }[],
    lastKnown: boolean,
  ): Promise<ReadonlyMap<string, Figures & { figuresAgeMs?: number }>> {
    const varve = await caller.client();
    const { clock } = varve.raw.ports;
    const known = this.#byClient.get(varve) ?? new Map<string, Known<Figures>>();
    this.#byClient.set(varve, known);
    for (const [groupId, { atMs }] of known) if (clock.monotonicMs() - atMs > knownFiguresMsMax) known.delete(groupId);
    // Describing the cluster lists all groups. Asking for the others would fill the audit log on each poll.
    const groupIds = groups.map(({ groupId }) => groupId);
    const allowed = groupIds.filter((name) => caller.permissions.allows("describe", { type: "group", name }));
    const measuredMs = (groupId: string) => known.get(groupId)?.atMs ?? -1;
    allowed.sort((one, other) => measuredMs(one) - measuredMs(other));
    const fresh = await measureEach(allowed, caller.signal, (groupId, signal) =>
      this.#measure(varve.admin, groupId, signal),
    );
    const nowMs = clock.monotonicMs();
    const found = new Map<string, Figures & { figuresAgeMs?: number }>(fresh);
    for (const groupId of allowed) {
      const [figures, last] = [fresh.get(groupId), known.get(groupId)];
      if (figures !== undefined && this.#isWhole(figures)) known.set(groupId, { figures, atMs: nowMs });
      else if (last !== undefined && lastKnown)
        found.set(groupId, { ...last.figures, figuresAgeMs: Math.ceil(nowMs - last.atMs) });
    }
    return found;
  }
}
