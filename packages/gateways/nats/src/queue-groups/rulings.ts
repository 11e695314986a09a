// One deciding node's memory of which members a queue group has for which offsets. The first proposal for an
// offset wins.

import type { Allowance } from "@varve/runtime";
import { arbiterMemoryMsMax, arbiterMemoryMsMin, groupHistoryBytesMax } from "../limits.ts";
import { forgottenView, type ViewName } from "./view-names.ts";

/** The members of a queue group from the offset `from` until the next change. */
export interface Epoch {
  readonly from: number;
  readonly view: ViewName;
}

/**
 * The members of a queue group over a range of offsets in one partition, as a node proposes them or a deciding
 * node (arbiter) has fixed them.
 */
export interface Proposal {
  /** Identifies the queue group and the partition. */
  readonly key: string;
  /**
   * The queue group's successive memberships, in the order of their offsets; never empty. The range starts with
   * the first.
   */
  readonly epochs: readonly Epoch[];
  /** The end of the range of offsets, exclusive. */
  readonly to: number;
}

/**
 * A deciding node's response to a proposed queue group membership: either the decided membership, or an offset
 * from which it wants a new proposal because it has missed earlier decisions.
 */
export type Ruling = Proposal | number;

interface History {
  /** The decided memberships of a queue group in one partition, which cover every offset below `next`. */
  readonly epochs: Epoch[];
  next: number;
  bytes: number;
  usedMs: number;
}

const epochOverheadBytes = 64;
const forgottenPerStepMax = 20_000;

export class Rulings {
  /** The decided memberships for each queue group and partition, with the least recently used first. */
  readonly #histories = new Map<string, History>();
  readonly #bytes: Allowance;

  constructor(bytes: Allowance) {
    this.#bytes = bytes;
  }

  /**
   * Decides a queue group's membership for a proposed range of offsets. Earlier decisions override the proposal.
   * @param isFirst whether no other node has decided on it yet. Only then does the proposal also fill the
   * undecided offsets below its range, and the result includes those.
   */
  rule(proposal: Proposal, isFirst: boolean, nowMs: number): Ruling {
    const { key, to } = proposal;
    const history = this.#use(key, nowMs);
    const from = Math.min(proposal.epochs[0]!.from, history.next);
    if (!isFirst && from < proposal.epochs[0]!.from) return from;
    for (const [at, { view }] of proposal.epochs.entries())
      this.#extend(history, view, proposal.epochs[at + 1]?.from ?? to);
    const { epochs } = history;
    if (epochs.length === 0) return proposal;
    const first = epochs.findLastIndex((epoch) => epoch.from <= from);
    const later = epochs.slice(first + 1).filter((epoch) => epoch.from < to);
    return { key, epochs: [{ from, view: epochs[first]!.view }, ...later], to };
  }

  /**
   * The bytes by which the remembered membership decisions exceed their memory limit, because they are too recent
   * to forget.
   */
  get excessBytes(): number {
    return Math.max(0, this.#bytes.held - this.#bytes.max);
  }

  /**
   * Forgets the membership decisions of idle queue groups, for at most `forgottenPerStepMax` group partitions per
   * call.
   */
  forgetIdle(nowMs: number): void {
    let count = 0;
    for (const [oldest, { usedMs, bytes }] of this.#histories) {
      if (nowMs - usedMs < (this.#bytes.held > this.#bytes.max ? arbiterMemoryMsMin : arbiterMemoryMsMax)) break;
      this.#histories.delete(oldest);
      this.#bytes.held -= bytes;
      if (++count === forgottenPerStepMax) break;
    }
  }

  #use(key: string, nowMs: number): History {
    this.forgetIdle(nowMs);
    const history = this.#histories.get(key) ?? { epochs: [], next: 0, bytes: 0, usedMs: 0 };
    history.usedMs = nowMs;
    if (!this.#histories.delete(key)) this.#count(history, key.length + 4 * epochOverheadBytes);
    this.#histories.set(key, history);
    return history;
  }

  #extend(history: History, view: ViewName, to: number): void {
    const { epochs, next } = history;
    if (to <= next) return;
    history.next = to;
    if (epochs.at(-1)?.view === view) return;
    epochs.push({ from: next, view });
    this.#count(history, bytesOf(view));
    while (history.bytes > groupHistoryBytesMax) {
      // No other view may stand in for these, or their records could be dealt twice.
      for (const old of epochs.splice(0, 2, { from: 0, view: forgottenView })) this.#count(history, -bytesOf(old.view));
      this.#count(history, bytesOf(forgottenView));
    }
  }

  #count(history: History, bytes: number): void {
    history.bytes += bytes;
    this.#bytes.held += bytes;
  }
}

/** Estimates the memory of a decision on queue group membership, which is at least half of its size as JSON. */
export function rulingBytes(ruling: Ruling): number {
  if (typeof ruling === "number") return epochOverheadBytes;
  return ruling.epochs.reduce((bytes, { view }) => bytes + bytesOf(view), ruling.key.length);
}

function bytesOf(view: ViewName): number {
  return view.length + epochOverheadBytes;
}
