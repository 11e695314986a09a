// Ends reassignments that drop replicas, once an in-sync target has verified its whole log.
// Until then the leaving replicas remain sources for its repair. A new controller starts over.

import type { ConnectPeer, ControllerApi, Reassignment, VerifiedRange, VerifyLogQuery } from "@varve/api";
import { awaitsVerification, type BrokerImage, type MetadataImage, type TopicImage } from "@varve/metadata";
import {
  ClusterError,
  failureOf,
  type NodeId,
  type Offset,
  offsetZero,
  type PartitionId,
  partitionKey,
} from "@varve/model";
import { anySignal, type Clock, type Logger, sleep } from "@varve/runtime";
import { decideEach } from "./decide/each-partition.ts";
import type { DecisionLoop } from "./decision-loop.ts";

const callTimeoutMs = 15_000;
const retryBackoffMs = 1_000;
/**
 * How long a reassignment request waits for the new replicas to verify their logs, so that a small log has moved
 * by the response.
 */
const responseDelayMsMax = 1_000;

export interface ShrinkVerifierOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Opens a connection to another node. Undefined on a single node, which has no replica to drop. */
  readonly connect: ConnectPeer | undefined;
  readonly loop: DecisionLoop;
  /** Returns the committed metadata image. */
  readonly image: () => MetadataImage;
}

/**
 * How far a broker has checked a log for corruption since it last registered, before a reassignment drops other
 * replicas.
 */
interface Progress {
  readonly brokerEpoch: number;
  nextOffset: Offset;
  /**
   * The offset up to which the log must be verified: its end at the first response. Later batches were checked as
   * they were appended.
   */
  end: number;
  problem?: string;
}

export class ShrinkVerifier {
  /** The monotonic time at which a broker last made progress in verifying a reassigned log. */
  lastProgressMs: number = Number.NEGATIVE_INFINITY;
  readonly #options: ShrinkVerifierOptions;
  /** The running checks of reassigned logs for corruption, by partition key. */
  readonly #running = new Map<string, Promise<void>>();
  /** The latest verification call to each broker. A broker gets one at a time, which bounds the load on its disk. */
  readonly #calls = new Map<NodeId, Promise<unknown>>();
  /** Aborts when this controller stops being active. Undefined unless it is active. */
  #leadership: AbortController | undefined;
  #topics: MetadataImage["topics"] | undefined;

  constructor(options: ShrinkVerifierOptions) {
    this.#options = options;
  }

  /**
   * Starts or stops having brokers verify the logs that reassignments are waiting for. Call when this controller
   * gains or loses leadership.
   */
  setActive(isActive: boolean): void {
    this.#leadership?.abort();
    this.#running.clear();
    this.#leadership = isActive && this.#options.connect !== undefined ? new AbortController() : undefined;
    this.#topics = undefined;
    if (this.#leadership === undefined) return;
    this.#topics = this.#options.image().topics;
    for (const topic of this.#topics.values()) this.#consider(topic, topic.partitions.keys());
  }

  /**
   * Has brokers start verifying their logs where a reassignment waits for that before it drops replicas. Call
   * after each metadata commit.
   */
  follow(): void {
    if (this.#topics === undefined) return;
    const { topics } = this.#options.image();
    for (const topic of topics.changesSince(this.#topics)) {
      if (topic.kind !== "changed") continue;
      const { before, after } = topic;
      // A lower min ISR can end a move's wait without changing its partition.
      const affected =
        before.config["min.insync.replicas"] === after.config["min.insync.replicas"]
          ? [...after.partitions.changesSince(before.partitions)].map(({ key }) => key)
          : after.partitions.keys();
      this.#consider(after, affected);
    }
    this.#topics = topics;
  }

  /**
   * Wraps the controller's API so that `reassignPartitions` waits up to a second for the remaining replicas to
   * verify their logs. A small log has then moved by the response.
   */
  observing<Api extends Pick<ControllerApi, "reassignPartitions">>(api: Api): Api {
    return {
      ...api,
      reassignPartitions: async (changes: readonly Reassignment[], signal: AbortSignal) => {
        const outcomes = await api.reassignPartitions(changes, signal);
        const running = changes.flatMap(({ id }) => this.#running.get(partitionKey(id)) ?? []);
        if (running.length === 0) return outcomes;
        const timeout = Promise.withResolvers<void>();
        const timer = this.#options.clock.setTimer(responseDelayMsMax, () => timeout.resolve());
        await Promise.race([Promise.all(running), timeout.promise]);
        timer.cancel();
        return outcomes;
      },
    };
  }

  #consider(topic: TopicImage, partitions: Iterable<number>): void {
    for (const partition of partitions)
      if (awaitedTargets(topic, partition).length > 0) this.#start({ topicId: topic.topicId, partition });
  }

  #start(id: PartitionId): void {
    if (this.#running.has(partitionKey(id))) return;
    // A derived signal keeps one listener per partition off the leadership's own.
    const signal = anySignal([this.#leadership!.signal]);
    const running = this.#run(id, signal).catch((error: unknown) => {
      if (!signal.aborted || error !== signal.reason) throw error;
    });
    this.#running.set(partitionKey(id), running);
  }

  async #run(id: PartitionId, signal: AbortSignal): Promise<void> {
    const { clock, logger, image } = this.#options;
    const progresses = new Map<NodeId, Progress>();
    for (let failures = 0; ;) {
      signal.throwIfAborted();
      const targets = awaitedTargets(image().topics.get(id.topicId), id.partition);
      if (targets.length === 0) return void this.#running.delete(partitionKey(id));
      // Another replica may succeed where one fails, for example because it runs an older release.
      const broker = image().brokers.get(targets[failures % targets.length]!)!;
      const known = progresses.get(broker.id);
      const progress: Progress =
        known?.brokerEpoch === broker.epoch
          ? known
          : { brokerEpoch: broker.epoch, nextOffset: offsetZero, end: Number.POSITIVE_INFINITY };
      progresses.set(broker.id, progress);
      try {
        const { nextOffset, logEnd } = await this.#call(broker, { id, fromOffset: progress.nextOffset }, signal);
        if (nextOffset > progress.nextOffset) this.lastProgressMs = clock.monotonicMs();
        progress.nextOffset = nextOffset;
        delete progress.problem;
        progress.end = Math.min(progress.end, logEnd);
        if (nextOffset >= progress.end) await this.#finish(id, broker, signal);
      } catch (error) {
        signal.throwIfAborted();
        const { code, message: reason } = failureOf(error);
        const fields = { partition: partitionKey(id), broker: broker.id, code, reason };
        if (code !== progress.problem) logger.warn("a move waits until a replica that stays is verified", fields);
        progress.problem = code;
        failures += 1;
        if (failures % targets.length === 0) await sleep(clock, retryBackoffMs, signal);
      }
    }
  }

  #call({ id, clusterAddress }: BrokerImage, query: VerifyLogQuery, signal: AbortSignal): Promise<VerifiedRange> {
    const { clock, connect, image } = this.#options;
    const call = async (): Promise<VerifiedRange> => {
      signal.throwIfAborted();
      // Otherwise each call that is queued for a hung broker would wait out its own timeout.
      if (!awaitedTargets(image().topics.get(query.id.topicId), query.id.partition).includes(id))
        throw new ClusterError("BROKER_NOT_AVAILABLE", `broker ${id} is no longer an in-sync target of the move`);
      const connection = connect!(clusterAddress, id);
      const timer = clock.setTimer(callTimeoutMs, () => void connection.close());
      try {
        return await connection.node.verifyLog(query, signal);
      } finally {
        timer.cancel();
        void connection.close();
      }
    };
    const result = (this.#calls.get(id) ?? Promise.resolve()).then(call, call);
    this.#calls.set(id, result);
    return result;
  }

  async #finish(id: PartitionId, verified: BrokerImage, signal: AbortSignal): Promise<void> {
    await this.#options.loop.submit((image) => {
      // The move may have been replaced, or the broker restarted, while this was queued.
      const targets = awaitedTargets(image.topics.get(id.topicId), id.partition);
      const isCurrent = targets.includes(verified.id) && image.brokers.get(verified.id)?.epoch === verified.epoch;
      return decideEach(
        image,
        isCurrent ? [{ id }] : [],
        () => ({ isVerified: true }),
        () => undefined,
      );
    }, signal);
  }
}

/**
 * The in-sync target replicas of a reassignment that drops replicas, any of which can end it by verifying its log.
 * Empty if there is no such reassignment. New replicas come first, since they have just written their logs and
 * serve no clients yet.
 */
function awaitedTargets(topic: TopicImage | undefined, partition: number): readonly NodeId[] {
  const state = topic?.partitions.get(partition);
  if (state === undefined || !awaitsVerification(topic!.config["min.insync.replicas"], state)) return [];
  const { targetReplicas, addingReplicas = [], inSyncReplicas } = state;
  return [...new Set([...addingReplicas, ...targetReplicas])].filter(
    (node) => targetReplicas.includes(node) && inSyncReplicas.includes(node),
  );
}
