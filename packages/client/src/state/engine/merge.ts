// Chooses the input of a task whose first record is the earliest.

import type { MaybePromise } from "../../base/async/maybe-promise.ts";
import { never } from "../stores/entry.ts";
import type { InputQueue, QueuedRecord } from "../tasks/input-queue.ts";
import type { Processor } from "../tasks/processor.ts";
import type { Task } from "../tasks/task.ts";
import { noTime } from "../time/event-clock.ts";
import type { EndCheck } from "./end-check.ts";

/**
 * Among input partitions that are merged in time order, chooses the one whose next record is the
 * earliest.
 * @returns undefined if there is no record, or if a lagging partition may still deliver an earlier
 * record.
 */
export function earliestInput(
  task: Task,
  processor: Processor,
  endCheck: EndCheck,
): MaybePromise<InputQueue | undefined> {
  let earliest: InputQueue | undefined;
  let earliestMs = never;
  let mayGetRow = false;
  for (const input of task.inputs) {
    const first = input.peek();
    if (first !== undefined && first.placeMs === undefined && !input.isAwaited) {
      const placing = processor.times.place(input, first, task.clock);
      if (placing !== undefined) return placing.then(() => earliestInput(task, processor, endCheck));
    }
    if (first === undefined ? input.isAwaited : first.placeMs === undefined) return undefined;
    if (first === undefined) {
      mayGetRow ||= input.partition.topic === processor.topics.table && !input.isExhausted;
      continue;
    }
    const timeMs = mergeTimeOf(first, processor);
    if (earliest !== undefined && timeMs >= earliestMs) continue;
    earliest = input;
    earliestMs = timeMs;
  }
  const isMerge = earliest !== undefined && task.inputs.length > 1;
  if (isMerge && !endCheck.admits(task, earliest!, earliest!.peek()!.placeMs!)) return undefined;
  const { operator, topics } = processor;
  const isWaitingForRows = mayGetRow && operator.tableLeadMs && earliest?.partition.topic !== topics.table;
  if (!isWaitingForRows || earliestMs === never || earliestMs <= processor.readWallClock()) return earliest;
  // Live, a row that belongs before this record may still be on its way.
  task.heldUntilMs = earliestMs;
  return undefined;
}

/**
 * The time by which a record is ordered among the inputs. A record without a usable time goes
 * first, so that it does not block its partition.
 */
function mergeTimeOf({ record, placeMs }: QueuedRecord, processor: Processor): number {
  const leadMs = record.topic === processor.topics.table ? 0 : (processor.operator.tableLeadMs ?? 0);
  return (processor.isFuture(placeMs!) ? noTime : placeMs!) + leadMs;
}
