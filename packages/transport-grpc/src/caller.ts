// gRPC client for one broker: unary calls, and produce and fetch streams. It
// connects on first use and after a lost connection, but never retries a request.

import type { ClusterApi, GroupApi, QueueApi, SecurityApi, TransactionApi } from "@varve/api";
import { healthMethods, servingStatus } from "@varve/proto";
import type { Clock, MessageNetwork } from "@varve/runtime";
import { checksumRecords } from "./admin/checksums.ts";
import { describeCluster, initProducerId } from "./admin/cluster.ts";
import { alterConfigs, describeConfigs } from "./admin/configs.ts";
import { addController, describeHealth, describeTraffic, removeBroker, setDraining } from "./admin/health.ts";
import { deleteRecords, listOffsets } from "./admin/offsets.ts";
import { electLeaders, reassignPartitions } from "./admin/partitions.ts";
import { createPartitions, createTopics, deleteTopics, describeTopics, inRequestOrder, listTopics } from "./admin/topics.ts";
import { callUnary, operationCaller, type UnaryCalls } from "./call-unary.ts";
import { type FetchCall, type FetchCallEvents, openFetchCall } from "./fetch-call.ts";
import { groupCaller } from "./groups/caller.ts";
import { callerCallMsDefault, fetchWindowBytesDefault, messageBytesMax } from "./limits.ts";
import { openProduceCall, type ProduceCall, type ProduceCallEvents } from "./produce-call.ts";
import { queueCaller } from "./queues/caller.ts";
import { securityCaller } from "./security/caller.ts";
import { TopicIds } from "./topic-ids.ts";
import { transactionCaller } from "./transactions/caller.ts";

export interface GrpcCallerOptions {
  readonly network: MessageNetwork;
  /** `host:port`. */
  readonly address: string;
  readonly clock: Clock;
  /** How long a unary call may take before it fails with REQUEST_TIMED_OUT. */
  readonly callTimeoutMs?: number;
  /** See `ConnectOptions`. Set it on a connection for produce and fetch streams. */
  readonly isData?: boolean;
}

export interface GrpcCaller {
  readonly address: string;
  /**
   * Calls reject with the server's `ClusterError`, NETWORK_EXCEPTION on a transport failure, or the
   * signal's reason on abort.
   */
  readonly admin: Omit<ClusterApi, "produce" | "fetch">;
  /**
   * Rejects as `admin` does. All heartbeats share one stream, which stays open when a heartbeat is
   * aborted. Heartbeats have no timeout of their own.
   */
  readonly groups: GroupApi;
  /** Rejects as `admin` does. */
  readonly transactions: TransactionApi;
  /** Rejects as `admin` does. The timeout of `acquire` starts after its `maxWaitMs`. */
  readonly queues: QueueApi;
  /** Rejects as `admin` does. */
  readonly security: SecurityApi;
  /** See `MessageConnection`. */
  receivedBytes(): number;
  openProduce(events: ProduceCallEvents): ProduceCall;
  /** @param windowBytes see `openFetchCall`. */
  openFetch(events: FetchCallEvents, windowBytes?: number): FetchCall;
  /** Whether `service` ("" for the whole server) reports SERVING. Rejects as `admin` does. */
  checkHealth(service: string, signal: AbortSignal): Promise<boolean>;
  /** Cancels all calls and streams, and resolves once they have closed. */
  close(): Promise<void>;
}

/** A maximum-size batch must fit in a fetch response along with other partitions' results. */
const responseBytesMax = messageBytesMax + 1_048_576;

export function grpcCaller(options: GrpcCallerOptions): GrpcCaller {
  const { address, clock, network } = options;
  const connection = network.connect(address, { messageBytesMax: responseBytesMax, isData: options.isData ?? false });
  const topicIds = new TopicIds();
  const timeoutMs = options.callTimeoutMs ?? callerCallMsDefault;
  const calls: UnaryCalls = { connection, clock, timeoutMs, timeoutCode: "REQUEST_TIMED_OUT" };
  return {
    address,
    admin: adminCaller(calls),
    groups: groupCaller(calls),
    transactions: transactionCaller(calls),
    queues: queueCaller(calls),
    security: securityCaller(calls),
    receivedBytes: () => connection.receivedBytes ?? 0,
    openProduce: (events) => openProduceCall(connection, clock, topicIds, events),
    openFetch: (events, windowBytes = fetchWindowBytesDefault) => openFetchCall(connection, clock, topicIds, windowBytes, events),
    async checkHealth(service, signal) {
      const { path, request, response } = healthMethods.Check;
      const { status } = response.decode(await callUnary(calls, path, request.encode({ service }), signal));
      return status === servingStatus.SERVING;
    },
    close: () => connection.close(),
  };
}

function adminCaller(calls: UnaryCalls): Omit<ClusterApi, "produce" | "fetch"> {
  const call = operationCaller(calls);
  return {
    describeCluster: (signal) => call(describeCluster, {}, signal),
    listTopics: (after, limit, signal) => call(listTopics, { after, limit }, signal),
    describeTopics: async (topics, signal) => inRequestOrder(topics, await call(describeTopics, topics, signal)),
    createTopics: (topics, validateOnly, signal) => call(createTopics, { topics, validateOnly }, signal),
    deleteTopics: async (topics, signal) => inRequestOrder(topics, await call(deleteTopics, topics, signal)),
    createPartitions: (topicName, target, validateOnly, signal) => call(createPartitions, { topicName, target, validateOnly }, signal),
    describeConfigs: (topicName, signal) => call(describeConfigs, topicName, signal),
    alterConfigs: (change, signal) => call(alterConfigs, change, signal),
    deleteRecords: (entries, signal) => call(deleteRecords, entries, signal),
    listOffsets: (entries, signal) => call(listOffsets, entries, signal),
    initProducerId: (signal) => call(initProducerId, {}, signal),
    describeHealth: (signal) => call(describeHealth, {}, signal),
    describeTraffic: (brokerId, signal) => call(describeTraffic, brokerId, signal),
    electLeaders: (partitions, kind, signal) => call(electLeaders, { partitions, kind }, signal),
    reassignPartitions: (changes, signal) => call(reassignPartitions, changes, signal),
    setDraining: (brokerId, isDraining, signal) => call(setDraining, { brokerId, isDraining }, signal),
    removeBroker: (brokerId, signal) => call(removeBroker, brokerId, signal),
    addController: (nodeId, address, signal) => call(addController, { nodeId, address }, signal),
    checksumRecords: (brokerId, range, signal) => call(checksumRecords, { brokerId, range }, signal),
  };
}
