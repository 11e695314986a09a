// Tells the user why a partition has delivered nothing for seconds: its leader, or an open transaction.

import type { FetchResult, Isolation } from "@varve/api";
import type { Offset } from "@varve/model";
import type { Wait, WaitCause } from "../../base/retries/wait-warnings.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { heldPartitionNotes } from "../transaction-admin/held-partitions.ts";
import { TransactionAdmin } from "../transaction-admin/transaction-admin.ts";
import type { PartitionPosition } from "./position.ts";

export class FetchWaits {
  readonly #context: ClientContext;
  readonly #isolation: Isolation;
  /**
   * For each partition whose fetches make no progress, the tracker that warns if this lasts. A seek or a pause
   * restarts the tracking.
   */
  readonly #stalled = new WeakMap<
    PartitionPosition,
    { readonly wait: Wait; readonly generation: number; readonly heldAt?: Offset }
  >();

  constructor(context: ClientContext, isolation: Isolation) {
    this.#context = context;
    this.#isolation = isolation;
  }

  /**
   * Notes whether a fetch made progress, to warn of a long wait. Call it after the result was applied to the
   * position.
   */
  onResult(position: PartitionPosition, result: FetchResult): void {
    const { topic, partition, fetchFrom, readableEnd, highWatermark } = position;
    if (result.kind === "failed") return this.#report(position, result.failure);
    const isHeld = this.#isolation === "read-committed" && fetchFrom >= readableEnd! && fetchFrom < highWatermark!;
    if (!isHeld) return void this.#stalled.delete(position);
    const explain = async () =>
      heldPartitionNotes(await new TransactionAdmin(this.#context).heldPartitions([{ topic, partition }]))[0];
    this.#report(
      position,
      { code: "open-transaction", message: `an open transaction holds back ${position.name}`, explain },
      readableEnd,
    );
  }

  /** Notes that a partition needs records, but its leader is unknown, unreachable or silent. */
  onSuspectLeader(position: PartitionPosition): void {
    const topic = this.#context.metadata.get(position.topic);
    if (topic?.kind !== "known") return;
    const leader = topic.partitions[position.partition]?.leader;
    const advice = "`varve cluster health` says what is wrong";
    this.#report(
      position,
      leader === undefined
        ? { code: "LEADER_NOT_AVAILABLE", message: `${position.name} has no leader; ${advice}` }
        : {
            code: "NETWORK_EXCEPTION",
            message: `broker ${leader}, the leader of ${position.name}, does not respond; ${advice}`,
          },
    );
  }

  /**
   * Notes why a partition delivers no records, so that the client warns if this lasts.
   * @param heldAt the last stable offset, if an open transaction is the cause. When it moves, another transaction
   * is the cause, and the wait counts as new.
   */
  #report(position: PartitionPosition, cause: WaitCause, heldAt?: Offset): void {
    const { generation, topic } = position;
    let stalled = this.#stalled.get(position);
    if (stalled?.generation !== generation || stalled.heldAt !== heldAt) {
      const wait = this.#context.waits.track(`a consumer of ${topic} is waiting for records`);
      stalled = { wait, generation, ...(heldAt !== undefined && { heldAt }) };
      this.#stalled.set(position, stalled);
    }
    stalled.wait.retrying(cause);
  }
}
