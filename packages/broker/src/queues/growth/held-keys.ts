// Tells a grown topic's other partitions which keys this partition's jobs hold.

import type { HeldKeys, HeldKeysQuery } from "@varve/api";
import { type Instant, type JobQueue, queueLimits } from "@varve/coordinators";
import { sleep, TimeSlicer, turn } from "@varve/runtime";
import type { QueueContext, QueuePlace } from "../queue-context.ts";
import type { Reading } from "../reading/queue-source.ts";
import { GroupCommit } from "../state/group-commit.ts";
import type { MovedKeys } from "./moved-keys.ts";

/** The longest that a key is reported as free while jobs are left. */
const freeMsMax = 600_000;
/** How long one query may spend turning unread records into jobs. */
const readMsMax = 1_000;
/** How many times its own duration a pass over the jobs is followed by no other. */
const restFactor = 4;

/** The view of a loaded queue partition that `heldKeys` needs. `LoadedQueue` implements it. */
interface FormerQueue {
  readonly place: QueuePlace;
  readonly jobs: JobQueue;
  readonly movedKeys: MovedKeys;
  readonly canReadAhead: boolean;
  advance(): Instant;
  scan(options: { readonly isAhead: boolean }): Reading;
}

/** What one pass over the jobs below a growth point has found, in Unix milliseconds. */
class Pass {
  /** For each key that was asked about, from when it is held. */
  readonly keys = new Map<number, number>();
  /** From when any key is held. */
  anyMs = Number.POSITIVE_INFINITY;
  hasJobs = false;
}

/**
 * Searches the jobs below one growth point. They have no index by key, so the queries of all partitions share
 * passes over them.
 */
class HoldSearch {
  readonly #passes: GroupCommit;
  #next = new Pass();
  #restUntilMs = 0;

  constructor({ broker: { clock } }: QueueContext, queue: FormerQueue, end: number) {
    this.#passes = new GroupCommit(clock, async () => {
      const pass = this.#next;
      this.#next = new Pass();
      const restMs = this.#restUntilMs - clock.monotonicMs();
      if (restMs > 0) await sleep(clock, restMs, queue.place.signal);
      const { wallMs, monotonicMs } = queue.advance();
      const steps = queue.jobs.visitKeyHolds(end, wallMs + freeMsMax, (keyHash, fromMs) => {
        pass.hasJobs = true;
        pass.anyMs = Math.min(pass.anyMs, fromMs);
        if (fromMs < (pass.keys.get(keyHash) ?? 0)) pass.keys.set(keyHash, fromMs);
      });
      const slicer = new TimeSlicer(clock);
      // An unloaded queue's spilled jobs can no longer be read.
      for (; !steps.next().done; queue.place.signal.throwIfAborted()) if (slicer.shouldYield) await slicer.yieldNow();
      this.#restUntilMs = clock.monotonicMs() + restFactor * (clock.monotonicMs() - monotonicMs);
    });
  }

  async find(keyHashes: readonly number[]): Promise<Pass> {
    const pass = this.#next;
    for (const keyHash of keyHashes) pass.keys.set(keyHash, Number.POSITIVE_INFINITY);
    await this.#passes.commit();
    return pass;
  }
}

const searches = new WeakMap<FormerQueue, Map<number, HoldSearch>>();

/**
 * Serves `QueuePeerApi.heldKeys`. The caller must store the queue's state before it responds, or a job that was
 * reported as finished could run again after a crash.
 */
export async function heldKeys(context: QueueContext, queue: FormerQueue, query: HeldKeysQuery): Promise<HeldKeys> {
  const { clock } = context.broker;
  const { endOffset: end, keyHashes } = query;
  const { jobs, place } = queue;
  if (end === 0) {
    // The caller's jobs now hold these keys, whatever it has promised before.
    queue.movedKeys.forget(keyHashes);
    return { isFinished: false, allFreeMs: 0, freeMs: keyHashes.map((key) => (jobs.isKeyTaken(key) ? 0 : freeMsMax)) };
  }
  // After an unclean election, the log may end below the point.
  const isRead = () => jobs.head.readOffset >= Math.min(end, place.leadership.highWatermark);
  const mayRead = ({ indexed, waiting } = jobs.counts) => indexed - waiting < queueLimits.formerReadyJobsMax;
  const deadlineMs = queue.advance().monotonicMs + readMsMax;
  for (; !isRead() && queue.canReadAhead && mayRead() && clock.monotonicMs() < deadlineMs; await turn(clock))
    await queue.scan({ isAhead: jobs.hasCandidates(queue.advance()) });
  const allHeld = { isFinished: false, allFreeMs: 0, freeMs: [] };
  if (!isRead()) return allHeld;
  const byEnd = searches.get(queue) ?? new Map<number, HoldSearch>();
  const search = byEnd.get(end) ?? new HoldSearch(context, queue, end);
  searches.set(queue, byEnd.set(end, search));
  const { keys, anyMs, hasJobs } = await search.find(keyHashes);
  // The queue may have been reset meanwhile.
  if (!isRead()) return allHeld;
  const nowMs = clock.wallMs();
  const msUntil = (timeMs: number) => Math.floor(Math.min(Math.max(0, timeMs - nowMs), freeMsMax));
  return { isFinished: !hasJobs, allFreeMs: msUntil(anyMs), freeMs: keyHashes.map((key) => msUntil(keys.get(key)!)) };
}
