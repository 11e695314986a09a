// Reads a coordinator's log in steps.

import { ClusterError } from "@varve/model";
import { batchSize, RecordReader } from "@varve/record";
import { type Ports, stepBudgetMs, turn } from "@varve/runtime";
import type { CoordinatorLog, LoggedRecord } from "./state-machine.ts";

export type CoordinatorPorts = Pick<Ports, "clock" | "compression">;

const recordsPerClockCheck = 128;

/**
 * Calls `replay` for each record of a coordinator's log, in steps.
 * @param stepMsMax up to this, each step lasts as long as the other work that ran before it.
 * @throws {ClusterError} if the log cannot be read.
 */
export async function replayLog(
  { clock, compression }: CoordinatorPorts,
  log: CoordinatorLog,
  stepMsMax: number,
  replay: (record: LoggedRecord) => void,
): Promise<void> {
  const reader = new RecordReader(compression);
  let stepEndMs = clock.monotonicMs() + stepBudgetMs;
  let bytesRead = 0;
  const isStepOver = () => clock.monotonicMs() >= stepEndMs;
  async function nextStep(): Promise<void> {
    const pausedAtMs = clock.monotonicMs();
    await turn(clock);
    const nowMs = clock.monotonicMs();
    stepEndMs = nowMs + Math.min(stepMsMax, Math.max(stepBudgetMs, nowMs - pausedAtMs));
  }
  for await (const chunk of log.readAll()) {
    for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
      reader.open(chunk, at);
      const bytesLeft = log.byteLength - bytesRead - at;
      for (let count = 1; reader.next(); count += 1) {
        const { key, value, timestamp } = reader;
        if (key === null) throw new ClusterError("INVALID_RECORD", `the record at offset ${reader.offset} has no key`);
        replay({ key, value, timestamp, bytesLeft });
        if (count % recordsPerClockCheck === 0 && isStepOver()) await nextStep();
      }
      if (isStepOver()) await nextStep();
    }
    bytesRead += chunk.length;
  }
}
