// Decides when `auto.balance.enable` starts a plan. It compares the brokers with those of the last
// balance, so a restarted broker does not count as new, nor as lost unless it stays down for the whole delay.

import { effectiveSetting, type MetadataImage } from "@varve/metadata";
import type { BalanceConfigKey, NodeId, ServerConfig } from "@varve/model";
import { holdsReplicas, type PlanRequest, runningPlan } from "./goal.ts";

/**
 * How long after a balancing plan has ended no automatic one starts. A command that is watching a plan must see it
 * end before the next replaces its status.
 */
const planEndHoldMs = 3_000;

export type BalanceSettings = Pick<ServerConfig, BalanceConfigKey>;

export function isAutoBalanceOn(image: MetadataImage, file: BalanceSettings): boolean {
  return effectiveSetting(image, file, "auto.balance.enable");
}

/** Decides when `auto.balance.enable` starts a balancing plan. Its delays restart on each new active controller. */
export class AutoBalance {
  readonly #file: BalanceSettings;
  /** When each broker last registered, was fenced or came back. */
  readonly #changes = new Map<NodeId, { readonly epoch: number; readonly isFenced: boolean; readonly atMs: number }>();
  /** When the balancing plan in the metadata last started or ended. */
  #planChange: { readonly key: string; readonly atMs: number } | undefined;
  #throttleBytes: number | undefined;

  constructor(file: BalanceSettings) {
    this.#file = file;
  }

  /**
   * Returns the new throttle rate for the running automatic balancing plan, if its setting has just changed. Call
   * regularly.
   */
  changedThrottle(image: MetadataImage): number | undefined {
    const before = this.#throttleBytes;
    this.#throttleBytes = effectiveSetting(image, this.#file, "auto.balance.throttle.bytes");
    const hasChanged = before !== undefined && before !== this.#throttleBytes;
    return hasChanged && runningPlan(image)?.isAutomatic === true ? this.#throttleBytes : undefined;
  }

  /** Returns the balancing plan to start now, if any. Call regularly. */
  check(image: MetadataImage, nowMs: number): PlanRequest | undefined {
    const setting = <Key extends BalanceConfigKey>(key: Key) =>
      effectiveSetting<BalanceConfigKey>(image, this.#file, key) as BalanceSettings[Key];
    const brokers = [...image.brokers.values()].map(({ id, epoch, isFenced }) => {
      const known = this.#changes.get(id);
      if (known?.epoch !== epoch || known.isFenced !== isFenced)
        this.#changes.set(id, { epoch, isFenced, atMs: nowMs });
      return { id, isFenced, sinceMs: nowMs - this.#changes.get(id)!.atMs };
    });
    const lost = brokers
      .filter(({ isFenced, sinceMs }) => isFenced && sinceMs >= setting("auto.balance.lost.delay.ms"))
      .map(({ id }) => id);
    const { planId, state, balancedBrokers = [], leaving = [] } = image.balancePlan ?? {};
    const running = runningPlan(image);
    const key = `${planId} ${state}`;
    if (this.#planChange?.key !== key) this.#planChange = { key, atMs: nowMs };
    if (state !== undefined && running === undefined && nowMs - this.#planChange.atMs < planEndHoldMs) return undefined;
    const isRestarting = brokers.some(
      ({ id, isFenced }) => isFenced && !lost.includes(id) && balancedBrokers.includes(id),
    );
    if (isRestarting || running?.goal === "decommission") return undefined;
    const hasJoined =
      running?.isAutomatic !== false &&
      // Evening out can wait until no replica would move onto a degraded broker.
      [...image.brokers.values()].every(({ isFenced, demotion }) => isFenced || demotion === undefined) &&
      brokers.some(({ id, isFenced }) => !isFenced && !balancedBrokers.includes(id)) &&
      brokers.every(({ sinceMs }) => sinceMs >= setting("auto.balance.join.delay.ms"));
    const isNewlyLost = (id: NodeId) =>
      !leaving.includes(id) && (running?.members.includes(id) === true || holdsReplicas(image, id));
    if (!hasJoined && !lost.some(isNewlyLost)) return undefined;
    const throttleBytesPerSecond = setting("auto.balance.throttle.bytes");
    return { decommission: [], lost, validateOnly: false, throttleBytesPerSecond, allowsSharedDomains: false };
  }
}
