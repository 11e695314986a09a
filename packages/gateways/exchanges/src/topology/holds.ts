// Makes the deletion of an empty queue atomic with publishing.
//
// The deleting node stores a hold, and counts once every node has it. A node confirms a message only by a
// current copy without a hold on its queue. So each message is either counted, or has no result until the
// hold has ended. If the queue is gone by then, the message came after the deletion and is unroutable.

import type { CatalogOwner } from "@varve/api";
import { ExchangeError } from "../errors.ts";
import type { Queue } from "./contract.ts";
import { type Entry, keys } from "./entries.ts";
import type { Mirror } from "./mirror.ts";
import type { RoutingLeases } from "./routing-leases.ts";
import { addTo, removeFrom } from "./set-map.ts";
import type { Tasks } from "./tasks.ts";
import type { Draft, Writer } from "./writer.ts";

/** The parts of `Model` that `Holds` needs to pause confirms while a queue is deleted with `ifEmpty`. */
export interface HoldHost {
  readonly tasks: Tasks;
  readonly mirror: Mirror;
  readonly leases: RoutingLeases;
  readonly writer: Writer;
  owner(): CatalogOwner;
  isOwner(owner: CatalogOwner | undefined): boolean;
  newId(): string;
}

const doubtfulQueuesMax = 10_000;

export class Holds {
  readonly #model: HoldHost;
  /**
   * The keys of the stored markers that a queue is being deleted with `ifEmpty`, by queue id. While a queue has
   * one, its messages are not confirmed.
   */
  readonly #byQueue = new Map<string, Set<string>>();
  /**
   * The keys of the markers for the deletions with `ifEmpty` that this node is running. It deletes any other such
   * marker that it owns, such as one from a write that timed out.
   */
  readonly #own = new Set<string>();
  /**
   * The ids of the latest queues that may have been deleted with `ifEmpty`: they were marked for such a deletion,
   * or were deleted while this node could have missed the marker.
   */
  readonly #doubtful = new Set<string>();
  /**
   * For each queue that is being deleted with `ifEmpty`, a promise for the end of that attempt, by queue id. All
   * messages for that queue wait on it before they are confirmed.
   */
  readonly #waits = new Map<string, Promise<void>>();

  constructor(model: HoldHost) {
    this.#model = model;
    model.mirror.listeners.add((before, after) => this.#changed(before, after));
  }

  /**
   * Runs `work` while no node confirms a message for the queue, so that `work` can safely delete the queue if it
   * is empty.
   * @param work must pass the change (`Draft`) that deletes the queue to `requireHeld`.
   */
  async during(
    queueId: string,
    work: (requireHeld: (draft: Draft) => void) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const model = this.#model;
    const key = keys.hold(queueId, model.newId());
    const owner = { ...model.owner(), onFenced: "delete" } as const;
    this.#own.add(key);
    try {
      await model.writer.change((draft) => void draft.put(key, { queueId }, owner), signal);
      await work((draft) => {
        if (draft.state.versionOf(key) === 0)
          throw new ExchangeError("unavailable", "this node lost its place in the cluster while it deleted the queue");
        draft.check(key);
      });
    } finally {
      this.#own.delete(key);
      this.#release(key);
    }
  }

  /**
   * Whether a stored message may be confirmed. Waits while its queues are being deleted with `ifEmpty`; see
   * `Topology.isKept`.
   */
  isKept(queues: readonly Queue[]): boolean | Promise<boolean> {
    const { leases, mirror } = this.#model;
    const wait = leases.whenCurrent() ?? (mirror.isWhole ? undefined : this.#whenReleased(queues[0]!.id));
    if (wait !== undefined) return wait.then(() => this.isKept(queues));
    if (this.#doubtful.size === 0 && this.#byQueue.size === 0) return true;
    let heldId: string | undefined;
    for (const { id } of queues) {
      if (this.#byQueue.has(id)) heldId = id;
      else if (!this.#doubtful.has(id) || mirror.state.queueById(id) !== undefined) return true;
    }
    return heldId !== undefined && this.#whenReleased(heldId).then(() => this.isKept(queues));
  }

  #whenReleased(queueId: string): Promise<void> {
    const { mirror, tasks } = this.#model;
    const wait =
      this.#waits.get(queueId) ??
      tasks
        .run("confirm the message", (signal) => mirror.until(() => !this.#byQueue.has(queueId), signal))
        .finally(() => this.#waits.delete(queueId));
    this.#waits.set(queueId, wait);
    return wait;
  }

  #release(key: string): void {
    const { tasks, writer } = this.#model;
    void tasks.runWithRetries("resume a queue's confirms", (signal) =>
      writer.store((draft) => draft.delete(key), signal),
    );
  }

  #doubt(queueId: string): void {
    this.#doubtful.delete(queueId);
    this.#doubtful.add(queueId);
    if (this.#doubtful.size > doubtfulQueuesMax) this.#doubtful.delete(this.#doubtful.values().next().value!);
  }

  #changed(before: Entry | undefined, after: Entry | undefined): void {
    if (before?.kind === "hold") removeFrom(this.#byQueue, before.queueId, before.key);
    if (after?.kind === "hold") {
      addTo(this.#byQueue, after.queueId, after.key);
      this.#doubt(after.queueId);
      if (this.#model.isOwner(after.owner) && !this.#own.has(after.key)) this.#release(after.key);
    }
    const isDeleted = before?.kind === "queue" && (after?.kind !== "queue" || after.id !== before.id);
    if (isDeleted && !this.#model.leases.isCurrent) this.#doubt(before.id);
  }
}
