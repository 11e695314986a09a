// Counts each user's retained messages, so that no user can fill the table.

import type { CatalogTable } from "@varve/api";
import { FairPool, PoolError } from "@varve/gateway";
import { ClusterError, type Subject } from "@varve/model";
import type { LimitUse } from "@varve/runtime";
import { keysStart, retainedTable, userOf } from "./table.ts";

/**
 * The limits on the number and size of retained messages. Users with few retained messages may exceed them by
 * half, and the table has capacity for that too.
 */
export interface RetainedLimits {
  readonly messagesMax: number;
  readonly bytesMax: number;
}

/**
 * The definition of the retained messages' table for these limits, with a margin for writes that other nodes have
 * not yet counted.
 */
export function tableFor({ messagesMax, bytesMax }: RetainedLimits): CatalogTable {
  return {
    ...retainedTable,
    entriesMax: Math.max(retainedTable.entriesMax, Math.ceil(1.5 * messagesMax) + 10_000),
    bytesMax: Math.max(retainedTable.bytesMax, Math.ceil(1.5 * bytesMax) + 16_777_216),
  };
}

interface Holding {
  readonly user: string;
  readonly bytes: number;
}

export class RetainedUsage {
  readonly #limits: RetainedLimits;
  readonly #holdings = new Map<Subject, Holding>();
  readonly #messages: FairPool;
  readonly #bytes: FairPool;

  constructor(limits: RetainedLimits) {
    this.#limits = limits;
    this.#messages = new FairPool("retained messages", limits.messagesMax);
    this.#bytes = new FairPool("bytes of retained messages", limits.bytesMax);
  }

  limitUse(unit: "messages" | "bytes"): LimitUse {
    return (unit === "messages" ? this.#messages : this.#bytes).limitUse("the cluster");
  }

  /** Updates the users' counts of retained messages after one has been stored or deleted. */
  update(key: string, value: Uint8Array | undefined): void {
    if (key > keysStart) this.#set(key, holdingOf(key, value));
  }

  /**
   * Counts a retained message against its user's limits before it is stored. A write that does not grow the user's
   * share always passes.
   * @returns a function that undoes the count, or the error if the user is at a limit.
   */
  reserve(topic: Subject, value: Uint8Array | undefined): (() => void) | ClusterError {
    const before = this.#holdings.get(topic);
    const after = holdingOf(topic, value);
    if (after !== undefined) {
      const { user, bytes } = after;
      const own = before?.user === user ? before : undefined;
      if (!fits(this.#messages, user, own === undefined ? 1 : 0))
        return limitError(user, `${this.#limits.messagesMax} retained messages`, "mqtt.retained.messages");
      if (!fits(this.#bytes, user, bytes - (own?.bytes ?? 0)))
        return limitError(user, `${this.#limits.bytesMax} bytes of retained messages`, "mqtt.retained.bytes");
    }
    this.#set(topic, after);
    return () => {
      if (this.#holdings.get(topic) === after) this.#set(topic, before);
    };
  }

  #set(topic: Subject, holding: Holding | undefined): void {
    const before = this.#holdings.get(topic);
    if (before !== undefined) {
      this.#messages.release(before.user, 1);
      this.#bytes.release(before.user, before.bytes);
    }
    if (holding === undefined) return void this.#holdings.delete(topic);
    this.#holdings.set(topic, holding);
    this.#messages.take(holding.user, 1, Number.POSITIVE_INFINITY);
    this.#bytes.take(holding.user, holding.bytes, Number.POSITIVE_INFINITY);
  }
}

function holdingOf(topic: Subject, value: Uint8Array | undefined): Holding | undefined {
  return value && { user: userOf(value), bytes: 2 * topic.length + value.length };
}

function fits(pool: FairPool, user: string, growth: number): boolean {
  if (growth <= 0) return true;
  try {
    pool.take(user, growth);
  } catch (error) {
    if (error instanceof PoolError) return false;
    throw error;
  }
  pool.release(user, growth);
  return true;
}

function limitError(user: string, limit: string, setting: string): ClusterError {
  const advice = `delete some by publishing an empty retained message to their topics, or raise ${setting}`;
  return new ClusterError("POLICY_VIOLATION", `the cluster has ${limit}, and user ${user} has its share; ${advice}`);
}
