// Unary calls to another node, each with a timeout. Calls forwarded for clients are capped, which
// leaves capacity for the node's own.

import type { ControllerApi, NodeApi, PeerConnection } from "@varve/api";
import { ClusterError } from "@varve/model";
import { callerMessage, type contract } from "@varve/proto";
import type { Clock, MessageConnection } from "@varve/runtime";
import type { Operation } from "../admin/operation.ts";
import { inRequestOrder } from "../admin/topics.ts";
import { type CallOperation, callUnary } from "../call-unary.ts";
import { controllerCallMsMax, coordinationCallMsMax, entriesMax, forwardedCallMsMax, forwardedCallsMax } from "../limits.ts";
import * as operations from "./controller-operations.ts";
import { queuePeerCaller, transactionPeerCaller } from "./coordination-calls.ts";
import { describeNode, healthFindings, logBounds, logPositions } from "./node-operations.ts";

type CallController = <Request, Result>(
  operation: operations.ControllerOperation<Request, Result>,
  request: Request,
  signal: AbortSignal,
) => Promise<Result>;

const forwardedPaths: ReadonlySet<string> = new Set(operations.forwardedOperations.map(({ path }) => path));

export interface CallConnections {
  readonly control: MessageConnection;
  /** Keeps the many calls of transactions and queues from delaying Raft and heartbeats. */
  readonly coordination: MessageConnection;
}

/** @param closing aborts all pending calls with its reason. */
export function peerCalls(
  { control, coordination }: CallConnections,
  clock: Clock,
  hello: contract.HelloInput,
  closing: AbortSignal,
): Pick<PeerConnection, "controller" | "node"> {
  let forwardedCalls = 0;

  async function call<Api, Request, Result>(
    operation: Operation<Api, Request, Result>,
    request: Request,
    signal: AbortSignal,
    timeoutMs: number,
    connection: MessageConnection = control,
  ): Promise<Result> {
    const bytes = callerMessage.encode({ hello, content: operation.encodeRequest(request) });
    const calls = { connection, clock, timeoutMs, timeoutCode: "NETWORK_EXCEPTION" } as const;
    return operation.decodeResult(await callUnary(calls, operation.path, bytes, AbortSignal.any([signal, closing])));
  }

  const coordinate: CallOperation = (operation, request, signal) => call(operation, request, signal, coordinationCallMsMax, coordination);
  const node: NodeApi = {
    transactions: transactionPeerCaller(coordinate),
    queues: queuePeerCaller(coordinate, (operation, request, signal) => call(operation, request, signal, coordinationCallMsMax)),
    describeNode: (signal) => call(describeNode, {}, signal, controllerCallMsMax),
    healthFindings: (signal) => call(healthFindings, {}, signal, controllerCallMsMax),
    async logBounds(partitions, signal) {
      const bounds = [];
      for (const chunk of chunks(partitions)) bounds.push(...(await call(logBounds, chunk, signal, controllerCallMsMax)));
      return bounds;
    },
    async logPositions(queries, signal) {
      const positions = [];
      for (const chunk of chunks(queries)) positions.push(...(await call(logPositions, chunk, signal, controllerCallMsMax)));
      return positions;
    },
  };
  const controller = controllerApi(async (operation, request, signal) => {
    if (!forwardedPaths.has(operation.path)) return call(operation, request, signal, controllerCallMsMax);
    if (forwardedCalls === forwardedCallsMax) {
      throw new ClusterError(
        "THROTTLING_QUOTA_EXCEEDED",
        `this node already has ${forwardedCallsMax} client calls pending at the controller`,
      );
    }
    forwardedCalls += 1;
    try {
      return await call(operation, request, signal, forwardedCallMsMax);
    } finally {
      forwardedCalls -= 1;
    }
  });
  return { controller, node };
}

function controllerApi(call: CallController): ControllerApi {
  return {
    registerBroker: (registration, signal) => call(operations.registerBroker, registration, signal),
    heartbeat: (beat, signal) => call(operations.heartbeat, beat, signal),
    removeBroker: (brokerId, signal) => call(operations.removeBroker, brokerId, signal),
    addController: (nodeId, address, signal) => call(operations.addController, { nodeId, address }, signal),
    removeController: (nodeId, signal) => call(operations.removeController, nodeId, signal),
    createTopics: (topics, validateOnly, signal) => call(operations.createTopics, { topics, validateOnly }, signal),
    deleteTopics: async (topics, signal) => inRequestOrder(topics, await call(operations.deleteTopics, topics, signal)),
    createPartitions: (topicName, target, validateOnly, signal) =>
      call(operations.createPartitions, { topicName, target, validateOnly }, signal),
    alterConfigs: (change, signal) => call(operations.alterConfigs, change, signal),
    confirmRemoval: async (brokerId, topicIds, signal) => {
      for (const chunk of chunks(topicIds)) await call(operations.confirmRemoval, { brokerId, topicIds: chunk }, signal);
    },
    allocateProducerIds: (signal) => call(operations.allocateProducerIds, {}, signal),
    alterInSync: async (brokerId, brokerEpoch, changes, signal) => {
      const outcomes = [];
      for (const chunk of chunks(changes))
        outcomes.push(...(await call(operations.alterInSync, { brokerId, brokerEpoch, changes: chunk }, signal)));
      return outcomes;
    },
    reportDamage: async (brokerId, brokerEpoch, replicas, signal) => {
      const outcomes = [];
      for (const chunk of chunks(replicas))
        outcomes.push(...(await call(operations.reportDamage, { brokerId, brokerEpoch, replicas: chunk }, signal)));
      return outcomes;
    },
    electLeaders: (partitions, kind, signal) => call(operations.electLeaders, { partitions, kind }, signal),
    reassignPartitions: (changes, signal) => call(operations.reassignPartitions, changes, signal),
    alterUsers: (changes, signal) => call(operations.alterUsers, changes, signal),
    createAcls: (acls, signal) => call(operations.createAcls, acls, signal),
    deleteAcls: (filters, signal) => call(operations.deleteAcls, filters, signal),
    alterQuotas: (changes, validateOnly, signal) => call(operations.alterQuotas, { changes, validateOnly }, signal),
    describeQuorum: (signal) => call(operations.describeQuorum, {}, signal),
    committedIndex: (signal) => call(operations.committedIndex, {}, signal),
  };
}

/** Splits items into requests of at most `entriesMax`. Items are independent, so this is safe. */
function chunks<Item>(items: readonly Item[]): readonly (readonly Item[])[] {
  const parts = [items.slice(0, entriesMax)];
  for (let at = entriesMax; at < items.length; at += entriesMax) parts.push(items.slice(at, at + entriesMax));
  return parts;
}
