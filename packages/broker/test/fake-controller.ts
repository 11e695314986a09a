// A minimal local or remote controller that commits at once. Tests override its methods.

import type { BrokerHeartbeat, BrokerRegistration, ConnectPeer, ControllerApi } from "@varve/api";
import type { BrokerCluster, MetadataListener } from "@varve/broker";
import {
  type BrokerRecord,
  emptyImage,
  encodeRecords,
  type MetadataImage,
  type MetadataRecord,
  replayAll,
  snapshotRecords,
} from "@varve/metadata";
import { type NodeId, uuidToText } from "@varve/model";

const unplayed = (): never => {
  throw new Error("the test does not play this call");
};

export const clusterId: string = uuidToText(new Uint8Array(16).fill(1));

export class FakeController {
  readonly nodeId: NodeId;
  image: MetadataImage;
  index = 1;
  /** It knows of a leader, or is the only one. */
  hasQuorumLeader = true;
  readonly registrations: BrokerRegistration[] = [];
  readonly heartbeats: BrokerHeartbeat[] = [];
  readonly confirmed: string[] = [];
  readonly #listeners = new Set<MetadataListener>();

  constructor(records: readonly MetadataRecord[] = [], nodeId: NodeId = 1) {
    this.nodeId = nodeId;
    this.image = replayAll(emptyImage, [
      { kind: "cluster", clusterId },
      { kind: "feature-level", level: 8 },
      ...records,
    ]);
  }

  readonly api: ControllerApi = {
    registerBroker: async (registration) => {
      const epoch = this.image.lastBrokerEpoch + 1;
      this.registrations.push(registration);
      this.commit(brokerRecord(registration.brokerId, { ...registration, epoch }));
      return { epoch };
    },
    heartbeat: async (heartbeat) => {
      this.heartbeats.push(heartbeat);
      return { isFenced: false, leaderCount: 0 };
    },
    allocateProducerIds: async () => ({ first: 1000, count: 2 }),
    confirmRemoval: async (_brokerId, topicIds) => {
      this.confirmed.push(...topicIds);
    },
    committedIndex: async () => this.index,
    describeQuorum: unplayed,
    alterUsers: unplayed,
    createAcls: unplayed,
    deleteAcls: unplayed,
    alterQuotas: unplayed,
    balanceCluster: unplayed,
    describeBalance: unplayed,
    alterBalance: unplayed,
    removeBroker: unplayed,
    setDemoted: unplayed,
    describeVerdict: async () => ({ suspects: [], recovering: [] }),
    addController: unplayed,
    removeController: unplayed,
    createTopics: unplayed,
    deleteTopics: unplayed,
    createPartitions: unplayed,
    alterConfigs: async () => {},
    alterSettings: async () => {},
    publishSettings: async () => {},
    recordMemory: async () => {},
    alterInSync: unplayed,
    reportDamage: unplayed,
    electLeaders: unplayed,
    reassignPartitions: unplayed,
  };

  /** A cluster of which this is the only controller, in the broker's own process. */
  get cluster(): BrokerCluster {
    const metadata: BrokerCluster["metadata"] = (listener) => this.follow(listener);
    return {
      controllers: [this],
      metadata,
      hasQuorumLeader: () => this.hasQuorumLeader,
      connect: undefined,
      voters: [],
    };
  }

  /** The same as the only controller of a broker on another node; each commit is sent as a snapshot. */
  get remoteCluster(): BrokerCluster {
    const connect: ConnectPeer = (address) => ({
      address,
      controller: this.api,
      openMetadata: (events) => {
        const stop = this.follow((image, index) => {
          const records = encodeRecords(snapshotRecords(image));
          void Promise.resolve().then(() => events.message({ kind: "snapshot", index, records, isLast: true }));
        });
        const close = () => {
          stop();
          void Promise.resolve().then(() => events.closed(undefined));
        };
        return { send: unplayed, close };
      },
      openQuorum: unplayed,
      openSnapshot: unplayed,
      openReplication: unplayed,
      openPresence: unplayed,
      node: {
        // The broker watches its peers with these two.
        describeNode: async () => ({}) as never,
        probeLink: async (padding) => padding,
        logBounds: unplayed,
        committedBounds: unplayed,
        producerState: unplayed,
        readIntactBatches: unplayed,
        verifyLog: unplayed,
        locateNode: unplayed,
        exchangeMemory: unplayed,
        reportDuplicate: unplayed,
        logSizes: unplayed,
        logPositions: unplayed,
        healthFindings: unplayed,
        transactions: {} as never,
        queues: {} as never,
        catalog: {} as never,
        links: {} as never,
      },
      close: async () => {},
    });
    const voters = [{ nodeId: this.nodeId, address: "controller:7071" }];
    return { controllers: [this], metadata: undefined, hasQuorumLeader: () => true, connect, voters };
  }

  follow(listener: MetadataListener): () => void {
    this.#listeners.add(listener);
    listener(this.image, this.index);
    return () => this.#listeners.delete(listener);
  }

  commit(...records: MetadataRecord[]): void {
    this.image = replayAll(this.image, records);
    this.index += 1;
    for (const listener of this.#listeners) listener(this.image, this.index);
  }
}

export function brokerRecord(
  brokerId: NodeId,
  changes: Partial<BrokerRecord> & { readonly epoch: number },
): BrokerRecord {
  const { incarnation = incarnationOf(brokerId, changes.epoch), epoch, isFenced = false, isDraining = false } = changes;
  const {
    addresses = [`broker-${brokerId}:7070`],
    clusterAddress = `broker-${brokerId}:7071`,
    rack = "",
    host = "",
    directoryId = "",
  } = changes;
  return {
    kind: "broker",
    brokerId,
    incarnation,
    epoch,
    addresses,
    clusterAddress,
    rack,
    host,
    directoryId,
    isFenced,
    isDraining,
  };
}

export function incarnationOf(brokerId: NodeId, startCount: number): string {
  return uuidToText(Uint8Array.of(...new Array(14).fill(0), brokerId, startCount));
}
