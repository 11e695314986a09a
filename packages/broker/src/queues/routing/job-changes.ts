// Checks what workers report of their jobs, and divides the changes to jobs among state writes.

import type { Acknowledgement, JobChange } from "@varve/api";
import { jobChangesPerWriteMax, ledgerBlockOf, ledgerBlocksPerStepMax } from "@varve/coordinators";
import { type Failure, jobLogLengthMax, jobProgressBytesMax, jobResultBytesMax } from "@varve/model";

const changeBytesPerWriteMax = 1_048_576;
const changeOverheadBytes = 64;

/** Checks an acknowledgement's progress, result and log. Returns the error, or undefined if they are allowed. */
export function reportFailure({
  firstOffset,
  lastOffset,
  action: { kind, progress, result, log },
}: Acknowledgement): Failure | undefined {
  if ((progress ?? result ?? log) === undefined) return undefined;
  const invalid = (message: string): Failure => ({ code: "INVALID_REQUEST", message });
  if (firstOffset !== lastOffset) return invalid("progress and results belong to one job, not to a range");
  if (log !== undefined && log.length > jobLogLengthMax)
    return invalid(`the log has ${log.length} characters, and the limit is ${jobLogLengthMax}`);
  if (result !== undefined && kind !== "accept") return invalid("only an accept can have a result");
  if (result !== undefined && result.bytes.length > jobResultBytesMax)
    return invalid(`the result has ${result.bytes.length} bytes, and the limit is ${jobResultBytesMax}`);
  if (progress !== undefined && progress.length > jobProgressBytesMax)
    return invalid(`the progress has ${progress.length} bytes, and the limit is ${jobProgressBytesMax}`);
  return undefined;
}

export function changeCost({ cause, result, progress, log = "" }: JobChange): number {
  return changeOverheadBytes + 3 * (cause.length + log.length) + (result?.bytes.length ?? 0) + progress.length;
}

/**
 * Removes and returns as many `changes` (jobs' outcomes, results and progress) as fit into one write to
 * the coordinator, but at least one if there is any.
 */
export function takeJobChanges(changes: JobChange[]): JobChange[] {
  const blocks = new Set<number>();
  let bytes = 0;
  let count = 0;
  for (; count < Math.min(changes.length, jobChangesPerWriteMax); count += 1) {
    const change = changes[changes.length - 1 - count]!;
    bytes += changeCost(change);
    blocks.add(ledgerBlockOf(change.offset));
    if (count > 0 && (bytes > changeBytesPerWriteMax || blocks.size > ledgerBlocksPerStepMax)) break;
  }
  return changes.splice(changes.length - count);
}
