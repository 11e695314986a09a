// Ends the wait of copies that exceed the outbox's limits on age and number. They go to their subscription's
// dead-letter queue, if it has one.

import type { Gateway } from "@varve/gateway";
import type { Holder, LimitUse } from "@varve/runtime";
import { sqsErrorOf } from "../errors.ts";
import { snsBacklogMax, snsRetentionMs } from "../limits.ts";
import { deadLetterQueueOf } from "./attributes.ts";
import { backlogShares } from "./backlog-shares.ts";
import { type Delivery, report } from "./delivery.ts";
import { inParallel } from "./in-parallel.ts";
import { type Outbox, type Pending, waitedMs } from "./outbox.ts";
import { redeliver } from "./redelivery.ts";

/**
 * Looks up the subscription for which undelivered SNS messages (`entry`) are waiting. Resolves with undefined if
 * it was deleted.
 */
type DeliveryOf = (entry: Pending) => Promise<Delivery | undefined>;

/**
 * The fraction of an SNS topic's retention after which a message that is still undelivered to a queue is
 * dead-lettered, while its record can still be read.
 */
const retentionShare = 0.75;

/**
 * The least age at which an undelivered SNS copy may be dead-lettered for its age, since its publisher may still
 * be delivering it.
 */
const waitMsMin = 10_000;
/** How often the limits on the age and number of undelivered SNS copies are applied. */
export const limitCheckMs = 30_000;

const copiesIn = (entries: readonly Pending[]): number => entries.reduce((sum, one) => sum + one.originals.length, 0);

export class BacklogLimits {
  readonly #gateway: Gateway;
  readonly #outbox: Outbox;
  readonly #deliveryOf: DeliveryOf;
  readonly #signal: AbortSignal;
  /** How many undelivered messages each subscription had at the last `trim`. */
  #holders: readonly Holder[] = [];
  #copies = 0;

  constructor(gateway: Gateway, outbox: Outbox, deliveryOf: DeliveryOf, signal: AbortSignal) {
    this.#gateway = gateway;
    this.#outbox = outbox;
    this.#deliveryOf = deliveryOf;
    this.#signal = signal;
  }

  /** Reports the use of the limit on undelivered SNS messages, as the last `trim` has counted it. */
  limitUse(): LimitUse {
    return { place: "the cluster", used: this.#copies, max: snsBacklogMax, holders: () => this.#holders };
  }

  /**
   * Dead-letters the undelivered SNS messages whose records retention will soon delete. A message that no
   * dead-letter queue takes goes on waiting.
   * @param firsts the oldest undelivered publish of every subscription that has any.
   */
  async deadLetterExpiring(firsts: readonly Pending[]): Promise<void> {
    const isExpiring = (entry: Pending) => {
      const retentionMs = this.#gateway.topicOf(entry.log)?.config["retention.ms"] ?? -1;
      // `holdRetention` is about to extend the default retention.
      return (
        retentionMs >= 0 &&
        retentionMs !== snsRetentionMs &&
        waitedMs(entry, this.#gateway.ports.clock) >= Math.max(waitMsMin, retentionShare * retentionMs - limitCheckMs)
      );
    };
    await inParallel(firsts.filter(isExpiring), async (first) => {
      const delivery = await this.#deliveryOf(first);
      if (delivery === undefined) return;
      for await (const page of this.#pagesOf(first)) {
        const expiring = page.filter(isExpiring);
        if (expiring.length === 0 || !(await deadLetter({ ...delivery, abandonedFor: "expired" }, expiring))) return;
      }
    });
  }

  /**
   * Enforces the cluster's limit on undelivered SNS messages, by removing the newest ones of the subscriptions
   * that exceed their share.
   * @param firsts the oldest undelivered publish of every subscription that has any.
   */
  async trim(firsts: readonly Pending[]): Promise<void> {
    const sizes = new Map<Pending, number>();
    for (const first of firsts)
      for await (const page of this.#pagesOf(first)) sizes.set(first, (sizes.get(first) ?? 0) + copiesIn(page));
    this.#holders = Array.from(sizes, ([{ subscription, log }, amount]) => ({
      name: `subscription ${subscription}`,
      amount,
      resource: { type: "topic", name: log },
    }));
    this.#copies = this.#holders.reduce((sum, { amount }) => sum + amount, 0);
    if (this.#copies <= snsBacklogMax) return;
    const backlogs = [];
    for (const [first, copies] of sizes) {
      const delivery = await this.#deliveryOf(first);
      if (delivery !== undefined)
        backlogs.push({ first, copies, delivery, owner: delivery.subscription.value.owner.user });
    }
    const shares = backlogShares(backlogs, snsBacklogMax);
    await inParallel([...backlogs.entries()], async ([at, backlog]) => {
      if (shares[at]! < backlog.copies) await this.#removeBeyond(backlog.delivery, backlog.first, shares[at]!);
    });
  }

  async #removeBeyond(delivery: Delivery, first: Pending, copiesMax: number): Promise<void> {
    let count = 0;
    let takesDeadLetters = true;
    for await (const page of this.#pagesOf(first)) {
      let excess = page.filter(({ originals }) => {
        count += originals.length;
        return count > copiesMax;
      });
      if (excess.length === 0) continue;
      takesDeadLetters &&= await deadLetter({ ...delivery, abandonedFor: "backlog" }, excess, (moved) => {
        excess = excess.slice(moved);
      });
      if (takesDeadLetters) continue;
      await this.#outbox.remove(excess, this.#signal);
      for (let left = copiesIn(excess); left > 0; left -= 1) report(delivery, "dropped", { reason: "backlog" });
    }
  }

  /** Yields, in pages, all undelivered publishes of the subscription that `entry` belongs to. */
  async *#pagesOf(entry: Pending): AsyncGenerator<readonly Pending[]> {
    for (let after: string | undefined; ;) {
      const { items, more } = await this.#outbox.backlogOf(entry, this.#signal, after);
      yield items;
      if (!more) return;
      after = items.at(-1)?.key;
    }
  }
}

/**
 * Moves a subscription's undelivered SNS messages to its dead-letter queue.
 * @returns false if there is none, or it has not taken them all.
 */
async function deadLetter(
  delivery: Delivery,
  entries: readonly Pending[],
  onRemoved?: (count: number) => void,
): Promise<boolean> {
  if (deadLetterQueueOf(delivery.subscription.value.attributes) === undefined) return false;
  return (await redeliver(delivery, entries, onRemoved).catch(sqsErrorOf)) === undefined;
}
