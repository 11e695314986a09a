// The state of one job's steps, as a pure function of the entries in its log. Layout: docs/formats/job-steps.md.

import { getOrInsert, jobStepsMax } from "@varve/model";
import type { StoredError } from "./step-types.ts";

/** Identifies a step, sleep or wait in its job. */
export interface StepId {
  readonly kind: "step" | "sleep" | "wait";
  readonly name: string;
}

/** How a value is encoded. Without a format, the value is undefined. */
export type ValueKind = "json" | "bytes" | "codec";

export type EntryContent =
  /** A sleep or wait has begun. */
  | (StepId & { readonly type: "waiting"; readonly untilMs?: number | undefined; readonly event?: string | undefined })
  /** A sleep or wait is over. `taken` is the order of the event that ended it. */
  | (StepId & { readonly type: "over"; readonly taken?: number | undefined })
  | (StepId & Attempt & { readonly type: "result"; readonly format?: ValueKind | undefined })
  | (StepId & Attempt & Failure)
  /** A late call (see `LateCalls`), made `lateMs` into its delivery, and after the outcome with the order `after`. */
  | (StepId & { readonly type: "called"; readonly after: number; readonly lateMs: number })
  | { readonly type: "event"; readonly name: string }
  /** The handler has made another call since it got the failure with this order, and any earlier one. */
  | { readonly type: "handled"; readonly failure: number }
  /** The handler went on for `lateMs` after its last call, although the job had been suspended. */
  | { readonly type: "late"; readonly lateMs: number }
  /** All earlier entries have been copied to after the job's redriven record, which is at `offset`. */
  | { readonly type: "redriven"; readonly offset: number; readonly isRestart: boolean };

interface Attempt {
  readonly attempt: number;
  readonly startMs: number;
}

interface Failure {
  readonly type: "failure";
  readonly error: StoredError;
  /** Absent after the last attempt. */
  readonly retryAtMs?: number;
  /** The order of the last failure that the handler had got when it called this step; -1 if none. */
  readonly follows: number;
}

export type NewEntry = EntryContent & { readonly atMs: number; readonly value?: Uint8Array | null | undefined };

/** An entry's `order` is the offset at which it was first stored. Its copies keep that. */
export type Entry = NewEntry & { readonly order: number };
export type EntryOf<Type extends Entry["type"]> = Extract<Entry, { readonly type: Type }>;

export interface StepState {
  waiting?: EntryOf<"waiting">;
  last?: EntryOf<"over" | "result" | "failure">;
}

export function keyOf({ kind, name }: Pick<StepId, "kind" | "name">): string {
  return `${kind} ${name}`;
}

/** The entry that has ended a step, sleep or wait, if there is one. */
export function outcomeOf(state: StepState | undefined): StepState["last"] {
  const last = state?.last;
  return last?.type === "failure" && last.retryAtMs !== undefined ? undefined : last;
}

export class StepHistory {
  /** By {@link keyOf}. */
  readonly steps: Map<string, StepState> = new Map();
  /** By name, in order. */
  readonly events: Map<string, EntryOf<"event">[]> = new Map();
  /** By {@link keyOf}. */
  readonly called: Map<string, EntryOf<"called">> = new Map();
  late: EntryOf<"late"> | undefined;
  redriven: EntryOf<"redriven"> | undefined;
  #handled: EntryOf<"handled"> | undefined;
  /** By name, the order of the last event that a wait has taken. */
  readonly #taken = new Map<string, number>();

  /** Adds the next entry of the log. A copy of an earlier entry changes nothing. */
  apply(entry: Entry): void {
    if (entry.type === "event") this.#addEvent(entry);
    else if (entry.type === "late") this.late = entry.lateMs > (this.late?.lateMs ?? -1) ? entry : this.late;
    else if (entry.type === "handled") this.#handled = this.isHandled(entry.failure) ? this.#handled : entry;
    else if (entry.type === "called") getOrInsert(this.called, keyOf(entry), () => entry);
    else if (entry.type === "redriven") this.#redrive(entry);
    else {
      const state = getOrInsert(this.steps, keyOf(entry), (): StepState => ({}));
      if (entry.type === "waiting") state.waiting ??= entry;
      else if (outcomeOf(state) === undefined && entry.order > (state.last?.order ?? -1)) state.last = entry;
      const { waiting, last } = state;
      if (last?.type === "over" && last.taken !== undefined && waiting?.event !== undefined)
        this.#taken.set(waiting.event, Math.max(last.taken, this.#taken.get(waiting.event) ?? -1));
    }
  }

  /** The events of this name that no wait has taken, in order. */
  pendingEvents(name: string): readonly EntryOf<"event">[] {
    return this.events.get(name)?.filter(({ order }) => order > (this.#taken.get(name) ?? -1)) ?? [];
  }

  /** Forgets an event that another job with the same id has taken, unless this one has taken it too. */
  dropEvent(order: number): void {
    for (const [name, events] of this.events) {
      const pending = this.pendingEvents(name).find((event) => event.order === order);
      if (pending !== undefined) events.splice(events.indexOf(pending), 1);
    }
  }

  /** The event that has ended a wait. */
  takenBy({ waiting, last }: StepState): EntryOf<"event"> | undefined {
    if (last?.type !== "over" || waiting?.event === undefined) return undefined;
    return this.events.get(waiting.event)?.find(({ order }) => order === last.taken);
  }

  /** Whether the handler has made another call since it got the failure with this order. */
  isHandled(failure: number): boolean {
    return failure <= (this.#handled?.failure ?? -1);
  }

  /** The fewest entries that give this state, in order. */
  entries(): Entry[] {
    const steps = [...this.steps.values()].flatMap(({ waiting, last }) => [waiting, last]);
    const all = [...steps, ...[...this.events.values()].flat(), ...this.called.values(), this.late, this.#handled];
    return all.filter((entry) => entry !== undefined).sort((one, other) => one.order - other.order);
  }

  #addEvent(event: EntryOf<"event">): void {
    const events = getOrInsert(this.events, event.name, () => []);
    const before = events.findLastIndex(({ order }) => order <= event.order);
    if (events[before]?.order !== event.order) events.splice(before + 1, 0, event);
    // No job has the waits to take more.
    if (events.length > jobStepsMax) events.pop();
  }

  /**
   * Gives failed steps their attempts again. A failure stays if the handler has acted on it, or on that of a step
   * beside it: after a refund, the parcel must not be shipped after all.
   */
  #redrive(entry: EntryOf<"redriven">): void {
    const isRepeated = ({ last }: StepState) =>
      entry.isRestart || (last?.type === "failure" && last.follows >= (this.#handled?.failure ?? -1));
    for (const [key] of [...this.steps].filter(([, state]) => isRepeated(state))) this.steps.delete(key);
    for (const state of this.steps.values()) {
      if (state.last?.type !== "failure" || state.last.retryAtMs === undefined) continue;
      // It becomes final, and the handler gets it after the failure that it has acted on.
      const { retryAtMs: _, ...failure } = state.last;
      state.last = { ...failure, order: entry.order };
    }
    if (entry.isRestart) {
      this.#taken.clear();
      this.called.clear();
      this.#handled = undefined;
    }
    this.redriven = entry;
  }
}
