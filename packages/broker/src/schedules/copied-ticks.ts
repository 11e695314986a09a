// A mirror and a backup copy the catalog up to an earlier moment than the topics. So after a promotion or a
// restore, a topic can hold ticks that the progress of their schedules lacks. This finds them before any is fired again.

import type { FoundTick, HostedTable, TickPage, TickQuery } from "@varve/api";
import { failureOf, offsetZero, type PartitionId, type TopicId } from "@varve/model";
import { anySignal, Semaphore, sleep, turn } from "@varve/runtime";
import { readBarrier } from "../metadata/read-barrier.ts";
import type { ScheduleContext } from "./context.ts";
import { requestTicks, ticksOfBatch } from "./find-ticks.ts";
import type { Schedule, TickRun } from "./schedule.ts";
import { cursorOf, type Intent, type Progress, searchedCodec, searchedKey } from "./stored.ts";

const callsMax = 8;
const retryMs = 250;
/**
 * How many attempts to search a partition for copied ticks must fail before that is reported. The partitions
 * of a promoted cluster take a few seconds to get their leaders.
 */
const quietFailures = 40;

interface TopicSearch {
  /** The time of the earliest schedule firing (tick) in this topic that the catalog does not know to be written. */
  sinceMs: number;
  /** By schedule name, the time up to which the schedule's stored progress covers its firings. */
  readonly cursors: Map<string, number>;
  /** By partition, the {@link Intent} that awaits delivery, and the first tick in it. */
  readonly intents: Map<number, { readonly intent: Intent; readonly first: FoundTick | undefined }>;
}

export interface SearchEvents {
  /** Called when a schedule's topic has been searched for its copied ticks, so that the schedule may fire. */
  searched(name: string): void;
  /**
   * Called when a partition has been searched for an {@link Intent}. If the partition has the batch already
   * (`isWritten`), resolves once the intent is removed.
   */
  resume(intent: Intent, isWritten: boolean): Promise<void>;
  /** Called when a topic has been searched for copied schedule records, once for each of its partitions. */
  unblocked(id: PartitionId): void;
  /** Called when the search of a partition for copied ticks keeps failing, and so holds back these schedules. */
  blocked(id: PartitionId, names: Iterable<string>, cause: string): Promise<void>;
  /**
   * Whether the schedule was deleted, or has skipped its earlier firings, since its progress was at the time
   * `cursorMs`.
   */
  hasMoved(name: string, cursorMs: number): boolean;
  /** Whether the schedule still has an unwritten firing at or before the time `tickMs`. */
  isBefore(name: string, tickMs: number): boolean;
}

export class CopiedTicks {
  /** Whether the cluster was promoted or restored since its topics were last searched in full for copied ticks. */
  readonly needsSearch: boolean;
  readonly #context: ScheduleContext;
  readonly #table: HostedTable;
  readonly #promotedEpoch: number;
  readonly #searches = new Map<TopicId, TopicSearch>();
  readonly #unsearched = new Set<string>();
  /** By schedule name, the time range and count of the copied ticks in each partition that has any, oldest first. */
  readonly #runs = new Map<string, TickRun[]>();
  readonly #calls = new Semaphore(callsMax);

  constructor(context: ScheduleContext, table: HostedTable) {
    this.#context = context;
    this.#table = table;
    this.#promotedEpoch = context.catalog.promotedEpoch;
    const entry = table.get(searchedKey);
    this.needsSearch = this.#promotedEpoch !== (entry === undefined ? 0 : searchedCodec.decode(entry.value));
  }

  /** Keeps a schedule from firing until its topic has been searched for its copied ticks. */
  addSchedule(schedule: Schedule, progress: Progress): void {
    const { name, spec } = schedule;
    const tickMs = schedule.nextTickMs(progress);
    if (spec.isPaused || tickMs === undefined) return;
    this.#searchOf(spec.topicId, tickMs).cursors.set(name, cursorOf(spec, progress));
    this.#unsearched.add(name);
  }

  /**
   * Keeps an {@link Intent} from being delivered until `search` has read its partition, because the source
   * cluster may have written it under another producer id.
   */
  addIntent(intent: Intent): void {
    const [first] = ticksOfBatch(this.#context.broker, intent.batch, 0);
    const sinceMs = first?.tickMs ?? this.#context.broker.clock.wallMs();
    this.#searchOf(intent.topicId, sinceMs).intents.set(intent.partition, { intent, first });
  }

  isUnsearched(name: string): boolean {
    return this.#unsearched.has(name);
  }

  /** Returns the first range of a schedule's copied ticks that its stored progress does not cover. */
  nextRun({ name, spec }: Schedule, progress: Progress): TickRun | undefined {
    return this.#runs.get(name)?.find(({ lastMs }) => lastMs > cursorOf(spec, progress));
  }

  /**
   * Searches the topics for ticks that a mirror or restore has copied, and resolves once the schedules'
   * stored progress covers them all. Until then, each broker that takes over the schedules searches again.
   */
  async search(events: SearchEvents): Promise<void> {
    const { broker } = this.#context;
    const { signal } = this.#table;
    while (await readBarrier(broker, signal).then(() => undefined, failureOf))
      await sleep(broker.clock, retryMs, signal);
    await Promise.all(
      Array.from(this.#searches, async ([topicId, search]) => {
        // The source may have added partitions, which moves a schedule to another one.
        const count = broker.metadata.image.topics.get(topicId)?.partitions.size ?? 0;
        const partitions = new Set([...Array(count).keys(), ...search.intents.keys()]);
        for (const partition of partitions) await this.#searchPartition({ topicId, partition }, search, events);
        for (const partition of partitions) events.unblocked({ topicId, partition });
        for (const name of search.cursors.keys()) {
          this.#unsearched.delete(name);
          events.searched(name);
        }
      }),
    );
    this.#searches.clear();
    for (const [name, runs] of this.#runs)
      while (runs.some(({ lastMs }) => events.isBefore(name, lastMs))) await sleep(broker.clock, retryMs, signal);
    await this.#table.write([{ kind: "put", key: searchedKey, value: searchedCodec.encode(this.#promotedEpoch) }]);
  }

  #searchOf(topicId: TopicId, sinceMs: number): TopicSearch {
    const search = this.#searches.get(topicId) ?? { sinceMs, cursors: new Map(), intents: new Map() };
    search.sinceMs = Math.min(search.sinceMs, sinceMs);
    this.#searches.set(topicId, search);
    return search;
  }

  async #searchPartition(id: PartitionId, { sinceMs, cursors, intents }: TopicSearch, events: SearchEvents) {
    const runs = new Map<string, TickRun>();
    const { intent, first } = intents.get(id.partition) ?? {};
    let isWritten = false;
    for (let fromOffset = offsetZero, more = true; more;) {
      const page = await this.#readPage({ id, sinceMs, fromOffset }, cursors, events);
      // The unread range may hold the intent.
      isWritten ||= page === "waived";
      if (typeof page === "string") break;
      for (const { name, tickMs } of page.ticks) {
        // A partition has one intent at a time, so a later tick also proves that the source was done with it.
        isWritten ||= name === first?.name && tickMs >= first.tickMs;
        const run = runs.get(name);
        if (tickMs > (run?.lastMs ?? cursors.get(name) ?? Number.POSITIVE_INFINITY))
          runs.set(name, { firstMs: run?.firstMs ?? tickMs, lastMs: tickMs, count: (run?.count ?? 0) + 1 });
      }
      ({ nextOffset: fromOffset, more } = page);
    }
    for (const [name, run] of runs) {
      const all = [...(this.#runs.get(name) ?? []), run].sort((one, other) => one.firstMs - other.firstMs);
      this.#runs.set(name, all);
    }
    if (intent !== undefined) await events.resume(intent, isWritten);
  }

  /**
   * Reads one page of a partition's copied ticks. Retries until the leader responds, the partition is gone,
   * or an operator has waived the search of an unreadable log.
   */
  async #readPage(
    query: TickQuery,
    cursors: TopicSearch["cursors"],
    events: SearchEvents,
  ): Promise<TickPage | "gone" | "waived"> {
    const { broker } = this.#context;
    // Many searches share the shard's signal, and Node 20 warns of more than 10 listeners.
    const signal = anySignal([this.#table.signal]);
    const { topicId, partition } = query.id;
    for (let failures = 0; broker.metadata.image.topics.get(topicId)?.partitions.has(partition); failures += 1) {
      try {
        await turn(broker.clock);
        return await this.#calls.run(() => requestTicks(broker, query, signal), signal);
      } catch (error) {
        signal.throwIfAborted();
        const { code, message } = failureOf(error);
        const mayWaive = cursors.size > 0 && code === "CORRUPT_MESSAGE";
        if (mayWaive && [...cursors].every(([name, cursorMs]) => events.hasMoved(name, cursorMs))) return "waived";
        const remedy = mayWaive ? "; to skip the ticks until now, pause and resume each schedule of the topic" : "";
        const cause = `the topic must first be searched for copied ticks, but ${message}${remedy}`;
        if ((failures + 1) % quietFailures === 0)
          await events.blocked(query.id, cursors.keys(), cause).catch(failureOf);
      }
      await sleep(broker.clock, retryMs, signal);
    }
    return "gone";
  }
}
