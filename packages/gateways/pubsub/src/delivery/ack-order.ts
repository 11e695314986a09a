// A subscriber gets several messages of an ordering key at once. If one is delivered again, so must be
// those after it, even if they were acked. So an ack counts only once the key's previous message is finished.
// The queue can keep an early ack until then. This looks up whose turn it is where the ack must wait instead.

import type { Gateway } from "@varve/gateway";
import { toOffset } from "@varve/model";
import type { Subscription } from "../resources/registries.ts";
import type { KeyPlace } from "./ack-id.ts";

/**
 * Whether an ordered message's ack may be stored: "now"; "wait" while an earlier message is still with a
 * subscriber; or "overtaken" if one was nacked or its deadline passed.
 */
export type AckTurn = "now" | "wait" | "overtaken";

const pageJobsMax = 10_000;
/** The largest gap between two offsets for which the messages' delivery states are looked up in one request. */
const gapMax = 1_000;
/** The most lookups of message states per attempt. Further ones wait for the next attempt. */
const lookUpsMax = 100;

/**
 * Decides for each ack of a message with an ordering key whether it may be stored now, given the state of the
 * key's previous message. It acts as the node, and so checks no permission.
 */
export async function ackTurns(
  gateway: Gateway,
  subscription: Subscription,
  places: readonly (KeyPlace | undefined)[],
  signal: AbortSignal,
): Promise<AckTurn[]> {
  const turns = new Map<KeyPlace | undefined, AckTurn>();
  const placed = places.filter((place) => place !== undefined).sort((one, other) => one.offset - other.offset);
  const budget = { lookUps: lookUpsMax };
  for (const [partition, some] of Map.groupBy(placed, ({ partition }) => partition)) {
    const acked = new Set(some.map(({ offset }) => offset));
    const absent = some.flatMap(({ previous }) => (previous === undefined || acked.has(previous) ? [] : [previous]));
    const turnAfter = await turnsAfter(gateway, subscription, partition, absent, budget, signal);
    for (const place of some) {
      const turn = place.previous === undefined ? "now" : (turnAfter.get(place.previous) ?? "wait");
      turns.set(place, turn);
      turnAfter.set(place.offset, turn);
    }
  }
  return places.map((place) => turns.get(place) ?? "now");
}

/**
 * For each offset, whether the ack of the message that follows it may be stored. Offsets that were not looked up
 * are missing.
 */
async function turnsAfter(
  gateway: Gateway,
  { topic, groupId }: Subscription,
  partition: number,
  offsets: number[],
  budget: { lookUps: number },
  signal: AbortSignal,
): Promise<Map<number, AckTurn>> {
  const turns = new Map<number, AckTurn>();
  offsets.sort((one, other) => one - other);
  for (let at = 0; at < offsets.length && budget.lookUps > 0; budget.lookUps -= 1) {
    const first = offsets[at]!;
    let last = at;
    while (offsets[last + 1]! - offsets[last]! <= gapMax && offsets[last + 1]! - first < pageJobsMax) last += 1;
    const query = { groupId: groupId!, fromOffset: toOffset(first), limit: offsets[last]! - first + 1, states: [] };
    const { raw } = await gateway.node.client();
    const page = await raw.jobs.summaries({ topic, partition }, query, signal);
    const states = new Map<number, string>(page?.jobs.map(({ offset, state }) => [offset, state]));
    for (; at <= last && offsets[at]! < (page?.nextOffset ?? Number.POSITIVE_INFINITY); at += 1) {
      const state = states.get(offsets[at]!) ?? "finished";
      turns.set(
        offsets[at]!,
        state === "finished" || state === "dead" ? "now" : state === "locked" ? "wait" : "overtaken",
      );
    }
  }
  return turns;
}
