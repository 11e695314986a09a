// Confirms that the empty inputs of a merge are still empty, before a record moves stream time far ahead.
//
// A merge takes an input for empty until a fetch response is overdue. That is harmless while event time follows the
// clock. After a jump, as in a fast replay, a record that was acked earlier but is still on its way would be late.

import { withDeadline } from "../../base/retries/deadline.ts";
import { listPositions } from "../../connection/routing/list-positions.ts";
import type { Member } from "../../log/group/member.ts";
import type { InputQueue } from "../tasks/input-queue.ts";
import type { Task } from "../tasks/task.ts";
import { latestOf } from "../time/event-clock.ts";

export class EndCheck {
  readonly #member: Member;
  readonly #toleranceMs: number;
  readonly #onConfirmed: () => void;

  /**
   * Creates the check that keeps a pipeline, which merges inputs by time, from advancing stream time far while a
   * seemingly empty input may have earlier records.
   * @param toleranceMs how far stream time may advance after an empty input's last fetch response, before its end
   * offset is looked up.
   */
  constructor(member: Member, toleranceMs: number, onConfirmed: () => void) {
    this.#member = member;
    this.#toleranceMs = toleranceMs;
    this.#onConfirmed = onConfirmed;
  }

  /**
   * Whether a pipeline that merges inputs by time may process the next record of `earliest` now. False if its time
   * `timeMs` would advance stream time far while another input looks empty. The inputs' end offsets are then
   * looked up first, in case earlier records are still on their way.
   */
  admits(task: Task, earliest: InputQueue, timeMs: number): boolean {
    const streamMs = latestOf(task.clock);
    let isJump = false;
    for (const input of task.inputs)
      if (input.isEmpty && input.isLive && timeMs > input.streamTimeAtResponse(streamMs) + this.#toleranceMs)
        isJump = true;
    if (!isJump || earliest.isFirstConfirmed) return true;
    void this.#confirm(task.inputs);
    return false;
  }

  /**
   * Looks up the end offsets of these input partitions, to confirm that the empty ones have no earlier records.
   * One lookup covers every record that has been fetched so far, so a backlog costs one for each fetch.
   */
  async #confirm(inputs: readonly InputQueue[]): Promise<void> {
    const { context, closing } = this.#member;
    const live = inputs.filter(({ isLive }) => isLive);
    for (const input of inputs) input.beginEndCheck();
    const queries = live.map(({ partition: { topic, partition } }) => ({
      topic,
      partition,
      position: "latest" as const,
    }));
    // Lookups need a quorum, and fetches do not. After this long, the merge trusts only newer fetch responses anyway.
    const ends = await withDeadline(context.ports.clock, inputs[0]!.trustMs, "listing offsets", closing, (signal) =>
      listPositions(context, queries, signal),
    ).catch(() => []);
    const byInput = new Map(ends.map(({ offset }, at) => [live[at]!, offset]));
    for (const input of inputs) input.finishEndCheck(byInput.get(input));
    this.#onConfirmed();
  }
}
