// Advances stream time where a partition's own records cannot: on idle inputs, and in a repartition topic, whose
// records are out of time order if the inputs are read at different speeds.

import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { listPositions, type PartitionOffset } from "../../connection/routing/list-positions.ts";
import type { Member } from "../../log/group/member.ts";
import { fetchOffsets } from "../../log/group-admin/queries.ts";
import { never } from "../stores/entry.ts";
import { parseNote } from "../tasks/offset-note.ts";
import type { EventTimeSettings } from "../tasks/operator.ts";
import type { Task } from "../tasks/task.ts";
import type { StateTopics } from "../tasks/topics.ts";
import { type EventClock, latestOf, leapMsMax, noTime } from "../time/event-clock.ts";

/**
 * If looking up the inputs' end offsets takes longer than this, the cluster is assumed to have had an
 * outage. The lack of records during an outage must not close windows, as an idle input would.
 */
const healthyProbeMsMax = 2_000;

export class TimeKeeper {
  readonly #member: Member;
  readonly #topics: StateTopics;
  readonly #settings: EventTimeSettings;
  /**
   * Remembers since when a set of input partitions has had no new record. `seen` is a fingerprint of
   * their last records, and `atMs` is the wall time at which it last changed. The map's key is the
   * `Task` that reads those partitions. Inputs that feed a repartition topic are tracked together,
   * under the key `this`.
   */
  readonly #idleSince = new WeakMap<object, { readonly seen: string; readonly atMs: number }>();
  /**
   * The wall time at which the last cluster outage ended. Inputs count as idle only `idleMs` later,
   * so that producers can first send what they have buffered.
   */
  #outageEndMs = 0;
  #hasReportedOldData = false;

  constructor(member: Member, topics: StateTopics, settings: EventTimeSettings) {
    this.#member = member;
    this.#topics = topics;
    this.#settings = settings;
  }

  /**
   * Looks up the inputs' end offsets, to let stream time advance in partitions that get no records.
   * Their windows and timers would otherwise stay open forever.
   */
  async probe(all: Iterable<Task>): Promise<void> {
    const { clock } = this.#member.context.ports;
    const tasks = [...all].filter(({ nextDueMs }) => nextDueMs !== never);
    if (tasks.length === 0) return;
    const startMs = clock.monotonicMs();
    const checkHealth = () => {
      if (clock.monotonicMs() - startMs > healthyProbeMsMax) this.#outageEndMs = clock.wallMs();
    };
    try {
      if (this.#topics.repartition === undefined) await this.#grantIfIdle(tasks, checkHealth);
      else await this.#grantFromSources(tasks, checkHealth);
    } catch (error) {
      this.#outageEndMs = clock.wallMs();
      throw error;
    }
  }

  async #grantIfIdle(tasks: readonly Task[], checkHealth: () => void): Promise<void> {
    if (this.#settings.idleMs === never) return;
    const listed = await this.#endsOfInputs(tasks);
    checkHealth();
    for (const [at, task] of tasks.entries()) {
      const ends = offsetsOf(listed[at]!);
      const hasBacklog = task.inputs.some(({ partition }, input) => partition.next! < ends[input]!);
      if (task.state === undefined || hasBacklog) continue;
      const timeMs = this.#idleTime([task.state.header], listed[at]!, task);
      if (timeMs !== undefined) task.grant = { closedMs: timeMs - this.#settings.graceMs, ends };
    }
  }

  /**
   * Advances stream time in the repartition topic's partitions, to the time of the input partition
   * that is furthest behind. Each partition must first be read to its current end, or its unread
   * records would become late.
   */
  async #grantFromSources(tasks: readonly Task[], checkHealth: () => void): Promise<void> {
    const { context, closing } = this.#member;
    const { id, sources } = this.#topics;
    const committed = await fetchOffsets(context, id, closing);
    const byName = new Map(committed.map((offset) => [`${offset.topic}-${offset.partition}`, offset]));
    const listSource = async (topic: string) => {
      const { partitions } = await context.metadata.resolveFresh(topic, closing);
      return this.#listEnds([...partitions.keys()].map((partition) => ({ topic, partition })));
    };
    const listed = (await Promise.all(sources.map(listSource))).flat();
    const ends = (await this.#endsOfInputs(tasks)).map(offsetsOf);
    checkHealth();
    let [slowestMs, fastestMs] = [never, noTime];
    const notes = listed.map(({ topic, partition, offset: end }) => {
      const { offset = 0, metadata } = byName.get(`${topic}-${partition}`) ?? {};
      const note = parseNote(metadata);
      if (offset < end!) slowestMs = Math.min(slowestMs, note.timeMs);
      fastestMs = Math.max(fastestMs, note.timeMs);
      return note;
    });
    const { graceMs, marginMs } = this.#settings;
    const settledMs = Math.min(fastestMs, Math.floor(context.ports.clock.wallMs()) - marginMs);
    const timeMs = slowestMs !== never ? slowestMs - marginMs : (this.#idleTime(notes, listed, this) ?? settledMs);
    for (const [at, task] of tasks.entries()) {
      // Under a backlog, a task would never reach a grant that each probe replaces.
      const isPending = task.grant !== undefined && task.grant.closedMs >= task.nextDueMs;
      // A join's table moves time too while the sources have nothing to read, or its old rows would never end.
      const ownMs = slowestMs === never && this.#topics.table !== undefined ? task.clock.timeMs : noTime;
      if (!isPending) task.grant = { closedMs: Math.max(timeMs, ownMs) - graceMs, ends: ends[at]! };
    }
  }

  /**
   * Returns the stream time of idle inputs, which advances with the wall clock but never passes it.
   * Undefined until the inputs have been idle for `idleMs`, and for data that was old when it arrived:
   * a pause in an import says nothing about the times that will follow.
   */
  #idleTime(clocks: readonly EventClock[], inputs: readonly PartitionOffset[], owner: object): number | undefined {
    const wallMs = this.#member.context.ports.clock.wallMs();
    const seen = clocks.map(({ seenMs }) => seenMs).join();
    if (this.#idleSince.get(owner)?.seen !== seen) this.#idleSince.set(owner, { seen, atMs: wallMs });
    const { atMs } = this.#idleSince.get(owner)!;
    if (wallMs - Math.max(atMs, this.#outageEndMs) < this.#settings.idleMs) return undefined;
    const highest = (timeOf: (clock: EventClock) => number) =>
      clocks.reduce((highestMs, clock) => Math.max(highestMs, timeOf(clock)), noTime);
    // Keys that were stored before there was a stream time have their expiry from the wall clock.
    if (highest(latestOf) === noTime && !this.#settings.hasWindows) return Math.floor(wallMs);
    // A backlog is read later than it was written.
    const writtenMs = inputs.reduce((lastMs, input) => Math.max(lastMs, writeTimeOf(input)), noTime);
    const lastSeenMs = Math.min(
      highest(({ seenMs }) => seenMs),
      Math.max(writtenMs, highest(latestOf)),
    );
    if (lastSeenMs - highest(latestOf) > leapMsMax + this.#settings.graceMs) return this.#reportOldData();
    const idleMs = wallMs - (lastSeenMs === noTime ? atMs : Math.min(atMs, lastSeenMs));
    return Math.floor(Math.min(wallMs, highest(latestOf) + idleMs));
  }

  #reportOldData(): undefined {
    const fields = { event: "windows.waiting", group: this.#topics.id };
    const problem = "the input is idle, but its data is old, so its last windows and timers wait for a later record";
    const advice = 'to close the windows of a finished import, run it with until: "end" and closeAtEnd: true';
    if (!this.#hasReportedOldData)
      this.#member.context.warn(`pipeline ${this.#topics.id}: ${problem}; ${advice}`, fields);
    this.#hasReportedOldData = true;
  }

  /**
   * Returns the high watermark of each input partition, grouped by the task (unit of work) that reads it. With the
   * last stable offset instead, an input with an open transaction would look idle.
   */
  async #endsOfInputs(tasks: readonly Task[]): Promise<PartitionOffset[][]> {
    const listed = (
      await this.#listEnds(tasks.flatMap(({ inputs }) => inputs.map(({ partition }) => partition)))
    ).values();
    return tasks.map(({ inputs }) => inputs.map(() => listed.next().value!));
  }

  #listEnds(partitions: readonly TopicPartition[]): Promise<readonly PartitionOffset[]> {
    const items = partitions.map(({ topic, partition }) => ({
      topic,
      partition,
      position: "latest" as const,
      wantsWriteTime: true,
    }));
    return listPositions(this.#member.context, items, this.#member.closing);
  }
}

function offsetsOf(ends: readonly PartitionOffset[]): number[] {
  return ends.map(({ offset }) => offset!);
}

/** A time after which nothing was written to a partition. `never` if its leader cannot tell. */
function writeTimeOf({ offset, timestamp }: PartitionOffset): number {
  return offset === 0 ? noTime : (timestamp ?? never);
}
