// The common flow of requests that change several topics.

import type { Outcome } from "@varve/api";
import { type Failure, failureOf } from "@varve/model";
import type { RequestContext } from "../../../handler.ts";
import { changedTopicsMax } from "../../../limits.ts";
import { type BatchCall, callInBatches } from "./batches.ts";
import { denied, type ErrorFields, failed, itemErrors, ok } from "./errors.ts";
import { groupBy, mapSliced } from "./items.ts";
import { withTimeout } from "./timeout.ts";

export interface TopicChange<Item, Entry, Value> extends BatchCall<Entry, Value> {
  readonly timeoutMs: number;
  keyOf(item: Item): string;
  /** Returns an item's authorization failure, if any, which is reported in place of any validation error. */
  denialOf?(item: Item): Failure | undefined;
  /** Validates an item. A `ClusterError` fails only that item. */
  toEntry(item: Item): Entry;
}

export interface ChangeResult<Item, Value> {
  readonly item: Item;
  readonly error: ErrorFields;
  readonly value: Value | undefined;
}

const repeated = failed("INVALID_REQUEST", "the request names this resource more than once");
const tooMany = failed("POLICY_VIOLATION", `one request may change at most ${changedTopicsMax} topics`);

/**
 * Applies an admin request's change to each of its topics.
 * @returns one result per distinct key. As in Kafka, a repeated key fails.
 */
export async function changeTopics<Item, Entry, Value>(
  context: RequestContext,
  items: readonly Item[],
  change: TopicChange<Item, Entry, Value>,
): Promise<readonly ChangeResult<Item, Value>[]> {
  const groups = groupBy(items, change.keyOf);
  const entries = await mapSliced(context.clock, groups, (group): Outcome<Entry> => {
    if (groups.length > changedTopicsMax) return tooMany;
    if (group.length > 1) return repeated;
    const denial = change.denialOf?.(group[0]);
    if (denial !== undefined) return denied(denial);
    try {
      return ok(change.toEntry(group[0]));
    } catch (error) {
      return { kind: "failed", failure: failureOf(error) };
    }
  });
  const outcomes = await withTimeout(context, change.timeoutMs, (timed) => callInBatches(timed, entries, change));
  const errorOf = itemErrors();
  return outcomes.map((outcome, at) => ({
    item: groups[at]![0],
    error: errorOf(outcome),
    value: outcome.kind === "ok" ? outcome.value : undefined,
  }));
}
