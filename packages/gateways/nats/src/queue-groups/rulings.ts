// One arbiter's memory of which view of a queue group holds for which offsets. The first one proposed holds.

import type { Allowance } from "@varve/runtime";
import { arbiterMemoryMsMax, arbiterMemoryMsMin, groupHistoryBytesMax } from "../limits.ts";
import { forgottenView, type ViewName } from "./view-names.ts";

/** A queue group's membership view, which holds from an offset until the next epoch. */
export interface Epoch {
  readonly from: number;
  readonly view: ViewName;
}

/** A queue group's membership views for a range of offsets, as a node proposes them or an arbiter has decided them. */
export interface Proposal {
  /** Identifies the queue group and the partition. */
  readonly key: string;
  /** The views in the order of their offsets; never empty. The range starts with the first. */
  readonly epochs: readonly Epoch[];
  /** The end of the range of offsets, exclusive. */
  readonly to: number;
}

/**
 * An arbiter's response to a proposal: the decided views, or a number that asks for a proposal starting at that
 * offset.
 */
export type Ruling = Proposal | number;

interface History {
  /** The decided views of a queue group in one partition, which cover every offset below `next`. */
  readonly epochs: Epoch[];
  next: number;
  bytes: number;
  usedMs: number;
}

const epochOverheadBytes = 64;
const forgottenPerStepMax = 20_000;

export class Rulings {
  /** The decided views for each queue group and partition, with the least recently used first. */
  readonly #histories = new Map<string, History>();
  readonly #bytes: Allowance;

  constructor(bytes: Allowance) {
    this.#bytes = bytes;
  }

  /**
   * Decides a proposal, in which earlier decisions override the proposed views.
   * @param isFirst whether no other arbiter has ruled on it. Only then does its view also fill the offsets below
   * it that have none, and the ruling includes those.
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

  /** The heap of the histories beyond their allowance, which are too recent to forget. */
  get excessBytes(): number {
    return Math.max(0, this.#bytes.held - this.#bytes.max);
  }

  /** Forgets at most `forgottenPerStepMax` idle histories. */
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

/** Estimates a ruling's size in memory, which is at least half of its size as JSON. */
export function rulingBytes(ruling: Ruling): number {
  if (typeof ruling === "number") return epochOverheadBytes;
  return ruling.epochs.reduce((bytes, { view }) => bytes + bytesOf(view), ruling.key.length);
}

function bytesOf(view: ViewName): number {
  return view.length + epochOverheadBytes;
}
