// Brings a store up to the end of its changelog partition, and reports the progress.

import { decodeUtf8 } from "@varve/model";
import { Backoff } from "@varve/runtime";
import type { ClientContext } from "../../connection/client-context.ts";
import type { ConsumedBatch } from "../../log/consumer/consumed-batch.ts";
import { Consumer } from "../../log/consumer/consumer.ts";
import { locate } from "../../log/consumer/locator.ts";
import type { Member } from "../../log/group/member.ts";
import type { Session } from "../../log/group/session.ts";
import type { Changes, Entry } from "../stores/entry.ts";
import type { Store } from "../stores/store.ts";
import type { StateTopics } from "./topics.ts";

const progressIntervalMs = 5_000;
/**
 * How long a restore runs before it reports its progress to the group coordinator. Shorter restores
 * cost no extra heartbeat.
 */
const reportAfterMs = 1_000;
/**
 * The fetch sizes for reading a changelog. They are small, since each fetch is decoded in one go.
 */
const fetchOptions = { partitionMaxBytes: 524_288, prefetchBytes: 1_048_576 };

/**
 * Replays a changelog partition into its state store, reading committed records up to the high
 * watermark.
 * Call this only after fetching the pipeline's committed input offsets. The partition's previous owner
 * may have a transaction that is still committing. Once that fetch has returned, all records of such a
 * transaction are below the high watermark, even if its commit marker is not, so the replay misses
 * none.
 * @returns the leader epoch of the last change that was read, or 0.
 */
export async function restore(
  { context, ownership }: Member,
  topics: StateTopics,
  partition: number,
  store: Store,
  signal: AbortSignal,
): Promise<number> {
  const { clock, entropy } = context.ports;
  const { source, tombstoneMs } = topics.changelog;
  const topic = topics.changelogName;
  const startedAtMs = clock.wallMs();
  const backoff = new Backoff(entropy, context.retryBackoffMs, context.retryBackoffMsMax);
  const [located] = await locate(
    context,
    backoff,
    [{ topic, partition, place: "latest", isolation: "read-uncommitted" }],
    signal,
  );
  if (located!.topicId !== topics.changelog.topicId) throw topics.lostChangelogError();
  const end = located!.offset;
  const saved = store.checkpoint;
  if (saved !== undefined) {
    // Compaction may have removed tombstones that the store has not seen. One offset is its own marker.
    const isTooOld = end > saved.offset + 1 && startedAtMs - saved.currentAtMs > tombstoneMs / 2;
    if (saved.source !== source || saved.offset > end || isTooOld) await store.clear();
  }
  const { offset: from, currentAtMs } = store.checkpoint ?? { offset: 0, currentAtMs: startedAtMs };
  const progress = new RestoreProgress(context, ownership?.session, topics, partition, from, end);
  try {
    if (from < end) {
      const assignment = { topic, partition, from: { offset: from } };
      const consumer = new Consumer(
        context,
        [assignment],
        { ...fetchOptions, until: { offset: end }, signal },
        () => {},
      );
      for await (const batch of consumer.batches()) {
        await store.apply(changesOf(batch, progress), { source, offset: batch.nextOffset, currentAtMs });
        progress.offset = batch.nextOffset;
        // The batch's own epoch may be that of a marker, such as the abort that a promotion writes.
        if (batch.leaderEpoch !== progress.leaderEpoch)
          progress.leaderEpoch = batch.records.at(-1)?.leaderEpoch ?? progress.leaderEpoch;
      }
    }
    await store.apply(new Map(), { source, offset: end, currentAtMs: startedAtMs });
    progress.log("restored");
    return progress.leaderEpoch;
  } finally {
    progress.stop();
  }
}

function changesOf(batch: ConsumedBatch, progress: RestoreProgress): Changes {
  const changes = new Map<string, Entry | null>();
  batch.forEach(({ key, value }) => {
    if (key !== null) changes.set(decodeUtf8(key), value && decodeUtf8(value));
    progress.records += 1;
  });
  return changes;
}

class RestoreProgress {
  offset: number;
  records = 0;
  leaderEpoch = 0;
  readonly log: (step: "restoring" | "restored") => void;
  readonly stop: () => void;

  constructor(
    context: ClientContext,
    session: Session | undefined,
    { id, changelogName }: StateTopics,
    partition: number,
    from: number,
    end: number,
  ) {
    const { clock } = context.ports;
    const startMs = clock.monotonicMs();
    const fields = () => {
      const { offset, records } = this;
      const elapsedMs = Math.round(clock.monotonicMs() - startMs);
      return { group: id, topic: changelogName, partition, from, offset, end, records, elapsedMs };
    };
    const tick = (isFirst: boolean) => {
      const percent = Math.floor((100 * (this.offset - from)) / Math.max(1, end - from));
      const message = `pipeline ${id} is restoring ${changelogName}-${partition}: ${percent} %, at offset ${this.offset} of ${end}`;
      // An application without a logger learns once why the partition waits.
      if (isFirst) context.warn(message, { event: "state.restoring", ...fields() });
      else this.log("restoring");
      timer = clock.setTimer(progressIntervalMs, () => tick(false));
    };
    let timer = clock.setTimer(progressIntervalMs, () => tick(true));
    this.offset = from;
    this.log = (step) => context.log.write("info", `${step} state`, { event: `state.${step}`, ...fields() });
    let endReport: (() => void) | undefined;
    const reportTimer = clock.setTimer(reportAfterMs, () => {
      endReport = session?.reportRestore(() => ({
        partition,
        done: Math.min(this.offset, end) - from,
        total: end - from,
      }));
    });
    this.stop = () => {
      timer.cancel();
      reportTimer.cancel();
      endReport?.();
    };
    if (from < end) this.log("restoring");
  }
}
