// Byte rates per client id, with Kafka's precedence (KIP-55). Clients choose their own ids, so a
// meter exists only while it holds bytes, and their number is bounded.

import {
  allQuotaUsers,
  defaultQuotaClient,
  defaultQuotaUser,
  type QuotaKey,
  type QuotaValues,
  quotaClientIdBytesMax,
  quotaEntityKey,
} from "@varve/model";
import type { Clock } from "@varve/runtime";
import type { RateQuota } from "./gatekeeper.ts";
import { clientMetersMax } from "./limits.ts";
import { RateMeter } from "./rate-meter.ts";

const sweepIntervalMs = 1_000;

/** The configured quotas, by `quotaEntityKey`. The table is replaced when a quota changes. */
export type QuotaTable = Pick<ReadonlyMap<string, QuotaValues>, "get">;

interface Rule {
  readonly rate: number;
  readonly meterKey: string;
  /**
   * Under a default quota for client ids, the key of the byte counter that new ids share while too many have their
   * own.
   */
  readonly overflowKey: string;
  /** Whether the user's own rate applies too. Otherwise a new client id would escape it. */
  readonly isWithinUserRate: boolean;
}

export class ClientQuotas {
  readonly #clock: Clock;
  readonly #table: () => QuotaTable;
  readonly #onExceeded: (key: QuotaKey) => void;
  readonly #meters = new Map<string, RateMeter>();
  #nextSweepMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, table: () => QuotaTable, onExceeded: (key: QuotaKey) => void) {
    this.#clock = clock;
    this.#table = table;
    this.#onExceeded = onExceeded;
  }

  /**
   * Returns the byte rate for a user's client id.
   * @param userQuota applies unless a more specific value for this client id replaces it.
   */
  rate(user: string, clientId: string, key: QuotaKey, userQuota: RateQuota): RateQuota {
    // A longer id matches no name, and would make a large key.
    const shortId = clientId.slice(0, quotaClientIdBytesMax + 1);
    let table: QuotaTable | undefined;
    let cached: Rule | undefined;
    const currentRule = () => {
      if (table !== this.#table()) {
        table = this.#table();
        cached = findRule(table, user, shortId, key);
      }
      return cached;
    };
    return {
      get bytesPerSecond() {
        const rule = currentRule();
        if (rule === undefined) return userQuota.bytesPerSecond;
        return rule.isWithinUserRate ? Math.min(rule.rate, userQuota.bytesPerSecond) : rule.rate;
      },
      charge: (bytes) => {
        const rule = currentRule();
        if (rule === undefined || rule.isWithinUserRate) userQuota.charge(bytes);
        if (rule === undefined) return;
        const nowMs = this.#clock.monotonicMs();
        const meterKey = this.#meterKey(rule, nowMs);
        if (!this.#meters.has(meterKey)) this.#meters.set(meterKey, new RateMeter());
        if (this.#meters.get(meterKey)!.charge(bytes, nowMs, rule.rate) > 0) this.#onExceeded(key);
      },
      delayMs: () => {
        const rule = currentRule();
        if (rule === undefined) return userQuota.delayMs();
        const nowMs = this.#clock.monotonicMs();
        const delayMs = this.#meters.get(this.#meterKey(rule, nowMs))?.delayMs(nowMs, rule.rate) ?? 0;
        return rule.isWithinUserRate ? Math.max(delayMs, userQuota.delayMs()) : delayMs;
      },
    };
  }

  #meterKey({ meterKey, overflowKey }: Rule, nowMs: number): string {
    if (this.#meters.size < clientMetersMax || this.#meters.has(meterKey)) return meterKey;
    if (nowMs >= this.#nextSweepMs) {
      this.#nextSweepMs = nowMs + sweepIntervalMs;
      for (const [key, meter] of this.#meters) if (meter.isIdle(nowMs)) this.#meters.delete(key);
    }
    return this.#meters.size < clientMetersMax ? meterKey : overflowKey;
  }
}

/**
 * Finds the quota that applies to a client id.
 * @returns undefined if the user's own quota applies, or none.
 */
function findRule(table: QuotaTable, user: string, clientId: string, key: QuotaKey): Rule | undefined {
  for (const ruleUser of [user, defaultQuotaUser, allQuotaUsers]) {
    const meterUser = ruleUser === allQuotaUsers ? allQuotaUsers : user;
    const meterKeyOf = (id: string) => `${key} ${quotaEntityKey({ user: meterUser, clientId: id })}`;
    const hasUserRate = table.get(ruleUser)?.[key] !== undefined;
    for (const ruleClient of [clientId, defaultQuotaClient]) {
      const rate = table.get(quotaEntityKey({ user: ruleUser, clientId: ruleClient }))?.[key];
      if (rate === undefined) continue;
      const isWithinUserRate = hasUserRate && ruleClient === defaultQuotaClient;
      return { rate, meterKey: meterKeyOf(clientId), overflowKey: meterKeyOf(ruleClient), isWithinUserRate };
    }
    if (hasUserRate) return undefined;
  }
  return undefined;
}
