// What the tests of the memory budget need to know about one kind of state, and how they add it.

import { randomUUID } from "node:crypto";
import type { Outcome } from "@varve/api";
import { ClusterError, type ProtocolName } from "@varve/model";
import type { SmallCluster } from "./small-cluster.ts";

export interface Kind {
  readonly name: string;
  /** Part of the remedy that health names. */
  readonly remedy: string;
  /** The protocols that it needs besides MQTT. */
  readonly protocols?: readonly ProtocolName[];
  /** @param isLarge makes each addition as large as it can be, which fills a node with the least work. */
  open(cluster: SmallCluster, isLarge: boolean): Promise<State>;
}

export interface State {
  /** The entities of one addition. */
  readonly entities: number;
  /** How many additions may be in flight. */
  readonly depth: number;
  /** How long after an addition a node has built all that it derives from it. */
  readonly settleMs?: number;
  /** Repeating it with the same name is harmless. @throws the node's error. */
  add(name: string): Promise<unknown>;
  /** Fails unless the cluster has all of these. */
  verify(names: readonly string[]): Promise<void>;
  /** A node loads only the entities that are used, so a failover is complete only once all have been verified. */
  readonly loadsOnUse?: boolean;
  /** Applies the remedy, unless that consists of `settings`. */
  free?(names: readonly string[]): Promise<unknown>;
  /** Closes a few of the connections that have filled a node, so that others fit. */
  makeWay?(): Promise<unknown>;
  /** The settings that the remedy needs. */
  readonly settings?: Record<string, string>;
}

/** Whether the budget or a limit has rejected the call, in any protocol. */
export function isRejection({ message }: Error): boolean {
  return /there is no memory for|is full|maximum subscriptions exceeded|SUBACK 0x97|PUBACK 0x97|CONNACK 0x(89|97)/.test(
    message,
  );
}

/** Calls `call` for each item, with `depth` calls in flight. */
export async function each<Item>(items: Iterable<Item>, depth: number, call: (item: Item) => Promise<unknown>) {
  const iterator = Iterator.from(items);
  const lane = async () => {
    for (const item of iterator) await call(item);
  };
  await Promise.all(Array.from({ length: depth }, lane));
}

/**
 * Adds to `names` until `count` more are acked, or a dozen times `depth` additions in a row are rejected.
 * Those are enough to have reached every node.
 * @returns the last error in that case.
 */
export async function fill(cluster: SmallCluster, state: State, names: string[], count = Number.POSITIVE_INFINITY) {
  const rejectionsMax = 12 * state.depth;
  let rejections: Error[] = [];
  function* newNames() {
    for (let at = 0; at < count && rejections.length < rejectionsMax; at++) yield randomUUID();
  }
  await each(newNames(), state.depth, async (name) => {
    try {
      await cluster.retry(() => state.add(name), isRejection);
      names.push(name);
      if (rejections.length < rejectionsMax) rejections = [];
    } catch (error) {
      if (!isRejection(error as Error)) throw error;
      rejections.push(error as Error);
    }
  });
  return rejections.at(-1);
}

export function throwIfAnyFailed(outcomes: readonly Outcome<unknown>[]): void {
  for (const outcome of outcomes)
    if (outcome.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
}

export function numbers(count: number): number[] {
  return Array.from({ length: count }, (_, at) => at);
}

/** Creates a topic of a new name. */
export async function createTopic({ varve, retry }: SmallCluster, partitions: number) {
  const name = randomUUID();
  const { topicId } = await varve.admin.createTopic({ name, partitions });
  await retry(() => varve.admin.describeTopic(name));
  return { name, ids: numbers(partitions).map((partition) => ({ topicId, partition })) };
}
