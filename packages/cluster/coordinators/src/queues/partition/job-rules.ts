// What only some jobs have besides their entry in the table: their own retry options, a deduplication id, or a
// parent or children.

import { type ChildFailureRule, decodeJson, encodeJson, type QueueSettings } from "@varve/model";
import { memberCodec, numberCodec, numbersCodec } from "../spill/codecs.ts";
import type { ScratchPages } from "../spill/scratch.ts";
import { SpillBlockMap, type SpillCodec, SpillMap } from "../spill/spill-map.ts";
import { type Job, reopenedPriority } from "./job-rows.ts";

export interface RetryRules {
  readonly attempts?: number | undefined;
  readonly backoffMs?: number | undefined;
  readonly backoffMsMax?: number | undefined;
}

/** The times, in Unix milliseconds, that a job with a deduplication id passes on to the job that replaces it. */
export interface InheritedWaits {
  /** The end of the wait that a handler asked for with `postpone`. */
  readonly postponedUntilMs?: number | undefined;
  /** The Unix time by which a debounced job is due, however often it is replaced. */
  readonly dueByMs?: number | undefined;
}

/**
 * A job's optional retry options, deduplication id and links to its parent and children. A link is an *origin*: the
 * offset at which a job was first added. It stays the same when the job's dead letter is *redriven*: sent back to the
 * queue.
 */
export interface JobRules extends RetryRules, InheritedWaits {
  /** The 96-bit hash of the job's deduplication id, as six UTF-16 code units. */
  readonly deduplicationKey?: string | undefined;
  /**
   * The offset by which the job is sorted for delivery, if it has replaced an earlier job with the same
   * deduplication id. The job inherits the earlier job's turn instead of going to the back of the queue.
   */
  readonly place?: number | undefined;
  /** The offset at which the job was first added. It is set only for a redriven dead letter. */
  readonly origin?: number | undefined;
  readonly parent?: number | undefined;
  readonly children?: AwaitedChildren | undefined;
}

export interface AwaitedChildren {
  readonly onFailure: ChildFailureRule;
  /** The children that the parent job still waits for, by the offsets at which they were first added. */
  readonly pending: Set<number>;
  /** The children in `pending` that have been dead-lettered. */
  failed: Set<number> | undefined;
  /** The child job that failed last and its error, for the parent's dead letter. This is kept only in memory. */
  lastFailure?: { readonly child: number; readonly cause: string };
}

const noOffsets: readonly number[] = [];
const rulesCodec: SpillCodec<JobRules> = {
  chunkBytes: 48,
  encode({ children, ...rest }) {
    const lists = children && { pending: [...children.pending], failed: children.failed && [...children.failed] };
    return encodeJson({ ...rest, children: children && { ...children, ...lists } });
  },
  decode(bytes) {
    const rules = decodeJson<JobRules>(bytes);
    if (rules.children === undefined) return rules;
    const { pending, failed } = rules.children;
    return { ...rules, children: { ...rules.children, pending: new Set(pending), failed: failed && new Set(failed) } };
  },
};
/**
 * The weight of a job's priority in its sort key for delivery, `offset - priority * priorityFactor`. It
 * exceeds any backlog, so a higher priority always goes first. It is also small enough for the key to
 * be exact in a double.
 */
const priorityFactor = 2 ** 43;

/** The offset in a sort key for delivery. It is not the job's own if that has replaced another, or is 2^43 or more. */
export function offsetInRank(rank: number): number {
  return rank - Math.floor(rank / priorityFactor) * priorityFactor;
}

/**
 * Holds the optional settings of a partition's jobs: retry options, deduplication ids and parent-child
 * links. It also finds jobs by deduplication id and by original offset. A cancelled job stays listed
 * while a worker may still run it, so that no job with the same deduplication id runs beside it.
 */
export class RuleIndex {
  /** The offsets of parent jobs that cannot run until a dead-lettered child is redriven. */
  readonly stalledParents: SpillBlockMap<true> = new SpillBlockMap(memberCodec);
  readonly #rules = new SpillMap(rulesCodec);
  /**
   * The jobs with a deduplication key, oldest first, by `prefixOf` that key. Only the first job of each key may run.
   */
  readonly #lines = new SpillMap(numbersCodec);
  /** For each redriven dead letter, maps the job's original offset to its current offset. */
  readonly #redriven = new SpillMap(numberCodec);

  get size(): number {
    return this.#rules.size;
  }

  /** The number of jobs whose rules are in memory. */
  get residentSize(): number {
    return this.#rules.resident.size;
  }

  get hasDeduplication(): boolean {
    return this.#lines.size > 0;
  }

  get(offset: number): JobRules | undefined {
    return this.#rules.size === 0 ? undefined : this.#rules.get(offset);
  }

  /** Moves a bounded number of entries to disk, and returns their number. */
  spill(pages: ScratchPages): number {
    const maps = [this.#rules, this.#lines, this.#redriven, this.stalledParents];
    return maps.reduce((sum, map) => sum + map.spill(pages), 0);
  }

  /**
   * The job's sort key for delivery, lowest first: its offset, or that of the job it replaced, adjusted
   * by priority.
   */
  rankOf({ offset, priority }: Job): number {
    return (this.get(offset)?.place ?? offset) - Math.min(priority, reopenedPriority.first) * priorityFactor;
  }

  lineOf(deduplicationKey: string): readonly number[] {
    const offsets = this.#lines.get(prefixOf(deduplicationKey)) ?? noOffsets;
    return offsets.filter((offset) => this.#rules.get(offset)!.deduplicationKey === deduplicationKey);
  }

  /** The offsets of the later jobs that have the same deduplication id as the job at `offset`. */
  laterThan(offset: number): readonly number[] {
    const key = this.get(offset)?.deduplicationKey;
    return key === undefined ? noOffsets : this.lineOf(key).filter((other) => other > offset);
  }

  /** The current offset of the job first added at `origin`. The two differ if its dead letter was redriven. */
  offsetOf(origin: number): number {
    return this.#redriven.get(origin) ?? origin;
  }

  /** Whether the job waits for its children, or for an earlier job with its deduplication id. */
  isWaiting(offset: number): boolean {
    const rules = this.get(offset);
    if (rules === undefined) return false;
    const { children, deduplicationKey } = rules;
    if (children !== undefined && children.pending.size > 0) return true;
    return deduplicationKey !== undefined && this.lineOf(deduplicationKey)[0] !== offset;
  }

  /**
   * Registers a job's retry options, deduplication id and parent-child links. Call in offset order,
   * which decides which job of a deduplication id runs first.
   */
  add(offset: number, rules: JobRules): void {
    const { deduplicationKey, origin, children } = rules;
    this.#rules.set(offset, rules);
    if (deduplicationKey !== undefined) {
      const prefix = prefixOf(deduplicationKey);
      this.#lines.set(prefix, (this.#lines.get(prefix) ?? noOffsets).concat(offset));
    }
    if (origin !== undefined) this.#redriven.set(origin, offset);
    if (children?.failed?.size && children.onFailure === "wait") this.stalledParents.set(offset, true);
  }

  /** Records until when a job with a deduplication id is postponed, so that a job that replaces it waits too. */
  postpone(offset: number, postponedUntilMs: number): void {
    const rules = this.get(offset);
    if (rules?.deduplicationKey !== undefined) this.#rules.set(offset, { ...rules, postponedUntilMs });
  }

  /** The Unix time until which a handler has postponed the job; 0 if none has, or the job was made due since. */
  postponedUntilMs({ offset, state, dueMs }: Job): number {
    return state === "delayed" ? Math.min(dueMs, this.get(offset)?.postponedUntilMs ?? 0) : 0;
  }

  /**
   * Forgets a job's retry options, deduplication id and parent-child links.
   * @returns the offset of the job that is now the first with the same deduplication id, if any.
   */
  delete(offset: number): number | undefined {
    const rules = this.#rules.get(offset);
    if (rules === undefined) return undefined;
    const { deduplicationKey, origin } = rules;
    this.#rules.delete(offset);
    this.stalledParents.delete(offset);
    if (origin !== undefined && this.#redriven.get(origin) === offset) this.#redriven.delete(origin);
    if (deduplicationKey === undefined) return undefined;
    const prefix = prefixOf(deduplicationKey);
    const others = this.#lines.get(prefix)!.filter((other) => other !== offset);
    if (others.length === 0) this.#lines.delete(prefix);
    else this.#lines.set(prefix, others);
    return this.lineOf(deduplicationKey)[0];
  }
}

/** The first 48 bits of a deduplication key. */
function prefixOf(deduplicationKey: string): number {
  let prefix = 0;
  for (let at = 0; at < 3; at += 1) prefix = prefix * 65_536 + (deduplicationKey.charCodeAt(at) || 0);
  return prefix;
}

/** Returns the queue's settings, with the delivery limit and backoff overridden by a job's own retry options. */
export function withRetryRules(settings: QueueSettings, rules: RetryRules | undefined): QueueSettings {
  if (rules === undefined || (rules.attempts ?? rules.backoffMs ?? rules.backoffMsMax) === undefined) return settings;
  return {
    ...settings,
    "share.delivery.count.limit": rules.attempts ?? settings["share.delivery.count.limit"],
    "share.retry.backoff.ms": rules.backoffMs ?? settings["share.retry.backoff.ms"],
    "share.retry.backoff.max.ms":
      rules.backoffMsMax ?? Math.max(rules.backoffMs ?? 0, settings["share.retry.backoff.max.ms"]),
  };
}
