// Presents one leadership of a local partition as the log of a coordinator.

import type { CoordinatorLog } from "@varve/coordinators";
import { ClusterError, type Failure, type Offset } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import type { BrokerContext } from "../context.ts";
import { unreadable } from "../local-logs/unreadable.ts";

/** Each read waits for a turn of the event loop, which is long while many clients wait for the load. */
const readBytes = 4_194_304;

/**
 * Presents a partition that this broker leads as the log in which a coordinator stores its state.
 * @param signal aborts when the coordinator unloads; appends that are still queued are dropped.
 * @param start hides the batches before this offset.
 * @param beforeRead delays `readAll` once the log is committed.
 */
export function coordinatorLog(
  { clock, link, logs }: Pick<BrokerContext, "clock" | "link" | "logs">,
  partition: Partition,
  leadership: Leadership,
  signal: AbortSignal,
  start?: Offset,
  beforeRead?: () => Promise<void>,
): CoordinatorLog {
  /** Why this log is unusable. Once set it stays, so no batch can follow a failed one. */
  let failure: Failure | undefined;

  function check(): Failure | undefined {
    const led = partition.led(leadership.leaderEpoch);
    if (led.kind === "failed") failure ??= led.failure;
    else if (led.leadership !== leadership || signal.aborted)
      failure ??= { code: "NOT_COORDINATOR", message: "the coordinator has unloaded" };
    return failure;
  }

  function throwIfFailed(found = check()): void {
    if (found !== undefined) throw new ClusterError(found.code, found.message);
  }

  return {
    get byteLength() {
      return partition.log.byteLength;
    },

    get unwritable() {
      return check() ?? link.orphaned ?? logs.rejectionOf("state") ?? belowMinInSync(partition, leadership);
    },

    async *readAll() {
      throwIfFailed();
      // A new leader's high watermark can trail records that its predecessor acked.
      const end = partition.log.logEnd;
      throwIfFailed(await new Promise<Failure | undefined>((resolve) => leadership.whenCommitted(end, resolve)));
      if (beforeRead !== undefined) {
        await beforeRead();
        throwIfFailed();
      }
      for (let from = start ?? partition.log.logStart; from < end;) {
        const result = await Promise.resolve(partition.read(leadership, from, readBytes)).catch(unreadable);
        if ("code" in result) throw new ClusterError(result.code, result.message);
        throwIfFailed();
        if (result.kind !== "batches" || result.nextOffset <= from) {
          const why = result.kind === "damaged" ? result.error.message : "the log no longer has it";
          throw new ClusterError("CORRUPT_MESSAGE", `cannot read offset ${from}: ${why}`);
        }
        yield* result.chunks;
        from = result.nextOffset;
      }
    },

    append(batch, done) {
      const fail = (cause: Failure) => {
        failure ??= cause;
        done(failure);
      };
      const turn = partition.whenWritable(batch.length, () => {
        if (check() !== undefined) return done(failure);
        const result = leadership.append(batch, clock.wallMs(), "state");
        if (result.kind === "refused") fail(result.failure);
        else leadership.whenCommitted((result.lastOffset + 1) as Offset, done);
      });
      if (turn.kind === "refused")
        fail({ code: "THROTTLING_QUOTA_EXCEEDED", message: "too many appends are waiting for the disk" });
    },
  };
}

/**
 * The error for a coordinator whose partition is below min ISR, if it is. The message names the internal
 * partition, since the client's own topics may accept writes.
 */
export function belowMinInSync({ topicName, id }: Partition, { tooFewInSync }: Leadership): Failure | undefined {
  if (tooFewInSync === undefined) return undefined;
  const advice = `start the brokers that are down; if they cannot return, \`varve topic alter ${topicName} --set min.insync.replicas=1\` acks with a single copy until you raise it again`;
  return {
    ...tooFewInSync,
    message: `${topicName}-${id.partition} is below min.insync.replicas (${tooFewInSync.message}); ${advice}`,
  };
}
