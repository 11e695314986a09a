// Serves the keys of topics with `key.index`, and reports the indexes' memory and health.

import type { KeyApi, KeyAppend, KeyRead, KeyRequest, Outcome } from "@varve/api";
import { ClusterError, errorOf, type Failure, getOrInsert, type PartitionId, throwIfFailed } from "@varve/model";
import { partitionForKey } from "@varve/record";
import type { Clock, Timer } from "@varve/runtime";
import { resourceHolder } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import type { LocalFinding } from "../health-sources.ts";
import { unreadable } from "../local-logs/unreadable.ts";
import { appendKey, keyOfBatch } from "./append-key.ts";
import { CallBudget } from "./call-budget.ts";
import { KeyCall } from "./key-call.ts";
import { readKey } from "./read-key.ts";
import { SharedBarrier } from "./shared-barrier.ts";

/** An index that has been incomplete for this long is reported. */
const behindMsMax = 10_000;

export function createKeys(context: BrokerContext): KeyApi {
  const { partitions, clock } = context;
  const { keyIndexes } = context.logs;
  const barrier = new SharedBarrier(context);
  context.memory.add("segments", {
    use: () => ({ heapBytes: 0, bufferBytes: keyIndexes.memoryBytes }),
    shed: (bytes) => keyIndexes.shed(bytes),
    *holders() {
      for (const [name, some] of Map.groupBy(keyIndexes.statuses(), ({ id }) => partitions.get(id)?.topicName))
        if (name !== undefined)
          yield resourceHolder(
            "topic",
            name,
            some.reduce((sum, one) => sum + one.memoryBytes, 0),
          );
    },
  });
  context.health.add(function* (): Iterable<LocalFinding> {
    for (const { id, unindexed, behindSinceMs, problem } of keyIndexes.statuses()) {
      const partition = partitions.get(id);
      const behindMs = clock.monotonicMs() - (behindSinceMs ?? Number.POSITIVE_INFINITY);
      if (partition === undefined || unindexed === 0 || behindMs < behindMsMax) continue;
      const isLeader = partition.role === "leader";
      const lack = `the key index of ${partition.topicName}-${id.partition} lacks ${unindexed} offsets`;
      const effect = isLeader ? ", and reads of keys wait" : "";
      yield {
        kind: "key-index-behind",
        severity: isLeader ? "problem" : "warning",
        what: `${lack} after ${Math.round(behindMs / 1_000)} s${effect}: ${problem ?? "it is being built from the log"}`,
        next:
          problem === undefined
            ? "wait; a large log takes as long as reading it"
            : "fix that cause; the index then goes on by itself",
        resources: [{ type: "topic", name: partition.topicName }],
      };
    }
  });

  /** @throws {ClusterError} unless this broker leads the partition, and that has an index. */
  function open(id: PartitionId, budget: CallBudget, signal: AbortSignal): KeyCall {
    const led = partitions.led(id, undefined);
    if (led.kind === "failed") throw errorOf(led.failure);
    const { topicName, config, log } = led.partition;
    if (!config["key.index"]) {
      const message = `topic ${topicName} has no key index; create it with the setting key.index=true`;
      throw new ClusterError("INVALID_REQUEST", message, { details: { reason: "key.index" } });
    }
    if (log.keys === undefined)
      throw new ClusterError("OFFSET_NOT_AVAILABLE", `${topicName}: its key index is starting`);
    return new KeyCall({ context, barrier, ...led, index: log.keys, budget, signal });
  }

  /** Returns a function that finds the part of one call for a key's partition. */
  function router({ topicId, maxWaitMs }: KeyRequest<unknown>, signal: AbortSignal): (key: Uint8Array) => KeyCall {
    const budget = new CallBudget(clock, maxWaitMs);
    const count = context.metadata.image.topics.get(topicId)?.partitions.size ?? 1;
    const calls = new Map<number, KeyCall>();
    return (key) => {
      const partition = partitionForKey(key, count);
      return getOrInsert(calls, partition, () => open({ topicId, partition }, budget, signal));
    };
  }

  return {
    async readKeys(request, signal) {
      const { entries } = request;
      if (entries.some(({ follows }) => !follows)) throwIfFailed(await barrier.pass(signal));
      const callFor = router(request, signal);
      const read = async (entry: KeyRead) => readKey(callFor(entry.key), entry);
      return Promise.all(entries.map((entry) => settled(read(entry), signal)));
    },
    async appendKeys(request, signal) {
      const callFor = router(request, signal);
      const append = async (entry: KeyAppend) => {
        const key = keyOfBatch(context, entry.batch);
        return appendKey(callFor(key), key, entry);
      };
      return withoutStragglers(
        clock,
        request.entries.map((entry) => settled(append(entry), signal)),
      );
    },
  };
}

/**
 * Collects the outcomes of a call's appends, but fails those that take much longer than the first to succeed. A
 * partition with a hung follower would otherwise delay the others. The retry of such an append finds its own batch.
 */
async function withoutStragglers<Value>(
  clock: Clock,
  pending: readonly Promise<Outcome<Value>>[],
): Promise<Outcome<Value>[]> {
  const cutoff = Promise.withResolvers<Outcome<Value>>();
  let timer: Timer | undefined;
  const noted = (outcome: Outcome<Value>) => {
    if (outcome.kind === "ok")
      timer ??= clock.setTimer(stragglerMs, () => cutoff.resolve({ kind: "failed", failure: straggling }));
    return outcome;
  };
  try {
    return await Promise.all(pending.map((one) => Promise.race([one.then(noted), cutoff.promise])));
  } finally {
    timer?.cancel();
  }
}

function settled<Value>(work: Promise<Value>, signal: AbortSignal): Promise<Outcome<Value>> {
  const failed = (failure: Failure) => ({ kind: "failed", failure }) as const;
  return work.then(
    (value) => ({ kind: "ok", value }),
    (error: unknown) => failed(signal.aborted && error === signal.reason ? abandoned : unreadable(error)),
  );
}

const stragglerMs = 100;
const straggling: Failure = { code: "REQUEST_TIMED_OUT", message: "the append is not committed yet" };
const abandoned: Failure = { code: "REQUEST_TIMED_OUT", message: "the client no longer waits" };
