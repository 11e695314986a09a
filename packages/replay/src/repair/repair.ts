// Plans a repair, stores it with the group's offsets, and follows it to its end. The group needs no running replay for
// that, so the checkpoint only lets the same command find its repair again.

import type { GroupOffset } from "@varve/client";
import { remainingRepeats } from "@varve/client/tooling";
import { invariant, uuidToText } from "@varve/model";
import { sleep } from "@varve/runtime";
import { type ReplayCounts, saveCheckpoint } from "../checkpoint.ts";
import type { Directory } from "../context.ts";
import type { ReplayProgress } from "../copy-loop.ts";
import { ReplayError } from "../error.ts";
import { type TopicRange, withoutExpired } from "../range.ts";
import type { Replay } from "../replay.ts";
import { isSelected } from "../selector.ts";
import type { GroupTarget } from "../spec.ts";
import { selectionIn } from "../summary.ts";
import { type RepairCounts, RepairScan } from "./scan.ts";

const pollMsMin = 20;
const pollMsMax = 1_000;
/** A repair that has not advanced for this long says so. */
const stalledMs = 30_000;

/** What the checkpoint holds of a repair. */
interface RepairState {
  readonly id: string;
  readonly counts: RepairCounts;
  /** Once the group has the repair: the time of the group's latest seek, which was this repair's. */
  readonly seekMs?: number;
}

export class Repair {
  readonly #replay: Replay;
  readonly #range: TopicRange;
  readonly #target: GroupTarget;
  readonly #scan: RepairScan;
  #state: RepairState;

  private constructor(replay: Replay, range: TopicRange, saved: RepairState | undefined) {
    const { spec, varve } = replay;
    invariant("group" in spec.to, "a repair without a group");
    this.#replay = replay;
    this.#range = range;
    this.#target = spec.to;
    this.#scan = new RepairScan(replay, range, (record, readMs) => isSelected(replay, range, record, readMs));
    this.#state = saved ?? { id: uuidToText(varve.raw.ports.entropy.bytes(16)), counts: { selected: 0, later: 0 } };
  }

  /**
   * Finds the repair's records, unless the group has them already.
   * @param saved the target's state in the checkpoint, if there is one.
   * @throws {ReplayError} "locked" if the group is running another repair of the topic.
   */
  static async prepare(replay: Replay, range: TopicRange, saved: unknown): Promise<Repair> {
    const repair = new Repair(replay, range, saved as RepairState | undefined);
    if (repair.#state.seekMs === undefined) await repair.#find(await repair.#offsets());
    return repair;
  }

  get counts(): RepairCounts {
    return this.#state.counts;
  }

  /**
   * Resolves when the group has finished the repair's records. An abort ends only the wait for that.
   * @throws {ReplayError} "stale" if something else has ended the repair.
   */
  async run(
    directory: Directory | undefined,
    onProgress: ((progress: ReplayProgress) => void) | undefined,
  ): Promise<ReplayCounts> {
    const { varve, signal } = this.#replay;
    const { group, newKeys = false } = this.#target;
    const { topic, topicId } = this.#range;
    if (this.#state.seekMs === undefined) {
      await this.#save(directory, false);
      const decide = async (offsets: readonly GroupOffset[]) =>
        (await this.#find(offsets)) ? this.#scan.commits(offsets, this.#state.id, newKeys) : [];
      if (this.#total > 0) await varve.admin.groups.commitRepair(group, { topic, topicId, decide, signal });
      this.#state = { ...this.#state, seekMs: await this.#lastSeekMs() };
      await this.#save(directory, false);
    }
    await this.#follow(onProgress);
    if (this.#total > 0 && ((await this.#lastSeekMs()) !== this.#state.seekMs || (await this.#offsets()).length === 0))
      throw new ReplayError(
        "stale",
        `the repair may be incomplete: it was cancelled, or group ${group} was moved or restored since`,
      );
    return this.#save(directory, true);
  }

  get #total(): number {
    return this.counts.selected + this.counts.later;
  }

  #offsets(): Promise<readonly GroupOffset[]> {
    const { varve, signal } = this.#replay;
    return varve.admin.groups.offsets(this.#target.group, { topics: [this.#range.topic], signal });
  }

  /** Scans on to the group's position. @returns false if the group has this repair already, as after a lost response. */
  async #find(offsets: readonly GroupOffset[]): Promise<boolean> {
    if (offsets.some(({ repair }) => repair?.id === this.#state.id)) return false;
    const running = remainingRepeats(offsets);
    if (running > 0) {
      const { group } = this.#target;
      const advice = `wait for it, or run \`varve replay cancel ${this.#range.topic} --to-group ${group}\``;
      throw new ReplayError("locked", `group ${group} has ${running} records of another repair left; ${advice}`);
    }
    await withoutExpired(this.#replay, this.#range, this.#replay.spec.skipExpired);
    await this.#scan.advance(offsets);
    this.#state = { ...this.#state, counts: this.#scan.counts(offsets) };
    return true;
  }

  /** Polls until no record of the repair is left. */
  async #follow(onProgress: ((progress: ReplayProgress) => void) | undefined): Promise<void> {
    const { varve, signal, onWait } = this.#replay;
    const { clock } = varve.raw.ports;
    const { group } = this.#target;
    const total = this.#total;
    const startMs = clock.monotonicMs();
    let [written, movedMs, before] = [0, startMs, Number.NaN];
    for (;;) {
      const remaining = Math.min(total, remainingRepeats(await this.#offsets(), this.#state.id));
      if (remaining === 0) return;
      const nowMs = clock.monotonicMs();
      if (Number.isNaN(before)) before = total - remaining;
      if (total - remaining !== written) movedMs = nowMs;
      written = total - remaining;
      const timeLeftMs = written > before ? (remaining * (nowMs - startMs)) / (written - before) : undefined;
      onProgress?.({ ...countsOf(written), total, remaining, timeLeftMs });
      if (nowMs - movedMs >= stalledMs) {
        movedMs = nowMs;
        onWait?.(
          `group ${group} has finished no record for ${stalledMs / 1_000} s; \`varve group desc ${group}\` may say why`,
        );
      }
      await sleep(clock, Math.min(pollMsMax, Math.max(pollMsMin, (nowMs - startMs) / 20)), signal);
    }
  }

  async #lastSeekMs(): Promise<number> {
    const { varve, signal } = this.#replay;
    const entries = await varve.admin.groups.history(this.#target.group, { signal });
    // A cancel may move no offset, and then names no topic.
    const mayConcern = ({ cause, offsets }: (typeof entries)[number]) =>
      cause === "seek" && (offsets.length === 0 || offsets.some(({ topic }) => topic === this.#range.topic));
    return entries.findLast(mayConcern)?.timeMs ?? 0;
  }

  async #save(directory: Directory | undefined, isFinished: boolean): Promise<ReplayCounts> {
    const { varve, specId, spec, target } = this.#replay;
    const range = this.#range;
    const isRead = this.#state.seekMs !== undefined;
    const counts = countsOf(isFinished ? this.#total : 0);
    if (directory === undefined) return counts;
    await saveCheckpoint(varve, directory, {
      specId,
      selection: selectionIn(spec),
      targetLabel: target.label,
      savedAtMs: varve.raw.ports.clock.wallMs(),
      range,
      remaining: range.partitions.map((one) => (isRead ? { ...one, from: one.until } : one)),
      counts,
      isFinished,
      step: { state: this.#state, chunks: [] },
    });
    return counts;
  }
}

function countsOf(written: number): ReplayCounts {
  return { written, bytes: 0, filtered: 0, expired: 0 };
}
