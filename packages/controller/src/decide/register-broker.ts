// Registers a broker. A new incarnation may have lost unsynced records, so every partition it leads
// gets a new leader epoch. Otherwise two batches could share an offset and epoch.

import type { BrokerRegistration } from "@varve/api";
import {
  addressLengthMax,
  type BrokerImage,
  brokerAddressesMax,
  failureDomainLengthMax,
  listenersProblem,
  type MetadataImage,
  type MetadataRecord,
  type PartitionState,
  replay,
  type TopicImage,
} from "@varve/metadata";
import {
  baseFeatureLevels,
  ClusterError,
  hostOf,
  type NodeId,
  partitionKey,
  requireFeatureLevel,
  type Steps,
  uuidFromText,
} from "@varve/model";
import { brokersMax, lostPartitionsMax } from "../limits.ts";
import { changesOfBroker } from "./broker-partitions.ts";
import type { Decision } from "./decision.ts";
import { keepOut } from "./retired-brokers.ts";
import { isStaleDirectory } from "./stale-directory.ts";
import { wasRelaxed } from "./unclean-recovery.ts";

const brokerIdMax = 2 ** 31 - 1;

/**
 * Registers a broker. Idempotent: an identical registration gets its existing epoch, and a different one replaces
 * it. A decommissioned broker stays unregistered, and gets epoch 0.
 * @param isAlive whether a broker is known to be running. For other brokers, false is always safe.
 * @param successors by partition key, replicas whose logs extend this broker's and lead instead.
 * @throws {ClusterError} INVALID_REQUEST, INCONSISTENT_CLUSTER_ID, DUPLICATE_BROKER_REGISTRATION,
 * POLICY_VIOLATION, STALE_BROKER_EPOCH, UNSUPPORTED_VERSION.
 */
export function* registerBroker(
  image: MetadataImage,
  registration: BrokerRegistration,
  isAlive: (broker: BrokerImage) => boolean,
  successors: ReadonlyMap<string, NodeId> = new Map(),
): Steps<Decision<{ readonly epoch: number }>> {
  check(registration);
  const {
    clusterId,
    startedClean,
    lostPartitions,
    listeners = [],
    generations,
    featureLevels = baseFeatureLevels,
  } = registration;
  const { brokerId, incarnation, directoryId, addresses, clusterAddress, rack, host } = registration;
  const broker = { brokerId, incarnation, directoryId, addresses, clusterAddress, rack, host };
  if (clusterId !== image.clusterId) {
    throw new ClusterError(
      "INCONSISTENT_CLUSTER_ID",
      `broker ${brokerId} belongs to cluster ${clusterId}, this is ${image.clusterId}`,
    );
  }
  requireFeatureLevel(`broker ${brokerId}`, featureLevels, image.featureLevel);
  const keptOut = keepOut(image, registration);
  if (keptOut !== undefined) return { records: keptOut, response: { epoch: 0 } };
  const before = image.brokers.get(brokerId);
  if (before !== undefined && isSame(before, registration)) return { records: [], response: { epoch: before.epoch } };
  if (before !== undefined && before.incarnation !== incarnation && isAlive(before)) {
    const where = `${before.addresses[0]}, incarnation ${before.incarnation}`;
    throw new ClusterError(
      "DUPLICATE_BROKER_REGISTRATION",
      `broker ${brokerId} is already running at ${where}; is a second process using node.id=${brokerId}?`,
    );
  }
  if (before === undefined && image.brokers.size >= brokersMax) {
    throw new ClusterError(
      "POLICY_VIOLATION",
      `broker ${brokerId}: the cluster has ${brokersMax} brokers, which is the limit`,
    );
  }

  const isStale = isStaleDirectory(before, registration);
  const generation = generations?.at(-1);
  const epoch = image.lastBrokerEpoch + 1;
  const record: MetadataRecord = {
    kind: "broker",
    ...broker,
    ...(listeners.length > 0 && { listeners }),
    ...(generation !== undefined && { generation }),
    epoch,
    isFenced: false,
    isDraining: false,
    // A restart may have fixed the fault behind an automatic demotion, so the broker is judged again.
    ...(before?.demotion?.cause === "operator" && { demotion: before.demotion }),
  };
  const hasLogs = before?.directoryId === directoryId;
  const lost = new Set(lostPartitions.map(partitionKey));
  const isLost = ({ topicId, partitions }: TopicImage, partition: number): boolean => {
    if (!hasLogs || lost.has(partitionKey({ topicId, partition }))) return true;
    // An outdated log counts as lost, unless no other replica could hold more.
    return isStale && partitions.get(partition)!.replicas.length > 1;
  };
  const isLossy = (
    { inSyncReplicas, eligibleReplicas }: PartitionState,
    topic: TopicImage,
    partition: number,
  ): boolean => {
    if (before === undefined || isLost(topic, partition)) return true;
    if (startedClean || !wasRelaxed(topic, before)) return false;
    // The broker may have lost its tail. As the last ISR or ELR member it still leads, unless there
    // is a successor.
    return [...inSyncReplicas, ...eligibleReplicas].some((node) => node !== brokerId);
  };
  const others = new Set(
    [...image.brokers.values()].filter((other) => other.id !== brokerId && isAlive(other)).map(({ id }) => id),
  );
  const handover = ({ topicId }: TopicImage, partition: number) => {
    const successor = successors.get(partitionKey({ topicId, partition }));
    return successor === undefined ? {} : { inSyncReplicas: [successor], lossy: brokerId };
  };
  const changes = yield* changesOfBroker(replay(image, record), brokerId, (state, topic, partition) => ({
    restarted: brokerId,
    staysInSync: !state.inSyncReplicas.some((node) => others.has(node)),
    ...(isLossy(state, topic, partition)
      ? { lossy: brokerId, isLogLost: isLost(topic, partition) }
      : handover(topic, partition)),
  }));
  return { records: [record, ...changes], response: { epoch } };
}

function isSame(broker: BrokerImage, registration: BrokerRegistration): boolean {
  const { incarnation, directoryId, addresses, clusterAddress, rack, host } = registration;
  return (
    broker.incarnation === incarnation &&
    broker.directoryId === directoryId &&
    broker.addresses.length === addresses.length &&
    broker.addresses.every((address, at) => address === addresses[at]) &&
    broker.clusterAddress === clusterAddress &&
    broker.rack === rack &&
    broker.host === host
  );
}

function check(registration: BrokerRegistration): void {
  const { brokerId, incarnation, directoryId, addresses, clusterAddress, rack, host, lostPartitions } = registration;
  const reject = (what: string): never => {
    throw new ClusterError("INVALID_REQUEST", `registration of broker ${brokerId}: ${what}`);
  };
  const checkUuid = (name: string, text: string): void => {
    try {
      uuidFromText(text);
    } catch (error) {
      reject(`its ${name}: ${error instanceof Error ? error.message : String(error)}`);
    }
  };
  const checkLength = (name: string, text: string, min: number, max: number): void => {
    if (text.length < min || text.length > max)
      reject(`its ${name} has ${text.length} characters, not ${min} to ${max}`);
  };
  if (!Number.isInteger(brokerId) || brokerId < 0 || brokerId > brokerIdMax)
    reject(`its id is not between 0 and ${brokerIdMax}`);
  if (addresses.length < 1 || addresses.length > brokerAddressesMax)
    reject(`it has ${addresses.length} addresses, not 1 to ${brokerAddressesMax}`);
  // Other nodes and clients will dial these addresses.
  const checkAddress = (name: string, text: string): void => {
    checkLength(name, text, 1, addressLengthMax);
    if (hostOf(text) === undefined) reject(`its ${name} must be host:port, not ${JSON.stringify(text)}`);
  };
  for (const address of addresses) checkAddress("address", address);
  if (clusterAddress !== "") checkAddress("cluster address", clusterAddress);
  checkLength("rack", rack, 0, failureDomainLengthMax);
  checkLength("host", host, 0, failureDomainLengthMax);
  if (lostPartitions.length > lostPartitionsMax)
    reject(`it has lost ${lostPartitions.length} partitions, the limit is ${lostPartitionsMax}`);
  const problem = listenersProblem(registration.listeners ?? []);
  if (problem !== undefined) reject(problem);
  checkUuid("incarnation", incarnation);
  checkUuid("directory", directoryId);
}
