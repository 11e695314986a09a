// Drains backlogs with SDK workers in several processes, which stay up between runs as the peers' clients do.

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import type { Varve } from "@varve/client";
import { fill, workerCount } from "./jobs.ts";
import type { HandlerKind, WorkerCommand, WorkerProgress } from "./worker-process.ts";

export class WorkerProcesses implements Disposable {
  readonly children: readonly ChildProcess[];
  readonly #varve: Varve;
  readonly #bootstrap: readonly string[];
  readonly #handler: HandlerKind;
  readonly #exited: Promise<never>;

  constructor(varve: Varve, bootstrap: readonly string[], handler: HandlerKind = "job") {
    const length = availableParallelism() > 4 ? 4 : 2;
    this.#varve = varve;
    this.#handler = handler;
    this.#bootstrap = bootstrap;
    this.children = Array.from({ length }, () => fork(join(import.meta.dirname, "worker-process.ts")));
    this.#exited = Promise.race(this.children.map((child) => once(child, "exit"))).then(([code]) => {
      throw new Error(`a worker process exited with ${code}`);
    });
    this.#exited.catch(() => {});
  }

  /**
   * Fills a new topic, and drains it.
   * @param around runs the drain itself, and may measure it.
   * @returns jobs per second, from the first delivery to the last confirmed accept.
   */
  async drain(
    topic: string,
    count: number,
    around = (work: () => Promise<void>): Promise<unknown> => work(),
  ): Promise<number> {
    await fill(this.#varve, topic, count);
    await this.#call({ kind: "connect", bootstrap: this.#bootstrap, workers: workerCount / this.children.length });
    const drained = Promise.withResolvers<void>();
    let [left, startMs, endMs] = [count, Number.POSITIVE_INFINITY, 0];
    const follow = ({ accepted, firstStartedMs, lastAcceptedMs }: WorkerProgress) => {
      startMs = Math.min(startMs, firstStartedMs);
      endMs = Math.max(endMs, lastAcceptedMs);
      left -= accepted;
      if (left <= 0) drained.resolve();
    };
    await around(() => {
      for (const child of this.children)
        child.on("message", follow).send({ kind: "work", topic, handler: this.#handler });
      return Promise.race([drained.promise, this.#exited]);
    });
    for (const child of this.children) child.off("message", follow);
    await this.#call({ kind: "close" });
    await this.#varve.admin.deleteTopic(topic);
    return count / ((endMs - startMs) / 1_000);
  }

  [Symbol.dispose](): void {
    for (const child of this.children) child.kill();
  }

  async #call(command: WorkerCommand): Promise<void> {
    const responses = this.children.map((child) => once(child, "message"));
    for (const child of this.children) child.send(command);
    await Promise.race([Promise.all(responses), this.#exited]);
  }
}
