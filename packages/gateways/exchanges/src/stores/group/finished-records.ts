// Deletes the finished records of the gateway's own queue topics while this node's disk is short of space, so
// that they never block a publisher. docs/formats/amqp-queues.md has the rules.

import { exchangesTable } from "@varve/api";
import type { TopicId, Varve } from "@varve/client";
import { type LocalReplica, otherRegistriesOn, transientTopicConfig } from "@varve/gateway";
import { failureOf, hasCode } from "@varve/model";
import { sleep, ThrottledLogger } from "@varve/runtime";
import { gatewayNodePrincipal } from "@varve/security";
import type { Model } from "../../topology/model.ts";
import { placeOf, sharedTopic, stagingTopic, waitingTopic } from "./layout.ts";

interface Candidate extends LocalReplica {
  readonly topic: string;
  readonly topicId: TopicId;
  /**
   * The share group that must have finished a record before it is deleted. Undefined for the topic that
   * temporary queues share, where only the groups that still exist count.
   */
  readonly groupId: string | undefined;
}

/** A plan to delete a partition's records below the offset `before`. */
interface Deletion extends Candidate {
  before: number;
  /** The group, other than the queue's own, that still needs records and so limits this deletion. */
  heldBy?: string;
}

/** The topics that a group reads, each with the first offset that it needs by partition. Absent means 0. */
type Positions = Map<string, Map<number, number>>;

const checkMs = 1_000;
/** The longest interval between two checks while disk space is low and nothing can be deleted. */
const idleCheckMsMax = 8_000;
/**
 * How many periodic checks ahead the disk's usage is projected, at the current write rate, to decide whether space
 * is low.
 */
const checksAhead = 5;
/** How many queues have their logs measured per periodic disk check, on average, while there is enough disk space. */
const queuesPerCheck = 200;
const callsInFlightMax = 32;
const warningIntervalMs = 60_000;

/**
 * Frees disk space by deleting records that queues have finished. It only watches until space is low. It
 * deletes nothing unless every group's position is known, since another group may still need the records.
 */
export class FinishedRecords {
  readonly #model: Model;
  readonly #signal: AbortSignal;
  readonly #warnings: ThrottledLogger;
  #lastFreeBytes = 0;
  /**
   * An estimate of the bytes in the queues' logs: their last measured size, plus all disk space that was used
   * up since.
   */
  #queueBytes = 0;
  #checksSinceMeasured = 0;

  constructor(model: Model) {
    const { ports, node } = model.context.gateway;
    this.#model = model;
    this.#signal = node.signal;
    this.#warnings = new ThrottledLogger(ports, { intervalMs: warningIntervalMs });
  }

  /** Checks the disk periodically, and deletes finished records while space is low. Resolves at shutdown. */
  async run(): Promise<void> {
    const { clock } = this.#model.context.gateway.ports;
    for (let waitMs = checkMs; !this.#signal.aborted;) {
      try {
        await sleep(clock, waitMs, this.#signal);
        const candidates = await this.#candidatesIfShort();
        const isIdle = candidates.length > 0 && !(await this.#delete(candidates));
        waitMs = isIdle ? Math.min(2 * waitMs, idleCheckMsMax) : checkMs;
      } catch (error) {
        if (this.#signal.aborted) return;
        this.#warnings.warn("cannot delete the finished messages of queues", { cause: failureOf(error).message });
      }
    }
  }

  async #candidatesIfShort(): Promise<Candidate[]> {
    const { gateway, config } = this.#model.context;
    const isDue = ++this.#checksSinceMeasured * queuesPerCheck >= this.#model.state.storedQueueCount;
    const measured = isDue ? this.#measure() : undefined;
    if (measured?.length === 0) return [];
    const freeBytes = await gateway.cluster.freeDiskBytes();
    const lostBytes = Math.max(0, this.#lastFreeBytes - freeBytes);
    this.#lastFreeBytes = freeBytes;
    if (!isDue) this.#queueBytes += lostBytes;
    // A node that has fallen below the limit accepts writes again at 1.5 times that.
    const isShort = freeBytes < 2 * config["disk.free.bytes"] + this.#queueBytes / 4 + checksAhead * lostBytes;
    return isShort ? (measured ?? this.#measure()) : [];
  }

  #measure(): Candidate[] {
    const candidates = [...this.#candidates()];
    this.#queueBytes = candidates.reduce((sum, { bytes }) => sum + bytes, 0);
    this.#checksSinceMeasured = 0;
    return candidates;
  }

  *#candidates(): Iterable<Candidate> {
    const { gateway } = this.#model.context;
    const replicasOf = (topic: string, topicId: string | undefined, groupId: string | undefined): Candidate[] => {
      const known = gateway.topicOf(topic);
      if (known === undefined || known.topicId !== topicId) return [];
      const replicas = gateway.cluster.localReplicas(topic).filter(({ bytes }) => bytes > 0);
      return replicas.map((replica) => ({ ...replica, topic, topicId: known.topicId, groupId }));
    };
    yield* replicasOf(sharedTopic, gateway.topicOf(sharedTopic)?.topicId, undefined);
    for (const topic of [stagingTopic, waitingTopic]) yield* replicasOf(topic, gateway.topicOf(topic)?.topicId, topic);
    for (const queue of this.#model.state.storedQueues)
      if (queue.storage.kind === "topic" && queue.storage.ownsTopic && queue.rules.stream === undefined)
        yield* replicasOf(queue.storage.topic, queue.topicId, placeOf(queue).groupId);
  }

  /**
   * Deletes the records of these partitions that no group needs.
   * @returns whether any deletion was attempted.
   * @throws {ClusterError} unless every group's position is known.
   */
  async #delete(candidates: readonly Candidate[]): Promise<boolean> {
    const { gateway } = this.#model.context;
    const varve = await gateway.node.client();
    const isDue = ({ before, logStart }: Deletion) => before > logStart;
    // One partition without a leader must not keep the records of the others.
    const plan = (candidate: Candidate) =>
      this.#plan(varve, candidate).catch((error) => this.#failed(candidate, error));
    const planned = (await mapInTurns(candidates, plan)).filter((each) => each !== undefined).filter(isDue);
    if (planned.length === 0) return false;
    await this.#applyGroups(
      varve,
      Map.groupBy(planned, ({ topic }) => topic),
    );
    const held = planned.find((deletion) => !isDue(deletion) && deletion.groupId !== undefined);
    if (held !== undefined) {
      const fields = { topic: held.topic, group: held.heldBy! };
      this.#warnings.warn("disk space is low, and another group still needs a queue's finished messages", fields);
    }
    const due = planned.filter(isDue);
    if (due.length === 0) return false;
    using lease = await gateway.acquire(gatewayNodePrincipal("amqp"), this.#signal);
    await mapInTurns(due, (deletion) =>
      lease.varve.raw.deleteRecords(deletion, this.#signal).catch((error) => this.#failed(deletion, error)),
    );
    return true;
  }

  /**
   * Plans to delete the records of a partition that the queue's own group has finished. Undefined if there are
   * none, if the topic's settings ask to keep history, or if another protocol uses the topic.
   */
  async #plan({ admin, raw }: Varve, candidate: Candidate): Promise<Deletion | undefined> {
    const { topic, partition, groupId, logStart } = candidate;
    const signal = this.#signal;
    const before =
      groupId === undefined
        ? (await admin.listOffsets(topic, "latest", { partitions: [partition], signal }))[0]?.offset
        : (await raw.jobs.describe(groupId, signal)).partitions.find(
            (each) => each.topicId === candidate.topicId && each.partition === partition,
          )?.status?.startOffset;
    if (before === undefined || before <= logStart) return undefined;
    const isCommon = [sharedTopic, stagingTopic, waitingTopic].includes(topic);
    const isHistoryWanted = (await admin.describeConfigs(topic, { signal })).some(({ key, value, isSet }) => {
      if (key === "retention.ms")
        return value === "-1" || (isSet && !(isCommon && Number(value) === transientTopicConfig[key]));
      return key === "retention.bytes" ? isSet : key === "remote.storage.enable" && value === "true";
    });
    if (isHistoryWanted) return undefined;
    // A Pub/Sub snapshot or seek needs records that no group holds.
    const { cluster } = this.#model.context.gateway;
    const others = await otherRegistriesOn(cluster, { topic, table: exchangesTable.name }, signal);
    return others.length > 0 ? undefined : { ...candidate, before };
  }

  /**
   * Lowers the end offset of each planned deletion to the first record that any share group or consumer group
   * still needs.
   */
  async #applyGroups(varve: Varve, byTopic: ReadonlyMap<string, readonly Deletion[]>): Promise<void> {
    const signal = this.#signal;
    const apply = async (groupId: string, positionsOf: typeof shareGroupPositions) => {
      const positions = await positionsOf(varve, groupId, signal).catch((error) => {
        if (!hasCode(error, "GROUP_ID_NOT_FOUND")) throw error;
      });
      for (const [topic, offsets] of positions ?? []) {
        for (const deletion of byTopic.get(topic) ?? []) {
          const offset = offsets.get(deletion.partition) ?? 0;
          if (offset >= deletion.before) continue;
          deletion.before = offset;
          deletion.heldBy = groupId;
        }
      }
    };
    await mapInTurns(await varve.admin.queues.list({ signal }), ({ groupId }) => apply(groupId, shareGroupPositions));
    await mapInTurns(await varve.admin.groups.list({ signal }), ({ groupId }) => apply(groupId, consumerPositions));
  }

  #failed({ topic }: Candidate, error: unknown): undefined {
    if (this.#signal.aborted) return;
    this.#warnings.warn("cannot delete the finished messages of a queue", { topic, cause: failureOf(error).message });
  }
}

async function shareGroupPositions({ raw }: Varve, groupId: string, signal: AbortSignal): Promise<Positions> {
  const positions: Positions = new Map();
  for (const { topic, partition, status } of (await raw.jobs.describe(groupId, signal)).partitions)
    positions.set(topic, (positions.get(topic) ?? new Map()).set(partition, status?.startOffset ?? 0));
  return positions;
}

async function consumerPositions({ admin }: Varve, groupId: string, signal: AbortSignal): Promise<Positions> {
  const positions: Positions = new Map();
  for (const { settings, assigned } of (await admin.groups.describe(groupId, { signal })).members)
    for (const topic of [...settings.topicNames, ...assigned.map(({ topicName }) => topicName)])
      positions.set(topic, new Map());
  for (const { topic, partition, offset } of await admin.groups.offsets(groupId, { signal }))
    positions.set(topic, (positions.get(topic) ?? new Map()).set(partition, offset));
  return positions;
}

async function mapInTurns<Item, Result>(
  items: readonly Item[],
  map: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += callsInFlightMax)
    results.push(...(await Promise.all(items.slice(at, at + callsInFlightMax).map(map))));
  return results;
}
