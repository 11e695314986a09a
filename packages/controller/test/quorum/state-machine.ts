// A test state machine: the list of delivered entries, which is also its snapshot.

import type { LogEnd } from "@varve/raft";
import type { Leadership, LogEntry, LogSnapshot, MetadataLogListener } from "../../src/metadata-log.ts";
import type { Promises } from "./safety-checker.ts";

const isAsFar = (one: LogEnd, other: LogEnd) =>
  one.term === other.term ? one.index >= other.index : one.term > other.term;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export interface StateMachinePlace {
  /** Takes as long as a snapshot is to take. */
  readonly install: () => Promise<void>;
  /** How far the log on the disk has come, as its slots say. */
  readonly durableEnd: () => LogEnd | undefined;
}

export class StateMachine implements MetadataLogListener {
  /** Term and text of each, from index 1 on. */
  entries: readonly string[] = [];
  current: Leadership = { kind: "follower", term: 0, leader: undefined };
  snapshotIndex = 0;
  private readonly instance: string;
  private readonly promises: Promises;
  private readonly place: StateMachinePlace;
  private isInstalling = false;

  constructor(instance: string, promises: Promises, place: StateMachinePlace) {
    this.instance = instance;
    this.promises = promises;
    this.place = place;
  }

  async snapshot({ index, term, parts }: LogSnapshot): Promise<void> {
    this.isInstalling = true;
    this.requireDurable(index, term);
    await this.place.install();
    this.isInstalling = false;
    const entries = parts.flatMap((part) => JSON.parse(decoder.decode(part)) as string[]);
    if (entries.length !== index)
      this.promises.broken(`${this.instance}: the snapshot at ${index} holds ${entries.length} entries`);
    if (index <= this.entries.length)
      this.promises.broken(`${this.instance}: a snapshot at ${index} behind entry ${this.entries.length}`);
    for (const [at, entry] of entries.entries()) this.promises.delivered(this.instance, at + 1, entry);
    this.entries = entries;
    this.snapshotIndex = index;
  }

  committed(entries: readonly LogEntry[]): void {
    if (this.isInstalling) this.promises.broken(`${this.instance} was given entries while it took a snapshot`);
    const last = entries.at(-1)!;
    this.requireDurable(last.index, last.term);
    const texts = entries.map(({ index, term, payload }, at) => {
      const expected = this.entries.length + 1 + at;
      if (index !== expected)
        this.promises.broken(`${this.instance} was given entry ${index} in the place of ${expected}`);
      const text = `${term} ${decoder.decode(payload)}`;
      this.promises.delivered(this.instance, index, text);
      return text;
    });
    this.entries = [...this.entries, ...texts];
  }

  leadership(leadership: Leadership): void {
    if (this.isInstalling)
      this.promises.broken(`${this.instance} was notified of a leader while installing a snapshot`);
    this.current = leadership;
    if (leadership.kind === "leader") this.promises.leads(this.instance, leadership.term);
  }

  /** Applied entries are visible to others, so they must survive a power loss on this disk too. */
  private requireDurable(index: number, term: number): void {
    const end = this.place.durableEnd();
    if (end !== undefined && isAsFar(end, { index, term })) return;
    this.promises.broken(
      `${this.instance} was given entry ${index} of term ${term}, its disk ends with ${end?.index} of term ${end?.term}`,
    );
  }

  /** All up to now, in so many parts. */
  toSnapshot(partCount: number): LogSnapshot {
    const index = this.entries.length;
    const each = Math.ceil(index / partCount);
    const part = (at: number) => encoder.encode(JSON.stringify(this.entries.slice(at * each, (at + 1) * each)));
    return {
      index,
      term: Number(this.entries.at(-1)!.split(" ")[0]),
      parts: Array.from({ length: partCount }, (_, at) => part(at)),
    };
  }
}
