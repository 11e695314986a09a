// Random broker and partition histories, with every record passed through the codec. The metadata
// must stay valid, and every electable replica must hold all acknowledged records.

import { isDeepStrictEqual } from "node:util";
import {
  type BrokerImage,
  decodeRecord,
  effectiveMinInSync,
  encodeRecord,
  type MetadataImage,
  type MetadataRecord,
  type PartitionState,
  replay,
  type TopicImage,
} from "@varve/metadata";
import { ClusterError } from "@varve/model";
import { Random } from "@varve/sim";
import { expect, test } from "vitest";
import { alterConfigs } from "../src/decide/alter-configs.ts";
import { alterInSync } from "../src/decide/alter-in-sync.ts";
import { createPartitions } from "../src/decide/create-partitions.ts";
import type { Decision } from "../src/decide/decision.ts";
import { electLeaders } from "../src/decide/elect-leaders.ts";
import { brokerStateIn, changedPartition, rulesFor } from "../src/decide/partition-change.ts";
import { reassignPartitions } from "../src/decide/reassign-partitions.ts";
import { reportDamage } from "../src/decide/report-damage.ts";
import { fenceBroker, heartbeat, registerBroker } from "./broker-decisions.ts";
import { ModelBroker, ModelPartition } from "./broker-model.ts";
import { clusterOf, configChange, line, newTopic, registration, withTopics } from "./images.ts";

const brokerCount = 5;
/** Of each topic. */
const partitionCountMax = 8;

class History {
  readonly random: Random;
  readonly brokers = Array.from({ length: brokerCount }, (_, id) => new ModelBroker(id));
  readonly partitions: ModelPartition[] = [];
  readonly counts = {
    eligibleLed: 0,
    lossy: 0,
    uncleanLast: 0,
    ineligible: 0,
    moved: 0,
    acked: 0,
    waited: 0,
    recreated: 0,
    bornWithoutLeader: 0,
    keptPlace: 0,
  };
  image: MetadataImage = clusterOf();
  /** Of each partition and leader epoch, whose it is. */
  private readonly owners = new Map<string, string>();
  private written = 0;

  constructor(seed: number) {
    this.random = new Random(seed);
    for (const broker of this.brokers) this.register(broker);
    const replicated = newTopic("replicated", { partitionCount: 2, config: new Map([["durability", "replicated"]]) });
    this.image = withTopics(this.image, 1, newTopic("synced", { partitionCount: 2 }), replicated);
    for (const [topicId, { partitions }] of this.image.topics) {
      for (const partition of partitions.keys()) this.partitions.push(new ModelPartition({ topicId, partition }));
    }
  }

  step(): void {
    const { random } = this;
    const partition = random.pick(this.partitions);
    const broker = random.pick(this.brokers);
    const kind = random.below(23);
    if (kind < 9) this.replicate(partition);
    else if (kind < 12) this.alterInSync(partition);
    else if (kind < 14) this.beat(broker);
    else if (kind === 14) this.fence(broker);
    else if (kind < 17) this.liveOrDie(broker);
    else if (kind === 17) this.reassign(partition);
    else if (kind === 18) this.configure();
    else if (kind === 20) this.reportDamage(partition, broker);
    else if (kind === 21) this.addPartition(partition);
    else if (kind === 22) this.cutPower();
    else this.elect(partition);
  }

  private stateOf({ id }: ModelPartition): { readonly topic: TopicImage; readonly state: PartitionState } {
    const topic = this.image.topics.get(id.topicId)!;
    return { topic, state: topic.partitions.get(id.partition)! };
  }

  /** The leader of a partition, when its process runs and knows that it leads. */
  private leaderOf(partition: ModelPartition): ModelBroker | undefined {
    const { leader } = this.stateOf(partition).state;
    const broker = leader === undefined ? undefined : this.brokers[leader];
    return broker !== undefined && this.isKnown(broker) ? broker : undefined;
  }

  private isKnown({ id, incarnation, isRunning }: ModelBroker): boolean {
    return isRunning && this.image.brokers.get(id)!.incarnation === incarnation;
  }

  private replicate(partition: ModelPartition): void {
    const leader = this.leaderOf(partition);
    if (leader === undefined) return;
    const { random } = this;
    const { topic, state } = this.stateOf(partition);
    partition.lead(state);
    const own = partition.log(leader.id);
    for (let count = random.below(4); count > 0; count -= 1) {
      this.written += 1;
      own.records.push(this.written);
    }
    if (random.chance(0.8)) own.durable = own.records.length;
    for (const node of state.replicas) {
      const follower = this.brokers[node]!;
      if (node === leader.id || !this.isKnown(follower) || random.chance(0.3)) continue;
      partition.copy(leader.id, follower, random);
      partition.report(follower, topic);
    }
    const before = partition.acked.length;
    partition.commit(state, topic);
    this.counts.acked += partition.acked.length - before;
  }

  private alterInSync(partition: ModelPartition): void {
    const leader = this.leaderOf(partition);
    if (leader === undefined) return;
    const { state } = this.stateOf(partition);
    partition.lead(state);
    const change = partition.wish(state, leader, this.image, this.random);
    const [outcome] = this.decide((image) =>
      alterInSync(image, leader.id, image.brokers.get(leader.id)!.epoch, [change]),
    )!;
    if (outcome?.kind === "failed") {
      expect(outcome.failure.code).toBe("INELIGIBLE_REPLICA");
      this.counts.ineligible += 1;
    }
  }

  private beat(broker: ModelBroker): void {
    if (!this.isKnown(broker)) return;
    const request = { brokerId: broker.id, brokerEpoch: this.image.brokers.get(broker.id)!.epoch, problem: undefined };
    this.decide((image) => heartbeat(image, { ...request, isDraining: this.random.chance(0.2) }, true));
  }

  private fence({ id }: ModelBroker): void {
    this.decide((image) => fenceBroker(image, id, image.brokers.get(id)!.epoch));
  }

  private liveOrDie(broker: ModelBroker): void {
    if (!broker.isRunning) return this.register(broker);
    broker.stop(this.random.pick(["clean", "unclean", "unclean", "lost"] as const), this.partitions);
    if (this.random.chance(0.5)) this.fence(broker);
  }

  /** Of all machines at once; the controller misses some of the brokers before they are back. */
  private cutPower(): void {
    if (this.random.chance(0.8)) return;
    for (const broker of this.brokers) if (broker.isRunning) broker.stop("unclean", this.partitions);
    for (const broker of this.brokers) if (this.random.chance(0.5)) this.fence(broker);
  }

  private register(broker: ModelBroker): void {
    broker.start();
    const { id, incarnation, directoryId, isClean } = broker;
    const held = this.partitions.map((partition) => {
      const { inSyncReplicas, eligibleReplicas } = this.stateOf(partition).state;
      return [...inSyncReplicas, ...eligibleReplicas];
    });
    const hasLogs = this.image.brokers.get(id)?.directoryId === directoryId;
    // The controller may be wrong about it, and in both ways.
    const isAlive = (other: BrokerImage) =>
      other.id !== id && this.random.chance(this.isKnown(this.brokers[other.id]!) ? 0.8 : 0.2);
    this.decide(
      (image) => registerBroker(image, registration(id, incarnation, { directoryId, startedClean: isClean }), isAlive),
      () => {
        // The only permitted loss without an operator: with durability=replicated, the last copy was in memory.
        for (const [at, partition] of this.partitions.entries()) {
          const isLast = held[at]!.length === 1 && held[at]![0] === id;
          const { topic, state } = this.stateOf(partition);
          if (!isLast || isClean || !hasLogs || topic.config.durability !== "replicated" || state.leader !== id)
            continue;
          this.counts.uncleanLast += 1;
          partition.giveUpBehind(id);
        }
      },
    );
    if (!isClean) this.counts.lossy += 1;
    broker.isClean = true;
    for (const partition of this.partitions) {
      const { inSyncReplicas } = this.stateOf(partition).state;
      if (inSyncReplicas.includes(id) && inSyncReplicas.length > 1) this.counts.keptPlace += 1;
    }
  }

  /** The log is corrupt, and is recreated once the controller approves. */
  private reportDamage(partition: ModelPartition, broker: ModelBroker): void {
    if (!this.isKnown(broker)) return;
    const { id } = partition;
    const { leaderEpoch } = this.stateOf(partition).state;
    this.decide((image) => {
      const decision = reportDamage(image, broker.id, image.brokers.get(broker.id)!.epoch, [{ id, leaderEpoch }]);
      if (decision.response[0]?.kind === "ok") {
        this.counts.recreated += 1;
        partition.logs.delete(broker.id);
      }
      return decision;
    });
  }

  private reassign(partition: ModelPartition): void {
    const ableCount = () => {
      const { inSyncReplicas, eligibleReplicas } = this.stateOf(partition).state;
      return inSyncReplicas.length + eligibleReplicas.length;
    };
    const before = ableCount();
    const wanted = this.random.shuffle([...this.brokers.keys()]).slice(0, this.random.below(4));
    const [outcome] = this.decide((image) => reassignPartitions(image, [{ id: partition.id, replicas: wanted }]))!;
    if (outcome?.kind === "ok") this.counts.moved += 1;
    if (before > 0 && ableCount() === 0) throw new Error(`moved to ${wanted}: no complete replica is left`);
  }

  private configure(): void {
    const set = new Map([["min.insync.replicas", String(this.random.integer(1, 3))]]);
    this.decide((image) => alterConfigs(image, configChange(this.random.pick(["synced", "replicated"]), { set })));
  }

  private addPartition({ id: { topicId } }: ModelPartition): void {
    const { name: topicName, partitions } = this.image.topics.get(topicId)!;
    const partition = partitions.size;
    if (partition === partitionCountMax) return;
    this.decide((image) => createPartitions(image, { topicName, partitionCount: partition + 1, validateOnly: false }));
    const state = this.image.topics.get(topicId)!.partitions.get(partition);
    if (state === undefined) return;
    if (state.leader === undefined) this.counts.bornWithoutLeader += 1;
    this.partitions.push(new ModelPartition({ topicId, partition }));
  }

  private elect(partition: ModelPartition): void {
    const isUnclean = this.random.chance(0.2);
    const wasLed = this.stateOf(partition).state.leader !== undefined;
    this.decide(
      (image) => electLeaders(image, [partition.id], isUnclean ? "unclean" : "preferred"),
      () => {
        const { leader } = this.stateOf(partition).state;
        if (!wasLed && leader !== undefined) partition.giveUpBehind(leader);
      },
    );
  }

  /** @param settle what is known to be lost by it. */
  private decide<Response>(
    operation: (image: MetadataImage) => Decision<Response>,
    settle: () => void = () => {},
  ): Response | undefined {
    let decision: Decision<Response>;
    try {
      decision = operation(this.image);
    } catch (error) {
      if (error instanceof ClusterError) return undefined;
      throw error;
    }
    for (const record of decision.records) {
      this.checkRecord(record);
      const read = decodeRecord(encodeRecord(record));
      if (!isDeepStrictEqual(read, record))
        throw new Error(`${JSON.stringify(record)} is read as ${JSON.stringify(read)}`);
      this.image = replay(this.image, read);
      this.checkSets();
    }
    settle();
    this.check();
    return decision.response;
  }

  private checkRecord(record: MetadataRecord): void {
    if (record.kind !== "partition-change") return;
    const before = this.image.topics.get(record.topicId)!.partitions.get(record.partition)!;
    if (before.leader === undefined && before.eligibleReplicas.includes(record.leader ?? -1))
      this.counts.eligibleLed += 1;
  }

  /** P1 and P10, which hold after each record. */
  private checkSets(): void {
    for (const partition of this.partitions) {
      const { state } = this.stateOf(partition);
      const { inSyncReplicas, eligibleReplicas, replicas, leader } = state;
      const isLegal =
        (leader === undefined ? inSyncReplicas.length === 0 : inSyncReplicas.includes(leader)) &&
        inSyncReplicas.every((node) => replicas.includes(node) && !this.image.brokers.get(node)!.isFenced) &&
        eligibleReplicas.every((node) => replicas.includes(node) && !inSyncReplicas.includes(node));
      if (!isLegal) throw new Error(`illegal: ${line(state)}`);
    }
  }

  /** Invariants that hold after each decision. */
  private check(): void {
    for (const partition of this.partitions) {
      const { topic, state } = this.stateOf(partition);
      const { inSyncReplicas, eligibleReplicas, leader, leaderEpoch } = state;
      const where = `${topic.name}-${partition.id.partition}: ${line(state)}`;
      const isEnough = inSyncReplicas.length >= effectiveMinInSync(topic.config["min.insync.replicas"], state);
      if (isEnough && eligibleReplicas.length > 0) throw new Error(`${where}: enough are in sync, and others eligible`);
      const isWaiting =
        leader === undefined && eligibleReplicas.some((node) => brokerStateIn(this.image)(node) !== "down");
      if (isWaiting) throw new Error(`${where}: an electable replica exists`);
      if (leader === undefined) this.counts.waited += 1;
      if (changedPartition(state, {}, rulesFor(this.image, topic)) !== undefined)
        throw new Error(`${where}: the rules are not through`);

      // P2: one incarnation of one broker in each leader epoch.
      const key = `${where.slice(0, where.indexOf(":"))}@${leaderEpoch}`;
      const owner = leader === undefined ? "nobody" : `${leader}/${this.image.brokers.get(leader)!.incarnation}`;
      if ((this.owners.get(key) ?? owner) !== owner)
        throw new Error(`${where}: led by ${owner}, and by ${this.owners.get(key)} before`);
      this.owners.set(key, owner);

      // P6 and P9, LeaderCandidateCompleteness: every electable replica holds all acknowledged records.
      for (const node of [...inSyncReplicas, ...eligibleReplicas]) {
        if (!this.isKnown(this.brokers[node]!)) continue;
        const held = partition.ackedBy(node);
        if (held < partition.acked.length)
          throw new Error(`${where}: ${node} holds ${held} of ${partition.acked.length} acknowledged records`);
      }
    }
  }
}

test("metadata stays valid, and no electable replica lacks acknowledged records", () => {
  const total: Record<string, number> = {};
  for (let seed = 1; seed <= 150; seed += 1) {
    const history = new History(seed);
    try {
      for (let step = 0; step < 250; step += 1) history.step();
    } catch (error) {
      throw new Error(`seed ${seed}: ${error instanceof Error ? error.message : error}`, { cause: error });
    }
    for (const [name, count] of Object.entries(history.counts)) total[name] = (total[name] ?? 0) + count;
  }
  // A history in which nothing went wrong shows nothing.
  for (const [name, count] of Object.entries(total)) expect([name, count > 50]).toEqual([name, true]);
});
