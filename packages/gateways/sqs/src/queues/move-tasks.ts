// The tasks that move messages out of a dead-letter queue. The node that starts one runs it, and reports
// its progress to the catalog, where any node can list or cancel it.

import type { CatalogTable } from "@varve/api";
import type { JsonTable } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import type { Logger } from "@varve/runtime";
import { SqsError, sqsErrorOf } from "../errors.ts";
import { sqsListedMovesMax, sqsQueuesMax } from "../limits.ts";
import type { SqsPorts } from "../ports.ts";
import type { Queue } from "./definition.ts";

export interface MoveTask {
  readonly id: string;
  readonly status: "RUNNING" | "CANCELLING" | "CANCELLED" | "COMPLETED" | "FAILED";
  /** The queue to move messages to. Undefined returns each to the queue that it came from. */
  readonly destination?: string | undefined;
  readonly perSecondMax?: number | undefined;
  /**
   * The number of messages that were ready at the start. The task moves no more, so that one which fails again is
   * not chased.
   */
  readonly total: number;
  readonly moved: number;
  readonly failure?: string | undefined;
  readonly startedMs: number;
  readonly reportedMs: number;
}

/** A queue's recent message move tasks, newest first. */
export interface MoveHistory {
  readonly queueId: string;
  readonly tasks: readonly MoveTask[];
}

/**
 * Runs one step of a message move task, which moves at most `limit` messages.
 * @returns how many it has moved, or undefined if none is left.
 */
export type MoveStep = (limit: number, signal: AbortSignal) => Promise<number | undefined>;

export const movesTable: CatalogTable = {
  name: "sqs.move-tasks",
  shardBy: "table",
  entriesMax: sqsQueuesMax,
  bytesMax: 67_108_864,
};

/**
 * How long a move task may go without a report before it counts as having lost its node. It is longer than any
 * step.
 */
const silenceMsMax = 90_000;

const isActive = ({ status }: MoveTask): boolean => status === "RUNNING" || status === "CANCELLING";

export class MoveTasks {
  readonly #table: JsonTable<MoveHistory>;
  readonly #ports: SqsPorts;
  readonly #logger: Logger;
  readonly #running = new Map<AbortController, Promise<void>>();

  constructor(table: JsonTable<MoveHistory>, ports: SqsPorts, logger: Logger) {
    this.#table = table;
    this.#ports = ports;
    this.#logger = logger;
  }

  async list(queue: Queue, signal: AbortSignal): Promise<readonly MoveTask[]> {
    return this.#tasksOf(queue, (await this.#table.get(queue.name, signal))?.value);
  }

  /**
   * Starts a message move task, and resolves once it is stored.
   * @throws {SqsError} if the queue has an active one.
   */
  async start(queue: Queue, task: MoveTask, step: MoveStep, signal: AbortSignal): Promise<void> {
    await this.#change(queue, signal, (tasks) => {
      if (tasks.some(isActive)) throw new SqsError("UnsupportedOperation", `${queue.name} has an active move task`);
      return [task, ...tasks].slice(0, sqsListedMovesMax);
    });
    const stop = new AbortController();
    const run = this.#run(queue, task, step, stop.signal)
      .catch((error: Error) => this.#logger.warn("an SQS move task did not store its end", { error }))
      .finally(() => this.#running.delete(stop));
    this.#running.set(stop, run);
  }

  /**
   * Cancels a message move task.
   * @returns undefined unless it was active.
   */
  cancel(queue: Queue, id: string, signal: AbortSignal): Promise<MoveTask | undefined> {
    return this.#update(queue, id, signal, (task) => ({ ...task, status: "CANCELLING" }));
  }

  /** Drops the history of a deleted queue. */
  async forget(name: string, signal: AbortSignal): Promise<void> {
    const row = await this.#table.get(name, signal);
    if (row !== undefined) await this.#table.delete(name, row.version, signal);
  }

  async close(): Promise<void> {
    for (const stop of this.#running.keys()) stop.abort(new ClusterError("BROKER_NOT_AVAILABLE", "its node stopped"));
    await Promise.all(this.#running.values());
  }

  async #run(queue: Queue, { id, total }: MoveTask, step: MoveStep, stopped: AbortSignal): Promise<void> {
    let moved = 0;
    // The catalog's calls end by themselves, and the last report must outlive `stopped`.
    const { signal } = new AbortController();
    const report = (change: Partial<MoveTask>) =>
      this.#update(queue, id, signal, (task) => ({
        ...task,
        ...(task.status === "CANCELLING" && { status: "CANCELLED" }),
        ...change,
        moved,
        reportedMs: this.#ports.clock.wallMs(),
      }));
    try {
      for (let isRunning = true; isRunning;) {
        const count = moved < total ? await step(total - moved, stopped) : undefined;
        moved += count ?? 0;
        stopped.throwIfAborted();
        isRunning = (await report(count === undefined ? { status: "COMPLETED" } : {}))?.status === "RUNNING";
      }
    } catch (error) {
      await report({ status: "FAILED", failure: sqsErrorOf(error).message });
    }
  }

  /** Changes a task if it is active. @returns its new state. */
  async #update(queue: Queue, id: string, signal: AbortSignal, change: (task: MoveTask) => MoveTask) {
    const tasks = await this.#change(queue, signal, ([latest, ...older]) =>
      latest?.id === id && isActive(latest) ? [change(latest), ...older] : undefined,
    );
    return tasks?.[0];
  }

  async #change(
    queue: Queue,
    signal: AbortSignal,
    change: (tasks: readonly MoveTask[]) => readonly MoveTask[] | undefined,
  ): Promise<readonly MoveTask[] | undefined> {
    for (;;) {
      const row = await this.#table.get(queue.name, signal);
      const tasks = change(this.#tasksOf(queue, row?.value));
      if (tasks === undefined) return undefined;
      if (await this.#table.put(queue.name, { queueId: queue.id, tasks }, row?.version ?? 0, signal)) return tasks;
    }
  }

  #tasksOf(queue: Queue, history: MoveHistory | undefined): readonly MoveTask[] {
    const silentSinceMs = this.#ports.clock.wallMs() - silenceMsMax;
    return (history?.queueId === queue.id ? history.tasks : []).map((task) =>
      isActive(task) && task.reportedMs < silentSinceMs
        ? { ...task, status: "FAILED", failure: "its node stopped" }
        : task,
    );
  }
}
