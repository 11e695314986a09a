// Emits the updates that a transaction has collected, and bounds their number so that this cannot time out.

import type { Values } from "../../base/options/options.ts";
import type { Member } from "../../log/group/member.ts";
import type { OpenTransaction } from "../../log/transaction/open-transaction.ts";
import type { pipelineBounds } from "../../log/transaction/options.ts";
import type { Result } from "../tasks/partition-state.ts";
import type { Task } from "../tasks/task.ts";

/**
 * The range of the adaptive limit on how many changed aggregates one transaction collects, before it passes them
 * to the handler and commits.
 */
const countLimits = { min: 16, max: 65_536 };

export class UpdateEmitter {
  /**
   * The number of collected aggregate updates at which a transaction ends. Adapts to the handler's
   * speed, so that emitting them does not time out.
   */
  countMax: number = countLimits.min;
  readonly #member: Member;
  readonly #limits: Values<typeof pipelineBounds>;

  constructor(member: Member, limits: Values<typeof pipelineBounds>) {
    this.#member = member;
    this.#limits = limits;
  }

  /**
   * Just before a commit, calls the application's handler for each aggregate that the transaction has
   * changed. A handler error here ends the pipeline. Pipelines that retry their handler are not
   * affected, because they emit each update immediately instead.
   */
  async emitAll(
    tx: OpenTransaction,
    tasks: Iterable<Task>,
    emit: (task: Task, result: Result, id: string) => Promise<unknown>,
  ): Promise<void> {
    const member = this.#member;
    const { clock } = member.context.ports;
    const startMs = clock.monotonicMs();
    let count = 0;
    for (const task of tasks) {
      for (const [id, result] of task.state?.updates ?? []) {
        tx.signal.throwIfAborted();
        if (clock.monotonicMs() >= member.yieldAtMs) await member.yield();
        if (!tx.hasSpace) await tx.ready();
        // If the transaction times out here, the next one is smaller.
        if (clock.monotonicMs() - startMs > this.#limits.timeoutMs / 4) this.countMax = countLimits.min;
        await emit(task, result, id);
        count += 1;
      }
    }
    if (count === 0) return;
    const fitting = (count * Math.max(this.#limits.commitIntervalMs, 1)) / (clock.monotonicMs() - startMs);
    this.countMax = Math.max(countLimits.min, Math.min(countLimits.max, 4 * this.countMax, fitting));
  }
}
