// Counts declarations against the limits of their user and of the cluster.

import { type LimitUse, type LimitWatcher, type StateLimitName, stateLimits } from "@varve/runtime";
import { ExchangeError } from "../errors.ts";
import { clusterBytesMax, clusterEntriesMax, declarationBytesMax, type Usage, usagePerUserMax } from "../limits.ts";
import { hashType, localRandomType } from "./arguments.ts";
import type { BindingValue, ExchangeValue, PolicyValue, QueueValue, VirtualHostValue } from "./entries.ts";
import { wordsOf } from "./routing/topic-trie.ts";

export type Declaration = ExchangeValue | QueueValue | BindingValue | VirtualHostValue | PolicyValue;

const trieNodeBytes = 128;
const selectorCharactersPerComparison = 32;
const limitNames: Readonly<Record<keyof Usage, StateLimitName>> = {
  entries: "amqp-declarations",
  bytes: "amqp-declaration-bytes",
  storedQueues: "amqp-queues",
  comparisons: "amqp-comparisons",
};
const measures = Object.keys(limitNames) as (keyof Usage)[];

/**
 * Computes what one declaration counts against the limits.
 * @param bytes the size of its stored entry.
 */
function usageOf(declaration: Declaration, bytes: number): Usage {
  const usage = { entries: 1, bytes, storedQueues: 0, comparisons: 0 };
  if ("storage" in declaration && declaration.storage.kind !== "exclusive") usage.storedQueues = 1;
  if (!("sourceId" in declaration)) return usage;
  usage.comparisons = Math.ceil((declaration.selector?.length ?? 0) / selectorCharactersPerComparison);
  if (declaration.routing === "headers") usage.comparisons += Math.max(1, declaration.arguments.length);
  if (declaration.routing === hashType || declaration.routing === localRandomType) usage.comparisons += 1;
  if (declaration.routing === "topic") {
    const words = wordsOf(declaration.routingKey);
    usage.bytes += words.length * trieNodeBytes;
    if (words.includes("#")) usage.comparisons += words.length - 1 - words.indexOf("#");
  }
  return usage;
}

export class UsageTable {
  readonly #byUser = new Map<string, Usage>();
  #entries = 0;
  #bytes = 0;

  reportTo(limits: LimitWatcher): void {
    for (const measure of measures) limits.watch(limitNames[measure], () => this.#uses(measure));
  }

  *#uses(measure: keyof Usage): Iterable<LimitUse> {
    const users = Array.from(this.#byUser, ([user, usage]) => ({ name: `user ${user}`, amount: usage[measure] }));
    for (const { name, amount } of users) yield { place: name, used: amount, max: usagePerUserMax[measure] };
    const cluster = { place: "the cluster", holders: () => users };
    if (measure === "entries") yield { ...cluster, used: this.#entries, max: clusterEntriesMax };
    if (measure === "bytes") yield { ...cluster, used: this.#bytes, max: clusterBytesMax };
  }

  /**
   * Adds a declaration to the usage totals.
   * @param sign -1 to subtract one that is removed.
   */
  count(declaration: Declaration | undefined, bytes: number, sign: 1 | -1): void {
    this.#entries += sign;
    if (declaration === undefined) return;
    const added = usageOf(declaration, bytes);
    const usage = this.#byUser.get(declaration.user) ?? { entries: 0, bytes: 0, storedQueues: 0, comparisons: 0 };
    for (const measure of measures) usage[measure] += sign * added[measure];
    this.#bytes += sign * added.bytes;
    if (usage.entries === 0) this.#byUser.delete(declaration.user);
    else this.#byUser.set(declaration.user, usage);
  }

  /** Counts a new declaration in `pending`, which holds those of the same write. @throws {ExchangeError} "limit" */
  admit(declaration: Declaration, bytes: number, pending: UsageTable): void {
    const { user } = declaration;
    if (bytes > declarationBytesMax)
      throw new ExchangeError("precondition", `a declaration may have at most ${declarationBytesMax} bytes`);
    const added = usageOf(declaration, bytes);
    for (const measure of measures) {
      const used = (this.#byUser.get(user)?.[measure] ?? 0) + (pending.#byUser.get(user)?.[measure] ?? 0);
      if (added[measure] > 0 && used + added[measure] > usagePerUserMax[measure])
        throw new ExchangeError(
          "limit",
          `user ${user} may have at most ${usagePerUserMax[measure]} ${stateLimits[limitNames[measure]].counts}`,
        );
    }
    if (this.#entries + pending.#entries >= clusterEntriesMax || this.#bytes + pending.#bytes >= clusterBytesMax)
      throw new ExchangeError("limit", "the cluster has reached its limit of exchanges, queues and bindings");
    pending.count(declaration, bytes, 1);
  }
}
