// One member of a quorum in a test: a Raft instance, an in-memory disk that keeps what was synced, a list as its
// state machine, and the code that connects them.

import type { NodeId } from "@varve/model";
import { type Entry, type Persisted, Raft, type RaftOptions, type Ready, type Snapshot } from "@varve/raft";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export class Violation extends Error {
  constructor(invariant: string, what: string) {
    super(`${invariant}: ${what}`);
  }
}

/** The test's state machine: the texts of the applied entries, in order. */
type Applied = readonly string[];

export function partsOf(applied: Applied): readonly Uint8Array[] {
  return [encoder.encode(JSON.stringify(applied))];
}

function appliedOf({ parts }: Snapshot): string[] {
  return parts.length === 0 ? [] : (JSON.parse(decoder.decode(parts[0]!)) as string[]);
}

export function payload(text: string): Uint8Array {
  return encoder.encode(text);
}

export function textOf({ index, term, content }: Entry): string {
  if (content.kind === "payload") return decoder.decode(content.bytes);
  return `${index}.${term} ${content.kind === "empty" ? "" : JSON.stringify(content.configuration)}`;
}

export class Member {
  readonly id: NodeId;
  disk: Persisted;
  /** The contents of the member's disk before its first write. */
  #first: Persisted;
  raft: Raft;
  applied: string[];
  isAlive = true;
  /** The batch that is being written to the disk, if any. */
  writing: Ready | undefined;
  readonly #options: RaftOptions;
  /** The number of the history's event before which none of the member's writes completes, like a slow disk. */
  stuckUntil = 0;
  /** The number of the history's event before which the member gets no ticks, like a paused process. */
  asleepUntil = 0;
  commitSeen = 0;
  /** The term that the member led at the last safety check, or undefined if it did not lead. */
  ledTerm: number | undefined;

  constructor(options: RaftOptions, disk: Persisted) {
    this.id = options.id;
    this.#options = options;
    this.disk = disk;
    this.#first = disk;
    this.raft = new Raft(options, disk);
    this.applied = appliedOf(disk.snapshot);
  }

  /** Whether the member has its log: it has never lost it, or has recovered it. */
  get hasItsLog(): boolean {
    return this.disk.hardState.lostEnd === undefined && this.disk.isBlank !== true && !this.raft.isInquiring;
  }

  /** Ends the process; a write in flight may or may not survive. */
  crash(isWritten: boolean): void {
    if (this.writing !== undefined && isWritten) this.#write(this.writing);
    this.writing = undefined;
    this.isAlive = false;
  }

  restart(): void {
    this.raft = new Raft(this.#options, this.disk);
    this.applied = appliedOf(this.disk.snapshot);
    this.commitSeen = 0;
    this.ledTerm = undefined;
    this.isAlive = true;
  }

  /** Corrupts the member's disk: the term, the vote and the log's end position survive, but no entries. */
  loseLog(): void {
    const { hardState, snapshot, entries } = this.disk;
    const { index, term } = entries.at(-1) ?? snapshot;
    this.disk = {
      ...this.#first,
      isBlank: false,
      hardState: { ...hardState, commitIndex: 0, lostEnd: hardState.lostEnd ?? { index, term } },
    };
  }

  /** Replaces the member's disk with a blank one that knows only the configured `voters`. */
  loseDisk(voters: readonly NodeId[] = this.#first.snapshot.configuration.voters): void {
    const { snapshot } = this.#first;
    this.#first = { ...this.#first, snapshot: { ...snapshot, configuration: { voters, learners: [] } } };
    this.disk = { ...this.#first, isBlank: true };
  }

  /**
   * Completes the write in flight.
   * @returns the batch that is on the disk now.
   */
  written(): Ready {
    const ready = this.writing!;
    this.#write(ready);
    this.writing = undefined;
    return ready;
  }

  apply(ready: Ready): void {
    if (ready.snapshot !== undefined) this.applied = appliedOf(ready.snapshot);
    for (const entry of ready.committed) this.applied.push(textOf(entry));
  }

  saveSnapshot(): void {
    const snapshot = this.raft.snapshotAt(this.raft.log.deliveredIndex, partsOf(this.applied));
    if (snapshot === undefined) return;
    this.disk = { ...this.disk, snapshot, entries: this.disk.entries.filter(({ index }) => index > snapshot.index) };
    this.raft.compact(snapshot);
  }

  #write({ mustWrite, hardState, snapshot, entries }: Ready): void {
    if (!mustWrite) return;
    const kept = snapshot === undefined ? this.disk.entries : [];
    const first = entries[0]?.index ?? Number.POSITIVE_INFINITY;
    this.disk = {
      hardState,
      snapshot: snapshot ?? this.disk.snapshot,
      entries: [...kept.filter(({ index }) => index < first), ...entries],
    };
  }
}

/** Builds a test member's Raft options. The timeouts are only a few ticks, since no rule depends on their size. */
export const optionsOf = (
  id: NodeId,
  random: (bound: number) => number,
  more: Partial<RaftOptions> = {},
): RaftOptions => ({
  id,
  electionTicks: 10,
  heartbeatTicks: 2,
  snapshotTicksMax: 20,
  messageBytesMax: 200,
  inFlightMessagesMax: 4,
  inFlightBytesMax: 1_000,
  uncommittedBytesMax: 100_000,
  keptEntries: 2,
  random,
  ...more,
});
