// `varve.raw.jobs`: takes and acknowledges jobs without a worker, for gateways. It keeps no state,
// so any client can acknowledge a job that another took. Nothing renews the locks.

import type { AcquiredJobs, AcquireRequest, JobAction, Outcome, QueueStart } from "@varve/api";
import {
  ClusterError,
  type Failure,
  type NodeId,
  type Offset,
  type PartitionId,
  toFailure,
  uuidToText,
} from "@varve/model";
import { sleep } from "@varve/runtime";
import type { ClientContext } from "../client-context.ts";
import type { ConsumerRecord } from "../consumer/consumer-record.ts";
import type { DeliveryOutcome } from "../errors/errors.ts";
import type { IdentifiedPartition } from "../group-admin/partition-ranges.ts";
import type { CallOptions } from "../options/call-options.ts";
import { withDeadline } from "../retries/deadline.ts";
import { isTransient } from "../routing/brokers.ts";
import {
  callLeaders,
  entriesPerCallMax,
  type LeaderCall,
  type TopicPartition,
  whileLeaderUnchanged,
} from "../routing/leader-calls.ts";
import { forEachJob, storedCodecsOf } from "./acquired-jobs.ts";
import { acquireBytesMax, throttleMsMax } from "./acquirer.ts";
import { GroupSettings, newWorkGroup } from "./group-settings.ts";

export interface TakeOptions extends CallOptions {
  readonly limit: number;
  /** How long to wait if no job is available. */
  readonly waitMs: number;
  /** Ends the wait early. Unlike `signal`, it strands no job. */
  readonly stopWaiting?: AbortSignal | undefined;
  /** Where the group starts in a topic that is new to it. */
  readonly from: QueueStart;
}

/** Identifies one delivery of a job, and so its lock. */
export interface JobLocation extends IdentifiedPartition {
  readonly offset: Offset;
  readonly memberId: string;
  readonly deliveryCount: number;
}

export interface TakenJob {
  readonly record: ConsumerRecord;
  readonly location: JobLocation;
  readonly lockMs: number;
}

type AckFailure = Failure & { readonly outcome: DeliveryOutcome };

/** The partitions of one request. */
interface Source {
  readonly leader: NodeId | undefined;
  readonly partitions: readonly {
    readonly item: TopicPartition;
    readonly id: PartitionId;
    readonly leaderEpoch: number;
  }[];
}

/** Leaders are asked one at a time, because cancelling a long poll could strand the jobs in its response. */
const turnMs = 100;
const soleLeaderTurnMs = 1_000;
/** A take without a wait still retries this long, to outlast stale metadata. */
const retryMs = 2_000;

export class RawJobs {
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /**
   * Locks up to `limit` jobs, or about `acquireBytesMax`. A new group gets the settings that `work` gives it.
   * @throws {ClusterError} only if no job was taken; a retriable one only if no partition responded.
   */
  async take(
    groupId: string,
    topic: string,
    { limit, waitMs, from, stopWaiting, signal: given }: TakeOptions,
  ): Promise<readonly TakenJob[]> {
    const { metadata, ports } = this.#context;
    const { clock } = ports;
    const signal = given ?? new AbortController().signal;
    await metadata.resolveFresh(topic, signal);
    await new GroupSettings(this.#context, [topic], { group: groupId }, newWorkGroup).store(signal);
    const memberId = uuidToText(ports.entropy.bytes(16));
    const startMs = clock.monotonicMs();
    const leftMs = (durationMs: number) =>
      stopWaiting?.aborted ? 0 : Math.max(0, Math.ceil(startMs + durationMs - clock.monotonicMs()));
    const jobs: TakenJob[] = [];
    let maxBytes = acquireBytesMax;
    let hasResponse = false;
    for (let round = 0; ; round += 1) {
      const sources = await this.#sourcesOf(topic, signal);
      let failure: ClusterError | undefined;
      for (const source of sources) {
        if (jobs.length === limit || maxBytes <= 0) break;
        const maxWaitMs =
          round === 0 || jobs.length > 0 ? 0 : Math.min(leftMs(waitMs), sources.length > 1 ? turnMs : soleLeaderTurnMs);
        const request = { groupId, memberId, from, maxRecords: limit - jobs.length, maxBytes, maxWaitMs };
        for (const [at, outcome] of (await this.#acquire(source, request, signal)).entries()) {
          if (outcome.kind === "failed") {
            if (failure === undefined || isTransient(failure))
              failure = new ClusterError(outcome.failure.code, outcome.failure.message);
            continue;
          }
          const { item, id } = source.partitions[at]!;
          const { lockMs } = outcome.value;
          hasResponse = true;
          maxBytes -= forEachJob(ports, item, outcome.value, (record, deliveryCount) => {
            jobs.push({ record, lockMs, location: { topic, ...id, offset: record.offset, memberId, deliveryCount } });
          });
        }
      }
      signal.throwIfAborted();
      if (failure !== undefined) void metadata.refresh(topic);
      if (jobs.length > 0 || (failure === undefined && leftMs(waitMs) === 0)) return jobs;
      if (failure === undefined) continue;
      const isOver = leftMs(Math.max(waitMs, retryMs)) === 0;
      if (!isTransient(failure) || (isOver && !hasResponse)) throw failure;
      if (isOver) return jobs;
      await sleep(clock, turnMs, signal);
    }
  }

  /**
   * Resolves once the changes are durable. INVALID_RECORD_STATE: the lock has expired, or the job is finished.
   * @returns for each job, undefined or why its acknowledgement failed.
   */
  async acknowledge(
    groupId: string,
    jobs: readonly JobLocation[],
    action: JobAction,
    { signal }: CallOptions = {},
  ): Promise<readonly (AckFailure | undefined)[]> {
    const attempts = new Map<JobLocation, number>();
    const results = new Map<JobLocation, AckFailure | undefined>();
    // An earlier attempt may be why the lock is gone.
    const fail = (job: JobLocation, { code, message }: Failure, attemptsMax: number) =>
      results.set(job, { code, message, outcome: (attempts.get(job) ?? 0) > attemptsMax ? "unknown" : "refused" });
    const operation: LeaderCall<JobLocation, JobLocation, void> = {
      what: `acknowledging jobs of queue ${groupId}`,
      entryOf: (job) => job,
      async call({ queues }, some, within) {
        for (const job of some) attempts.set(job, (attempts.get(job) ?? 0) + 1);
        const acknowledgements = some.map(({ topicId, partition, offset, deliveryCount }) => ({
          id: { topicId, partition },
          firstOffset: offset,
          lastOffset: offset,
          deliveryCount,
          action,
        }));
        const outcomes = await queues.acknowledge({ groupId, memberId: some[0]!.memberId, acknowledgements }, within);
        return outcomes.map((outcome, at) => {
          if (outcome.kind === "ok") results.set(some[at]!, undefined);
          else if (isTransient(new ClusterError(outcome.failure.code, outcome.failure.message))) return outcome;
          else fail(some[at]!, outcome.failure, 1);
          return { kind: "ok", value: undefined };
        });
      },
    };
    const send = async (some: readonly JobLocation[]) => {
      try {
        const { topicId } = await this.#context.metadata.resolve(some[0]!.topic, signal);
        if (topicId !== some[0]!.topicId) throw new ClusterError("INVALID_RECORD_STATE", "the job's topic was deleted");
        await callLeaders(this.#context, operation, some, signal);
      } catch (error) {
        for (const job of some) if (!results.has(job)) fail(job, toFailure(error), isTransient(error) ? 0 : 1);
      }
    };
    await Promise.all(
      [...Map.groupBy(jobs, ({ topic, topicId, memberId }) => `${topic} ${topicId} ${memberId}`).values()].map(send),
    );
    return jobs.map((job) => results.get(job));
  }

  /** Starts at a random one, so that no leader's jobs starve. */
  async #sourcesOf(topic: string, signal: AbortSignal): Promise<readonly Source[]> {
    const { metadata, ports } = this.#context;
    const { topicId, partitions } = await metadata.resolve(topic, signal);
    const all = partitions.map(({ leader, leaderEpoch }, partition) => ({
      leader,
      leaderEpoch,
      item: { topic, partition },
      id: { topicId, partition },
    }));
    const sources: Source[] = [];
    for (const [leader, led] of Map.groupBy(all, ({ leader }) => leader)) {
      for (let at = 0; at < led.length; at += entriesPerCallMax)
        sources.push({ leader, partitions: led.slice(at, at + entriesPerCallMax) });
    }
    const first = ports.entropy.u32() % sources.length;
    return [...sources.slice(first), ...sources.slice(0, first)];
  }

  /** If the request fails as a whole, there is one outcome. */
  async #acquire(
    { leader, partitions }: Source,
    options: Omit<AcquireRequest, "partitions">,
    signal: AbortSignal,
  ): Promise<readonly Outcome<AcquiredJobs>[]> {
    const context = this.#context;
    const { brokers, ports } = context;
    const request = {
      ...options,
      partitions: partitions.map(({ id }) => id),
      storedCodecs: storedCodecsOf(ports.compression),
    };
    const waitMs = options.maxWaitMs + throttleMsMax;
    try {
      const address = leader === undefined ? undefined : brokers.addressOf(leader);
      const { topic, partition } = partitions[0]!.item;
      if (address === undefined)
        throw new ClusterError("LEADER_NOT_AVAILABLE", `${topic}-${partition} has no known leader`);
      return await withDeadline(
        ports.clock,
        brokers.attemptMsMax + waitMs,
        `calling broker ${leader}`,
        signal,
        (within) =>
          whileLeaderUnchanged(context, partitions, within, (unchanged) =>
            brokers.poll(address, waitMs, ({ queues }) => queues.acquire(request, unchanged)),
          ),
      );
    } catch (error) {
      return [{ kind: "failed", failure: toFailure(error) }];
    }
  }
}
