// Moves stream time where a task's own records cannot: on idle inputs, and behind a repartition
// topic, whose records are only as much in order as its sources are in step.

import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { listPositions } from "../../connection/routing/list-positions.ts";
import type { Member } from "../../log/group/member.ts";
import { fetchOffsets } from "../../log/group-admin/queries.ts";
import { never } from "../stores/entry.ts";
import { parseNote } from "../tasks/offset-note.ts";
import type { EventTimeSettings } from "../tasks/operator.ts";
import type { Task } from "../tasks/task.ts";
import type { StateTopics } from "../tasks/topics.ts";
import { type EventClock, latestOf, noTime } from "../time/event-clock.ts";

/** A slower probe suggests an outage, which has held up the producers too. */
const healthyProbeMsMax = 2_000;

export class TimeKeeper {
  readonly #member: Member;
  readonly #topics: StateTopics;
  readonly #settings: EventTimeSettings;
  /** By task, or `this` for the sources: the last records' `seenMs`, and the wall time at which a probe first found those. */
  readonly #noticed = new WeakMap<object, { readonly seen: string; readonly atMs: number }>();
  /** Wall time. Inputs must be idle for `idleMs` after it, in which producers can send what they have held. */
  #outageEndMs = 0;

  constructor(member: Member, topics: StateTopics, settings: EventTimeSettings) {
    this.#member = member;
    this.#topics = topics;
    this.#settings = settings;
  }

  /** Asks the cluster how far the inputs reach, and gives grants to tasks that have open entries. */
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
    const ends = await this.#endsOfInputs(tasks);
    checkHealth();
    for (const [at, task] of tasks.entries()) {
      const hasBacklog = task.inputs.some(({ partition }, input) => partition.next! < ends[at]![input]!);
      if (task.state === undefined || hasBacklog) continue;
      const timeMs = this.#idleTime([task.state.header], task);
      if (timeMs !== undefined) task.grant = { closedMs: timeMs - this.#settings.graceMs, ends: ends[at]! };
    }
  }

  /**
   * The stream time is that of the slowest source with a backlog. It holds for a task once that has
   * read what the sources had written by then, so the order of the three lookups matters.
   */
  async #grantFromSources(tasks: readonly Task[], checkHealth: () => void): Promise<void> {
    const { context, closing } = this.#member;
    const { admin, id, sources } = this.#topics;
    const committed = await fetchOffsets(context, id, closing);
    const byName = new Map(committed.map((offset) => [`${offset.topic}-${offset.partition}`, offset]));
    const listed = (
      await Promise.all(sources.map((name) => admin.listOffsets(name, "latest", { signal: closing })))
    ).flat();
    const ends = await this.#endsOfInputs(tasks);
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
    const timeMs = slowestMs !== never ? slowestMs - marginMs : (this.#idleTime(notes, this) ?? settledMs);
    for (const [at, task] of tasks.entries()) {
      // Under a backlog, a task would never reach a grant that each probe replaces.
      const isPending = task.grant !== undefined && task.grant.closedMs >= task.nextDueMs;
      // A join's table moves time too while the sources have nothing to read, or its old rows would never end.
      const ownMs = slowestMs === never && this.#topics.table !== undefined ? task.clock.timeMs : noTime;
      if (!isPending) task.grant = { closedMs: Math.max(timeMs, ownMs) - graceMs, ends: ends[at]! };
    }
  }

  /** After `idleMs`, stream time runs on with the wall clock, but never passes it. */
  #idleTime(clocks: readonly EventClock[], owner: object): number | undefined {
    const wallMs = this.#member.context.ports.clock.wallMs();
    const seen = clocks.map(({ seenMs }) => seenMs).join();
    if (this.#noticed.get(owner)?.seen !== seen) this.#noticed.set(owner, { seen, atMs: wallMs });
    const { atMs } = this.#noticed.get(owner)!;
    if (wallMs - Math.max(atMs, this.#outageEndMs) < this.#settings.idleMs) return undefined;
    const highest = (timeOf: (clock: EventClock) => number) =>
      clocks.reduce((highestMs, clock) => Math.max(highestMs, timeOf(clock)), noTime);
    const lastSeenMs = highest(({ seenMs }) => seenMs);
    const idleMs = wallMs - (lastSeenMs === noTime ? atMs : Math.min(atMs, lastSeenMs));
    return Math.floor(Math.min(wallMs, highest(latestOf) + idleMs));
  }

  /** High watermarks, so that an open transaction counts as a backlog. */
  async #endsOfInputs(tasks: readonly Task[]): Promise<number[][]> {
    const latest = ({ topic, partition }: TopicPartition) => ({ topic, partition, position: "latest" as const });
    const items = tasks.flatMap(({ inputs }) => inputs.map(({ partition }) => latest(partition)));
    const listed = (await listPositions(this.#member.context, items, this.#member.closing)).values();
    return tasks.map(({ inputs }) => inputs.map(() => listed.next().value!.offset!));
  }
}
