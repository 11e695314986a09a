// Stateless validation of metadata records: number ranges, string lengths and consistent replica
// sets.

import {
  accessKeyProblem,
  aclProblem,
  configValueLengthMax,
  demotionCauses,
  evidenceLengthMax,
  growthPointsMax,
  hostOf,
  mirrorValueLengthMax,
  type NamedListener,
  type NodeId,
  namedListenersMax,
  quotaProblem,
  type User,
  userNameProblem,
  uuidFromText,
  validateTopicName,
  valueLengthMaxOf,
} from "@varve/model";
import { balanceRecordProblem } from "./balance-records.ts";
import type {
  BrokerRecord,
  ControllersRecord,
  GrowthRecord,
  MetadataRecord,
  PartitionChangeRecord,
  PartitionRecord,
  PartitionState,
  SettingRecord,
} from "./record.ts";
import { credentialsProblem } from "./security-rules.ts";

/** The longest address of a listener, which fits the longest DNS name, a colon and a port. */
export const addressLengthMax = 261;
/** The most gRPC listeners per broker. */
export const brokerAddressesMax = 8;
/** The most characters in a rack or host name. */
export const failureDomainLengthMax = 255;

const listenerWord = /^[a-z][a-z0-9_-]{0,63}$/;
const int32Max = 2 ** 31 - 1;
const noNodes: readonly NodeId[] = [];

/** Why `record` is invalid, using protobuf field names; undefined if it is valid. */
export function recordProblem(record: MetadataRecord): string | undefined {
  switch (record.kind) {
    case "cluster":
      return thrownBy("cluster_id", () => uuidFromText(record.clusterId));
    case "feature-level":
      return positive("level", record.level);
    case "broker":
      return brokerProblem(record);
    case "remove-broker":
      return int32("broker_id", record.brokerId);
    case "broker-epochs":
      return positive("last_broker_epoch", record.lastBrokerEpoch);
    case "controllers":
      return (
        nodeListProblem(
          "controllers",
          record.controllers.map(({ nodeId }) => nodeId),
        ) ?? addressProblem(record)
      );
    case "topic":
      return (
        thrownBy("name", () => validateTopicName(record.name)) ??
        (record.relaxedUntilEpoch === undefined ? undefined : positive("relaxed_until_epoch", record.relaxedUntilEpoch))
      );
    case "growth":
      return growthProblem(record);
    case "partition":
    case "partition-change":
      return partitionProblem(record);
    case "remove-topic":
      return undefined;
    case "removed-topic":
      return nodeListProblem("holders", record.holders);
    case "topic-config":
      return (
        text("key", record.key, configValueLengthMax) ?? text("value", record.value ?? "", valueLengthMaxOf(record.key))
      );
    case "producer-ids":
      return positive("next_producer_id", record.nextProducerId);
    case "setting":
      return (
        settingResourceProblem(record) ??
        text("key", record.key, configValueLengthMax) ??
        text(
          "value",
          record.value ?? "",
          record.resourceType === "mirror" ? mirrorValueLengthMax : configValueLengthMax,
        )
      );
    case "balance-plan":
    case "retired-broker":
      return balanceRecordProblem(record);
    case "user":
      return userProblem(record.user);
    case "remove-user":
      return userNameProblem(record.name);
    case "acl":
    case "remove-acl":
      return aclProblem(record.acl);
    case "quota":
      return quotaProblem(record, record.values);
  }
}

/** Why a partition's replica sets are inconsistent, or undefined. */
export function replicaSetsProblem(state: PartitionState): string | undefined {
  const {
    replicas,
    inSyncReplicas,
    eligibleReplicas,
    targetReplicas,
    addingReplicas = noNodes,
    lostReplicas = noNodes,
    leader,
  } = state;
  if (replicas.length === 0) return "replicas are empty";
  const problem =
    subsetProblem("in_sync_replicas", inSyncReplicas, "replicas", replicas) ??
    subsetProblem("eligible_replicas", eligibleReplicas, "replicas", replicas) ??
    subsetProblem("target_replicas", targetReplicas, "replicas", replicas) ??
    subsetProblem("adding_replicas", addingReplicas, "replicas", replicas) ??
    subsetProblem("lost_replicas", lostReplicas, "replicas", replicas);
  if (problem !== undefined) return problem;
  if (addingReplicas.length > 0 && targetReplicas.length === 0)
    return `adding_replicas ${addingReplicas[0]} is not among target_replicas, which are empty`;
  for (const node of eligibleReplicas) if (inSyncReplicas.includes(node)) return `eligible_replicas ${node} is in sync`;
  for (const node of lostReplicas) if (inSyncReplicas.includes(node)) return `lost_replicas ${node} is in sync`;
  return leader === undefined ? undefined : subsetProblem("leader_id", [leader], "in_sync_replicas", inSyncReplicas);
}

/** Why a broker's named listeners are invalid, or undefined. */
export function listenersProblem(listeners: readonly NamedListener[]): string | undefined {
  if (listeners.length > namedListenersMax)
    return `listeners has ${listeners.length} entries, the limit is ${namedListenersMax}`;
  for (const [at, { name, protocol, security, address }] of listeners.entries()) {
    if (![name, protocol, security].every((word) => listenerWord.test(word))) {
      return `a listener's name, protocol and security must match ${listenerWord}`;
    }
    if (listeners.findIndex((other) => other.name === name) !== at) return `two listeners are named ${name}`;
    if (address.length > addressLengthMax || hostOf(address) === undefined) {
      return `the address of listener ${name} must be host:port in at most ${addressLengthMax} characters`;
    }
  }
  return undefined;
}

function brokerProblem({
  brokerId,
  epoch,
  addresses,
  listeners = [],
  clusterAddress,
  rack,
  host,
  demotion,
}: BrokerRecord): string | undefined {
  if (demotion !== undefined && !demotionCauses.includes(demotion.cause)) return "demotion has an unknown cause";
  if (addresses.length < 1 || addresses.length > brokerAddressesMax) {
    return `addresses must have 1 to ${brokerAddressesMax} entries, not ${addresses.length}`;
  }
  for (const address of addresses) {
    const problem = text("addresses", address, addressLengthMax);
    if (problem !== undefined) return problem;
  }
  return (
    int32("broker_id", brokerId) ??
    positive("epoch", epoch) ??
    listenersProblem(listeners) ??
    text("cluster_address", clusterAddress, addressLengthMax) ??
    text("evidence", demotion?.evidence ?? "", evidenceLengthMax) ??
    text("rack", rack, failureDomainLengthMax) ??
    text("host", host, failureDomainLengthMax)
  );
}

function settingResourceProblem({ resourceType, resourceName }: SettingRecord): string | undefined {
  switch (resourceType) {
    case "cluster":
    case "cluster-file":
    case "backup":
    case "deleted-topics":
      return text("resource_name", resourceName, 0);
    case "broker":
    case "broker-file":
    case "node-memory":
      return int32("resource_name", /^(0|[1-9]\d*)$/.test(resourceName) ? Number(resourceName) : Number.NaN);
    case "group":
    case "mirror":
    case "mirror-notes":
      return resourceName === "" ? "resource_name is empty" : text("resource_name", resourceName, configValueLengthMax);
    default:
      return `resource_type ${JSON.stringify(resourceType)} is unknown`;
  }
}

function userProblem({ name, userId, credentials, accessKeys = [] }: User): string | undefined {
  if (credentials.length === 0) return "credentials are empty";
  const keyProblem = accessKeys.map(accessKeyProblem).find((problem) => problem !== undefined);
  if (keyProblem !== undefined) return keyProblem;
  return userNameProblem(name) ?? thrownBy("user_id", () => uuidFromText(userId)) ?? credentialsProblem(credentials);
}

function addressProblem({ controllers }: ControllersRecord): string | undefined {
  for (const { address } of controllers) {
    const problem = text("address", address, addressLengthMax);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function growthProblem({ growths, growingTo = 0 }: GrowthRecord): string | undefined {
  if (growths.some(({ points }, at) => points.length <= (growths[at - 1]?.points.length ?? 0)))
    return "each of growths must have more points than the one before it";
  const points = growths.flatMap((growth) => growth.points);
  if (points.length > growthPointsMax) return `growths have ${points.length} points, the limit is ${growthPointsMax}`;
  if (!points.every((point) => Number.isSafeInteger(point) && point >= 0)) return "points must be offsets";
  return int32("growing_to", growingTo);
}

function partitionProblem(record: PartitionRecord | PartitionChangeRecord): string | undefined {
  return (
    nodeListProblem("replicas", record.replicas) ??
    nodeListProblem("in_sync_replicas", record.inSyncReplicas) ??
    nodeListProblem("eligible_replicas", record.eligibleReplicas) ??
    nodeListProblem("target_replicas", record.targetReplicas) ??
    nodeListProblem("adding_replicas", record.addingReplicas ?? noNodes) ??
    nodeListProblem("lost_replicas", record.lostReplicas ?? noNodes) ??
    replicaSetsProblem(record) ??
    throttleProblem(record) ??
    int32("partition", record.partition) ??
    int32("leader_epoch", record.leaderEpoch) ??
    int32("partition_epoch", record.partitionEpoch)
  );
}

function throttleProblem({ throttleBytesPerSecond: rate }: PartitionState): string | undefined {
  if (rate === undefined || (Number.isSafeInteger(rate) && rate > 0)) return undefined;
  return `throttle_bytes_per_second must be a positive whole number, not ${rate}`;
}

function subsetProblem(
  field: string,
  some: readonly NodeId[],
  whole: string,
  all: readonly NodeId[],
): string | undefined {
  for (const node of some) if (!all.includes(node)) return `${field} ${node} is not among ${whole} ${all}`;
  return undefined;
}

function nodeListProblem(field: string, ids: readonly NodeId[]): string | undefined {
  for (let at = 0; at < ids.length; at += 1) {
    const id = ids[at]!;
    // These lists are short and numerous, so a Set would be slower.
    if (ids.indexOf(id) !== at) return `${field} ${ids} name a broker twice`;
    const problem = int32(field, id);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function positive(field: string, value: number): string | undefined {
  if (Number.isSafeInteger(value) && value >= 1) return undefined;
  return `${field} must be a whole number from 1 to 2^53 - 1, not ${value}`;
}

function int32(field: string, value: number): string | undefined {
  if (Number.isInteger(value) && value >= 0 && value <= int32Max) return undefined;
  return `${field} must be a whole number from 0 to 2^31 - 1, not ${value}`;
}

function text(field: string, value: string, lengthMax: number): string | undefined {
  return value.length <= lengthMax ? undefined : `${field} has ${value.length} characters, the limit is ${lengthMax}`;
}

function thrownBy(field: string, check: () => void): string | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    return `${field}: ${error instanceof Error ? error.message : String(error)}`;
  }
}
