// A flow is a tree of jobs, in which a parent is blocked until its children have ended. The parent stores the
// children that it still waits for, and each child's ending updates that list.

import type { JobEnding } from "@varve/api";
import type { AwaitedChildren, JobRules } from "./job-rules.ts";
import type { JobStore } from "./job-store.ts";

const endingTexts: Readonly<Partial<Record<JobEnding, string>>> = {
  deadLettered: "failed",
  dropped: "failed",
  expired: "has expired",
};

const keptCauseLengthMax = 500;

export class Flows {
  readonly #store: JobStore;

  constructor(store: JobStore) {
    this.#store = store;
  }

  /**
   * Whether `child` is an unfinished child job of `parent`. Both are the offsets at which the jobs were
   * first added.
   */
  hasChild(parent: number, child: number): boolean {
    const { rules, table } = this.#store.index;
    return table.has(rules.offsetOf(child)) && rules.get(rules.offsetOf(child))?.parent === parent;
  }

  /**
   * Fails a new parent job if one of its children is missing, since it would wait forever. Call once the
   * records of the parent and all its children have been read.
   */
  checkChildren(offset: number): void {
    for (const child of this.#store.index.rules.get(offset)?.children?.pending ?? [])
      if (!this.hasChild(offset, child)) return this.#fail(offset, `its child at offset ${child} is missing`);
  }

  /** Tells a parent job that its dead-lettered child was redriven, and no longer counts as failed. */
  childRedriven(parent: number, child: number): void {
    const offset = this.#store.index.rules.offsetOf(parent);
    const children = this.#store.index.rules.get(offset)?.children;
    if (children?.failed?.delete(child)) this.#changed(offset, parent, children);
  }

  /**
   * Tells a job's parent job, if it has one, that this child has ended. The parent may then become ready,
   * or fail. Call after the child was removed from the queue.
   */
  ended(offset: number, { parent, origin: child = offset }: JobRules, ending: JobEnding, cause: string): void {
    if (parent === undefined) return;
    const parentOffset = this.#store.index.rules.offsetOf(parent);
    const children = this.#store.index.rules.get(parentOffset)?.children;
    // A redrive of the child may have arrived already, and then decides.
    if (!children?.pending.has(child) || (ending !== "accepted" && this.hasChild(parent, child))) return;
    if (ending === "accepted" || children.onFailure === "continue") {
      children.pending.delete(child);
      children.failed?.delete(child);
    } else if (ending === "deadLettered") {
      children.failed = (children.failed ?? new Set<number>()).add(child);
      children.lastFailure = { child, cause: cause.slice(0, keptCauseLengthMax) };
    } else this.#fail(parentOffset, causeOf(child, ending, cause));
    // It fails only after its other children, so that its dead letter is redriven after theirs.
    const { onFailure, pending, failed, lastFailure } = children;
    if (onFailure === "fail" && pending.size > 0 && failed?.size === pending.size) {
      const known = lastFailure !== undefined && failed.has(lastFailure.child) ? lastFailure : undefined;
      this.#fail(parentOffset, causeOf(known?.child ?? Math.min(...failed), "deadLettered", known?.cause ?? ""));
    }
    this.#changed(parentOffset, parent, children);
  }

  #changed(offset: number, origin: number, { onFailure, failed }: AwaitedChildren): void {
    const { index } = this.#store;
    if (failed?.size && onFailure === "wait") index.rules.stalledParents.set(offset, true);
    else index.rules.stalledParents.delete(offset);
    this.#store.touchParent(offset, offset !== origin);
    index.reconsider(offset);
  }

  #fail(offset: number, cause: string): void {
    const { index } = this.#store;
    const job = index.table.get(offset);
    if (job === undefined || job.state === "dead") return;
    const children = index.rules.get(offset)?.children;
    children?.pending.clear();
    children?.failed?.clear();
    index.markDead(job, { cause });
    this.#store.touch(offset);
  }
}

function causeOf(child: number, ending: JobEnding, cause: string): string {
  const what = `its child at offset ${child} ${endingTexts[ending] ?? `was ${ending}`}`;
  return cause === "" ? what : `${what}: ${cause}`;
}
