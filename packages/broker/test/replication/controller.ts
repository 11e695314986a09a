// A test controller that registers and fences brokers, elects leaders and changes ISRs.
// Its decisions commit at once.

import type { InSyncChange, Outcome } from "@varve/api";
import { emptyImage, type MetadataImage, type MetadataRecord, type PartitionImage, replayAll } from "@varve/metadata";
import type { Failure, NodeId, PartitionId, TopicConfig, TopicId } from "@varve/model";

export interface Registration {
  readonly brokerId: NodeId;
  readonly incarnation: string;
  readonly startedClean: boolean;
}

export class ScriptedController {
  image: MetadataImage = emptyImage;
  readonly #topicId: TopicId;
  readonly #config: TopicConfig;
  #inSyncMin: number;
  /** Of all that were asked for. */
  leastInSyncMin: number;
  readonly #publish: (image: MetadataImage) => void;

  /** @param publish told of each image after the first. */
  constructor(topicId: TopicId, config: TopicConfig, publish: (image: MetadataImage) => void) {
    this.#topicId = topicId;
    this.#config = config;
    this.#inSyncMin = config["min.insync.replicas"];
    this.leastInSyncMin = this.#inSyncMin;
    this.#publish = publish;
  }

  /** The initial image: no broker is registered, and all replicas are empty and in the ISR. */
  begin(brokers: readonly NodeId[], partitions: number): void {
    const records: MetadataRecord[] = [{ kind: "topic", topicId: this.#topicId, name: "orders" }];
    for (const key of ["durability", "segment.bytes", "min.insync.replicas"] as const)
      records.push(this.#setting(key, this.#config[key]));
    for (const id of brokers)
      records.push(brokerRecord({ brokerId: id, incarnation: "", startedClean: true }, id, true));
    for (let partition = 0; partition < partitions; partition += 1) {
      const replicas = brokers.map((_, at) => brokers[(at + partition) % brokers.length]!);
      const sets = { replicas, inSyncReplicas: [], eligibleReplicas: replicas, targetReplicas: [] };
      records.push({
        kind: "partition",
        topicId: this.#topicId,
        partition,
        ...sets,
        leader: undefined,
        leaderEpoch: 0,
        partitionEpoch: 0,
      });
    }
    this.image = replayAll(emptyImage, records);
  }

  state(partition: number): PartitionImage {
    return this.image.topics.get(this.#topicId)!.partitions.get(partition)!;
  }

  isFenced(broker: NodeId): boolean {
    return this.image.brokers.get(broker)!.isFenced;
  }

  register(registration: Registration): void {
    const { brokerId, startedClean } = registration;
    const isLossy = !startedClean && this.#config.durability === "replicated";
    this.#replay([brokerRecord(registration, this.image.lastBrokerEpoch + 1, false)]);
    this.#changeAll((state) => {
      const eligibleReplicas = isLossy
        ? state.eligibleReplicas.filter((node) => node !== brokerId)
        : state.eligibleReplicas;
      const others = state.inSyncReplicas.filter((node) => node !== brokerId);
      // A replica that may have lost data yields to one that has not.
      const isLast =
        others.length === 0 && state.inSyncReplicas.length > 0 && !(isLossy && eligibleReplicas.length > 0);
      const left = isLast ? state : this.#withInSync({ ...state, eligibleReplicas }, others, isLossy ? [brokerId] : []);
      // A former leader can lead again only in a new epoch.
      return this.#elect({ ...left, leader: left.leader === brokerId ? undefined : left.leader });
    });
  }

  /** The broker's session expired or its process ended. */
  fence(broker: NodeId): void {
    if (this.isFenced(broker)) return;
    this.#setFenced(broker, true);
    this.#changeAll((state) => {
      const others = state.inSyncReplicas.filter((node) => node !== broker);
      if (others.length === state.inSyncReplicas.length) return state;
      return this.#elect(this.#withInSync(state, others));
    });
  }

  /** The same incarnation resumes its heartbeats. */
  unfence(broker: NodeId): void {
    if (!this.isFenced(broker)) return;
    this.#setFenced(broker, false);
    this.#changeAll((state) => (state.leader === undefined ? this.#elect(state) : state));
  }

  /** So many replicas are asked for from now on. */
  require(inSyncMin: number): void {
    this.#inSyncMin = inSyncMin;
    this.leastInSyncMin = Math.min(this.leastInSyncMin, inSyncMin);
    this.#replay([this.#setting("min.insync.replicas", inSyncMin)]);
    this.#changeAll((state) => {
      const after = this.#withInSync(state, state.inSyncReplicas);
      return after.eligibleReplicas.length === state.eligibleReplicas.length ? state : after;
    });
  }

  /** Another member of the in-sync set leads from now on. */
  move(partition: number, leader: NodeId): void {
    this.#changeAll((state, number) => {
      if (number !== partition || !state.inSyncReplicas.includes(leader) || this.isFenced(leader)) return state;
      return { ...state, leader, leaderEpoch: state.leaderEpoch + 1 };
    });
  }

  alterInSync(
    broker: NodeId,
    changes: readonly InSyncChange[],
  ): readonly Outcome<{ readonly partitionEpoch: number }>[] {
    const outcomes = changes.map((change): Outcome<{ readonly partitionEpoch: number }> => {
      const failure = this.#rejectionOf(broker, change);
      if (failure !== undefined) return { kind: "failed", failure };
      const { id, inSyncReplicas } = change;
      const members = inSyncReplicas.map(({ nodeId }) => nodeId);
      // Even for an unchanged ISR, so that a delayed earlier request cannot apply afterwards.
      this.#change(id.partition, this.#withInSync(this.state(id.partition), members));
      return { kind: "ok", value: { partitionEpoch: this.state(id.partition).partitionEpoch } };
    });
    this.#publish(this.image);
    return outcomes;
  }

  #rejectionOf(broker: NodeId, { id, leaderEpoch, partitionEpoch, inSyncReplicas }: InSyncChange): Failure | undefined {
    const state = this.state(id.partition);
    const rejection = (code: Failure["code"]): Failure => ({ code, message: `${id.partition}: asked by ${broker}` });
    if (leaderEpoch !== state.leaderEpoch || state.leader !== broker) return rejection("FENCED_LEADER_EPOCH");
    if (partitionEpoch !== state.partitionEpoch) return rejection("INVALID_UPDATE_VERSION");
    const isThere = ({ nodeId, incarnation }: InSyncChange["inSyncReplicas"][number]) =>
      !this.isFenced(nodeId) && this.image.brokers.get(nodeId)!.incarnation === incarnation;
    return inSyncReplicas.every(isThere) ? undefined : rejection("INELIGIBLE_REPLICA");
  }

  /** @param lossy members that may have lost what they had. */
  #withInSync(state: PartitionImage, inSyncReplicas: readonly NodeId[], lossy: readonly NodeId[] = []): PartitionImage {
    const needed = Math.min(this.#inSyncMin, state.replicas.length);
    const holders = [...new Set([...state.eligibleReplicas, ...state.inSyncReplicas])];
    const eligibleReplicas =
      inSyncReplicas.length >= needed
        ? []
        : holders.filter((node) => !inSyncReplicas.includes(node) && !lossy.includes(node));
    return { ...state, inSyncReplicas, eligibleReplicas };
  }

  #elect(state: PartitionImage): PartitionImage {
    const { replicas, leader, inSyncReplicas, eligibleReplicas, leaderEpoch } = state;
    if (leader !== undefined && inSyncReplicas.includes(leader) && !this.isFenced(leader)) return state;
    const inSync = replicas.find((node) => inSyncReplicas.includes(node) && !this.isFenced(node));
    if (inSync !== undefined) return { ...state, leader: inSync, leaderEpoch: leaderEpoch + 1 };
    const eligible =
      inSyncReplicas.length > 0
        ? undefined
        : replicas.find((node) => eligibleReplicas.includes(node) && !this.isFenced(node));
    if (eligible === undefined)
      return leader === undefined ? state : { ...state, leader: undefined, leaderEpoch: leaderEpoch + 1 };
    return { ...this.#withInSync(state, [eligible]), leader: eligible, leaderEpoch: leaderEpoch + 1 };
  }

  #setting(key: keyof TopicConfig, value: string | number | boolean): MetadataRecord {
    return { kind: "topic-config", topicId: this.#topicId, key, value: String(value) };
  }

  #setFenced(broker: NodeId, isFenced: boolean): void {
    const { id, ...before } = this.image.brokers.get(broker)!;
    this.#replay([{ kind: "broker", brokerId: id, ...before, isFenced }]);
  }

  #changeAll(change: (state: PartitionImage, partition: number) => PartitionImage): void {
    for (const [partition, before] of [...this.image.topics.get(this.#topicId)!.partitions]) {
      const after = change(before, partition);
      if (after !== before) this.#change(partition, after);
    }
    this.#publish(this.image);
  }

  #change(partition: number, after: PartitionImage): void {
    const partitionEpoch = this.state(partition).partitionEpoch + 1;
    this.#replay([{ kind: "partition-change", topicId: this.#topicId, partition, ...after, partitionEpoch }]);
  }

  /** Each request yields one atomic log entry. */
  #replay(records: readonly MetadataRecord[]): void {
    this.image = replayAll(this.image, records);
  }
}

function brokerRecord({ brokerId, incarnation }: Registration, epoch: number, isFenced: boolean): MetadataRecord {
  const place = {
    addresses: [`broker-${brokerId}:7070`],
    clusterAddress: `broker-${brokerId}:7071`,
    rack: "",
    host: "",
  };
  return {
    kind: "broker",
    brokerId,
    incarnation,
    epoch,
    ...place,
    directoryId: `directory-${brokerId}`,
    isFenced,
    isDraining: false,
  };
}

export function partitionId(topicId: TopicId, partition: number): PartitionId {
  return { topicId, partition };
}
