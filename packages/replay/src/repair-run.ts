// Plans a repair, gives it to the group or queue, and follows it to its end. Neither needs a running replay once it has
// the repair, so the checkpoint mainly lets the same command find its repair again.

import type { GroupOffset } from "@varve/client";
import { finishedOffsetsOf, isForeignCopy, remainingRepeats } from "@varve/client/tooling";
import { failureOf, invariant, queueHeaders, uuidToText } from "@varve/model";
import { sleep } from "@varve/runtime";
import { noCounts, type Progress, type ReplayCounts, saveCheckpoint } from "./checkpoint.ts";
import type { Directory } from "./context.ts";
import { ReplayError } from "./error.ts";
import { type TopicRange, withoutExpired } from "./range.ts";
import { type HandOver, QueueRepair } from "./repair/queue-repair.ts";
import { type IsSelected, type RepairCounts, RepairScan } from "./repair/scan.ts";
import { labelOf, type Replay } from "./replay.ts";
import { isSelected } from "./selector.ts";
import type { GroupTarget } from "./spec.ts";
import type { ReplayProgress } from "./summary.ts";

const pollMsMin = 20;
const pollMsMax = 1_000;
/** A repair that has not advanced for this long says so. */
const stalledMs = 30_000;

type OnProgress = ((progress: ReplayProgress) => void) | undefined;
type Outcome = Pick<Progress, "counts" | "warnings">;

/** What the checkpoint holds of a repair. */
interface RepairState {
  readonly id: string;
  readonly counts: RepairCounts;
  /** Whether the group or queue has the whole repair. */
  readonly isGiven?: boolean;
  /** What `#mark` returned when the repair began. */
  readonly mark?: string | undefined;
  readonly handOver?: HandOver;
  /** The number of outstanding dead letters when the repair began. */
  readonly letters?: number;
}

export class Repair {
  readonly #replay: Replay;
  readonly #range: TopicRange;
  readonly #target: GroupTarget;
  readonly #scan: RepairScan;
  readonly #queue: QueueRepair | undefined;
  #state: RepairState;

  private constructor(replay: Replay, range: TopicRange, saved?: RepairState, queue?: QueueRepair) {
    const { spec, varve } = replay;
    this.#queue = queue;
    this.#replay = replay;
    this.#range = range;
    this.#target = spec.to as GroupTarget;
    const reader = { groupId: this.#target.group, topicId: range.topicId };
    // The group may have mishandled its own redriven copy of a deleted record, but has never had another's copy.
    const retained = { ...range, originals: undefined };
    const selects: IsSelected = (record, readMs) =>
      (queue === undefined ? !isForeignCopy(record, reader) : record.header(queueHeaders.cancel) === undefined) &&
      isSelected(replay, retained, record, readMs);
    this.#scan = new RepairScan(replay, range, selects, queue);
    this.#state = saved ?? { id: uuidToText(varve.raw.ports.entropy.bytes(16)), counts: { selected: 0, later: 0 } };
  }

  /**
   * Finds the repair's records, unless the group has them already.
   * @param saved the target's state in the checkpoint, if there is one.
   * @throws {ReplayError} "locked" if the group is running another repair of the topic.
   */
  static async prepare(replay: Replay, range: TopicRange, saved: unknown): Promise<Repair> {
    invariant("group" in replay.spec.to, "a repair without a group");
    const queue = await QueueRepair.find(replay, replay.spec.to.group, range.topic);
    const repair = new Repair(replay, range, saved as RepairState | undefined, queue);
    // A queue that has a part of the repair would no longer count those jobs as finished.
    if (!repair.#state.isGiven && !repair.#state.handOver) await repair.#find(await repair.#offsets());
    return repair;
  }

  get counts(): RepairCounts {
    return this.#state.counts;
  }

  /**
   * Resolves when the group has finished the repair's records. An abort ends only the wait for that.
   * @throws {ReplayError} "stale" if something else has ended the repair.
   */
  async run(directory: Directory | undefined, onProgress: OnProgress): Promise<Outcome> {
    const { letters = await this.#countLetters() } = this.#state;
    this.#state = { ...this.#state, letters };
    if (!this.#state.isGiven) {
      await (this.#queue ? this.#giveToQueue(this.#queue, directory, onProgress) : this.#giveToGroup(directory));
      this.#state = { ...this.#state, isGiven: true };
      await this.#save(directory, false);
    }
    await this.#follow(onProgress);
    if (this.#total > 0 && (await this.#mark()) !== (this.#state.mark ?? "")) {
      const other = `${this.#target.group} was ${this.#queue ? "purged" : "moved"} or restored`;
      throw new ReplayError("stale", `the repair may be incomplete: it was cancelled, or ${other} since`);
    }
    const failed = (await this.#countLetters()) - letters;
    const warning = `During the repair, ${this.#target.group} has gained dead letters (${failed}). If they are records of the repair, their keys may be on an old value: fix the handler, and repeat the repair with restart (--restart).`;
    const outcome = await this.#save(directory, true, failed > 0 ? [warning] : []);
    onProgress?.({ ...outcome.counts, total: this.#total, remaining: 0, timeLeftMs: 0 });
    return outcome;
  }

  async #countLetters(): Promise<number> {
    const { varve, signal } = this.#replay;
    // The group may have no dead-letter topic, or the caller no access to it.
    const letters = await varve.admin.queues.countDeadLetters(this.#target.group, { signal }).catch(failureOf);
    return "count" in letters ? letters.count : 0;
  }

  async #giveToGroup(directory: Directory | undefined): Promise<void> {
    const { varve, signal } = this.#replay;
    const { group, newKeys = false } = this.#target;
    const { topic, topicId } = this.#range;
    await this.#save(directory, false);
    const decide = async (offsets: readonly GroupOffset[]) =>
      (await this.#find(offsets)) ? this.#scan.commits(offsets, this.#state.id, newKeys) : [];
    if (this.#total > 0) await varve.admin.groups.commitRepair(group, { topic, topicId, decide, signal });
    this.#state = { ...this.#state, mark: await this.#mark() };
  }

  async #giveToQueue(queue: QueueRepair, directory: Directory | undefined, onProgress: OnProgress): Promise<void> {
    const { mark = await queue.mark(), handOver = { ends: {}, given: 0, skipped: 0 } } = this.#state;
    this.#state = { ...this.#state, mark, handOver };
    await this.#save(directory, false);
    for await (const mustWait of queue.handOver(this.#scan, this.#range, handOver, mark))
      await (mustWait ? this.#follow(onProgress) : this.#save(directory, false));
  }

  get #total(): number {
    return this.counts.selected + this.counts.later;
  }

  /** Splits the records that are done into those handled again and those that a queue has passed over. */
  #countsOf(done: number): ReplayCounts {
    const filtered = Math.min(done, this.#state.handOver?.skipped ?? 0);
    return { ...noCounts, written: done - filtered, filtered };
  }

  #offsets(): Promise<readonly GroupOffset[]> {
    const { varve, signal } = this.#replay;
    return varve.admin.groups.offsets(this.#target.group, { topics: [this.#range.topic], signal });
  }

  /** Scans on to the group's position. @returns false if the group has this repair already, as after a lost response. */
  async #find(offsets: readonly GroupOffset[]): Promise<boolean> {
    if (offsets.some(({ repair }) => repair?.id === this.#state.id)) return false;
    const running = (await this.#queue?.remaining()) ?? remainingRepeats(offsets);
    if (running > 0) {
      const { group } = this.#target;
      const advice = `wait for it, or run \`varve replay cancel ${this.#range.topic} --to-group ${group}\``;
      throw new ReplayError("locked", `${group} has ${running} records of another repair left; ${advice}`);
    }
    await withoutExpired(this.#replay, this.#range, this.#replay.spec.skipExpired);
    const finished = new Map(offsets.map((offset) => [offset.partition, finishedOffsetsOf(offset)]));
    if (!this.#queue)
      await this.#scan.advance(new Map(Array.from(finished, ([partition, { end }]) => [partition, end])));
    const counts = (await this.#queue?.count(this.#scan, this.#range)) ?? this.#scan.counts(finished);
    const { filter } = this.#replay;
    // A mistyped filter would otherwise look like a repair that has succeeded.
    if (filter !== undefined && counts.selected === 0) {
      const problem = `the filter selects no record of the range that ${this.#target.group} has finished`;
      throw new ReplayError("invalid", `${problem}, so nothing is repaired. ${filter.warning() ?? ""}`.trimEnd());
    }
    this.#state = { ...this.#state, counts };
    return true;
  }

  /** Polls until no record of the repair is left. */
  async #follow(onProgress: OnProgress): Promise<void> {
    const { varve, signal, onWait } = this.#replay;
    const { clock } = varve.raw.ports;
    const { group } = this.#target;
    const kind = this.#queue ? "queue" : "group";
    const total = this.#total;
    const withheld = this.#state.isGiven ? 0 : Math.max(0, total - this.#state.handOver!.given);
    const startMs = clock.monotonicMs();
    let [written, movedMs, before] = [0, startMs, Number.NaN];
    for (;;) {
      const left = (await this.#queue?.remaining()) ?? remainingRepeats(await this.#offsets(), this.#state.id);
      if (left === 0) return;
      const remaining = Math.min(total, left + withheld);
      const nowMs = clock.monotonicMs();
      if (Number.isNaN(before)) before = total - remaining;
      if (total - remaining !== written) movedMs = nowMs;
      written = total - remaining;
      const timeLeftMs = written > before ? (remaining * (nowMs - startMs)) / (written - before) : undefined;
      onProgress?.({ ...this.#countsOf(written), total, remaining, timeLeftMs });
      if (nowMs - movedMs >= stalledMs) {
        movedMs = nowMs;
        onWait?.(
          `${kind} ${group} has finished no record for ${stalledMs / 1_000} s; \`varve ${kind} desc ${group}\` may say why`,
        );
      }
      await sleep(clock, Math.min(pollMsMax, Math.max(pollMsMin, (nowMs - startMs) / 20)), signal);
    }
  }

  /** A text that changes when something else ends the repair. For a group, it is the time of its latest seek. */
  async #mark(): Promise<string | undefined> {
    const { varve, signal } = this.#replay;
    if (this.#queue) return this.#queue.mark();
    if ((await this.#offsets()).length === 0) return undefined;
    const entries = await varve.admin.groups.history(this.#target.group, { signal });
    // A cancel may move no offset, and then names no topic.
    const mayConcern = ({ cause, offsets }: (typeof entries)[number]) =>
      cause === "seek" && (offsets.length === 0 || offsets.some(({ topic }) => topic === this.#range.topic));
    return String(entries.findLast(mayConcern)?.timeMs);
  }

  async #save(directory: Directory | undefined, isFinished: boolean, warnings: string[] = []): Promise<Outcome> {
    const counts = { ...this.#countsOf(this.#total), ...(!isFinished && { written: 0 }) };
    const range = this.#range;
    const remaining = range.partitions.map((one) => (this.#state.isGiven ? { ...one, from: one.until } : one));
    const step = { state: this.#state, chunks: [] };
    const checkpoint = { ...labelOf(this.#replay), range, remaining, counts, warnings, isFinished, step };
    if (directory !== undefined) await saveCheckpoint(this.#replay.varve, directory, checkpoint);
    return { counts, warnings };
  }
}
