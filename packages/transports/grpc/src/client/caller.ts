// gRPC client for one broker: unary calls, and produce and fetch streams. It
// connects on first use and after a lost connection, but never retries a request.

import type {
  ConnectionApi,
  ExchangeApi,
  GroupApi,
  JobApi,
  JobSubscription,
  KeyApi,
  QueueApi,
  ScheduleApi,
  SchemaServiceApi,
  SecurityApi,
  SubscriptionEnded,
  TransactionApi,
} from "@varve/api";
import { TopicIds } from "@varve/model";
import { healthMethods, servingStatus } from "@varve/proto";
import type { Clock, MessageNetwork } from "@varve/runtime";
import type { DataCallEvents } from "../client-streams/data-call.ts";
import { type FetchCall, openFetchCall } from "../fetch/fetch-call.ts";
import { HeartbeatCall } from "../groups/heartbeat-call.ts";
import { callerCallMsDefault, fetchWindowBytesDefault, messageBytesMax } from "../limits.ts";
import { type AdminApi, adminOperations } from "../operations/admin.ts";
import { connectionOperations } from "../operations/connections.ts";
import { exchangeOperations } from "../operations/exchanges.ts";
import { groupOperations } from "../operations/groups.ts";
import { jobOperations } from "../operations/jobs.ts";
import { keyOperations } from "../operations/keys.ts";
import { queueOperations } from "../operations/queues.ts";
import { scheduleOperations } from "../operations/schedules.ts";
import { schemaOperations } from "../operations/schemas.ts";
import { securityOperations } from "../operations/security.ts";
import { callerOf } from "../operations/table.ts";
import { transactionOperations } from "../operations/transactions.ts";
import { openProduceCall, type ProduceCall } from "../produce/produce-call.ts";
import { SubscriptionCall } from "../queues/subscription-call.ts";
import { callUnary, operationCaller, type UnaryCalls } from "./call-unary.ts";

export interface GrpcCallerOptions {
  readonly network: MessageNetwork;
  /** The broker's address, as `host:port`. */
  readonly address: string;
  readonly clock: Clock;
  /** How long a unary call may take before it fails with REQUEST_TIMED_OUT. */
  readonly callTimeoutMs?: number;
  /** Whether the connection is for produce and fetch streams. See `ConnectOptions`. */
  readonly isData?: boolean;
}

export interface GrpcCaller {
  readonly address: string;
  /**
   * The broker's admin API. Calls reject with the server's `ClusterError`, NETWORK_EXCEPTION on a transport
   * failure, or the signal's reason on abort.
   */
  readonly admin: AdminApi;
  /**
   * The consumer group API, whose calls reject as those of `admin` do. All heartbeats share one stream, which
   * stays open when a heartbeat is aborted. Heartbeats have no timeout of their own.
   */
  readonly groups: GroupApi;
  /** The transaction API, whose calls reject as those of `admin` do. */
  readonly transactions: TransactionApi;
  /**
   * The queue API, whose calls reject as those of `admin` do. The timeout of `acquire` starts after its
   * `maxWaitMs`.
   */
  readonly queues: QueueApi;
  /**
   * The job API, whose calls reject as those of `admin` do. The timeout of `awaitJobs` starts after its
   * `maxWaitMs`.
   */
  readonly jobs: JobApi;
  /** The API for single keys, whose calls reject as those of `admin` do. Their timeouts start after `maxWaitMs`. */
  readonly keys: KeyApi;
  /** The API for schedules, whose calls reject as those of `admin` do. */
  readonly schedules: ScheduleApi;
  /** The API for users, ACLs and quotas, whose calls reject as those of `admin` do. */
  readonly security: SecurityApi;
  /** The API for the broker's client connections, whose calls reject as those of `admin` do. */
  readonly connections: ConnectionApi;
  /** The API for AMQP exchanges and queues, whose calls reject as those of `admin` do. */
  readonly exchanges: ExchangeApi;
  readonly schemas: SchemaServiceApi;
  /**
   * Opens a stream for acquiring and acknowledging jobs. Requests on it reject as the calls of `admin` do, but
   * have no timeout.
   */
  subscribe(ended: SubscriptionEnded): JobSubscription;
  openProduce(events: DataCallEvents): ProduceCall;
  /**
   * Opens a fetch stream.
   * @param windowBytes see `openFetchCall`.
   */
  openFetch(events: DataCallEvents, windowBytes?: number): FetchCall;
  /** Whether `service` ("" for the whole server) reports SERVING. Rejects as `admin` does. */
  checkHealth(service: string, signal: AbortSignal): Promise<boolean>;
  /** Cancels all calls and streams, and resolves once they have closed. */
  close(): Promise<void>;
}

/**
 * The largest response message. A maximum-size batch must fit in a fetch response along with other partitions'
 * results.
 */
const responseBytesMax = messageBytesMax + 1_048_576;

export function grpcCaller(options: GrpcCallerOptions): GrpcCaller {
  const { address, clock, network } = options;
  const connection = network.connect(address, { messageBytesMax: responseBytesMax, isData: options.isData ?? false });
  const topicIds = new TopicIds();
  const timeoutMs = options.callTimeoutMs ?? callerCallMsDefault;
  const calls: UnaryCalls = { connection, clock, timeoutMs, timeoutCode: "REQUEST_TIMED_OUT" };
  const call = operationCaller(calls);
  const queues = callerOf(queueOperations, call);
  let heartbeats: HeartbeatCall | undefined;
  return {
    address,
    admin: callerOf(adminOperations, call),
    groups: {
      ...callerOf(groupOperations, call),
      heartbeat(request, signal) {
        if (heartbeats === undefined || heartbeats.isClosed) heartbeats = new HeartbeatCall(connection, clock);
        return heartbeats.send(request, signal);
      },
    },
    transactions: callerOf(transactionOperations, call),
    queues,
    subscribe: (ended) => new SubscriptionCall(connection, ended),
    jobs: callerOf(jobOperations, call),
    keys: callerOf(keyOperations, call),
    schedules: callerOf(scheduleOperations, call),
    security: callerOf(securityOperations, call),
    connections: callerOf(connectionOperations, call),
    exchanges: callerOf(exchangeOperations, call),
    schemas: callerOf(schemaOperations, call),
    openProduce: (events) => openProduceCall(connection, clock, topicIds, events),
    openFetch: (events, windowBytes = fetchWindowBytesDefault) =>
      openFetchCall(connection, clock, topicIds, windowBytes, events),
    async checkHealth(service, signal) {
      const { path, request, response } = healthMethods.Check;
      const { status } = response.decode(await callUnary(calls, path, request.encode({ service }), signal));
      return status === servingStatus.SERVING;
    },
    close: () => connection.close(),
  };
}
