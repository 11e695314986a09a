// Unary calls to another node, each with a timeout. Calls forwarded for clients are capped, which
// leaves capacity for the node's own.

import type { ControllerApi, NodeApi, PeerConnection } from "@varve/api";
import { ClusterError } from "@varve/model";
import { callerMessage, type contract } from "@varve/proto";
import type { Clock, MessageConnection } from "@varve/runtime";
import type { Operation } from "../admin/operation.ts";
import { inRequestOrder } from "../admin/topics.ts";
import { callUnary } from "../call-unary.ts";
import { controllerCallMsMax, entriesMax, passedOnCallMsMax, passedOnCallsMax } from "../limits.ts";
import * as operations from "./controller-operations.ts";
import { describeNode, logBounds, logPositions } from "./node-operations.ts";

type Ask = <Request, Result>(
  operation: operations.ControllerOperation<Request, Result>,
  request: Request,
  signal: AbortSignal,
) => Promise<Result>;

const passedOn: ReadonlySet<string> = new Set(operations.passedOnOperations.map(({ path }) => path));

/** @param closing aborts, with its reason, what is unanswered. */
export function peerCalls(
  connection: MessageConnection,
  clock: Clock,
  hello: contract.HelloInput,
  closing: AbortSignal,
): Pick<PeerConnection, "controller" | "node"> {
  let passedOnCalls = 0;

  async function call<Api, Request, Result>(
    operation: Operation<Api, Request, Result>,
    request: Request,
    signal: AbortSignal,
    timeoutMs: number,
  ): Promise<Result> {
    const bytes = callerMessage.encode({ hello, content: operation.encodeRequest(request) });
    const calls = { connection, clock, timeoutMs, timeoutCode: "NETWORK_EXCEPTION" } as const;
    return operation.decodeResult(await callUnary(calls, operation.path, bytes, AbortSignal.any([signal, closing])));
  }

  const node: NodeApi = {
    describeNode: (signal) => call(describeNode, {}, signal, controllerCallMsMax),
    async logBounds(partitions, signal) {
      const bounds = [];
      for (const some of portions(partitions)) bounds.push(...(await call(logBounds, some, signal, controllerCallMsMax)));
      return bounds;
    },
    async logPositions(queries, signal) {
      const positions = [];
      for (const some of portions(queries)) positions.push(...(await call(logPositions, some, signal, controllerCallMsMax)));
      return positions;
    },
  };
  const controller = controllerApi(async (operation, request, signal) => {
    if (!passedOn.has(operation.path)) return call(operation, request, signal, controllerCallMsMax);
    if (passedOnCalls === passedOnCallsMax) {
      throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", `the controller has ${passedOnCallsMax} calls of this node's clients to answer`);
    }
    passedOnCalls += 1;
    try {
      return await call(operation, request, signal, passedOnCallMsMax);
    } finally {
      passedOnCalls -= 1;
    }
  });
  return { controller, node };
}

function controllerApi(ask: Ask): ControllerApi {
  return {
    registerBroker: (registration, signal) => ask(operations.registerBroker, registration, signal),
    heartbeat: (beat, signal) => ask(operations.heartbeat, beat, signal),
    removeBroker: (brokerId, signal) => ask(operations.removeBroker, brokerId, signal),
    addController: (nodeId, address, signal) => ask(operations.addController, { nodeId, address }, signal),
    removeController: (nodeId, signal) => ask(operations.removeController, nodeId, signal),
    createTopics: (topics, validateOnly, signal) => ask(operations.createTopics, { topics, validateOnly }, signal),
    deleteTopics: async (topics, signal) => inRequestOrder(topics, await ask(operations.deleteTopics, topics, signal)),
    createPartitions: (topicName, partitionCount, validateOnly, signal) =>
      ask(operations.createPartitions, { topicName, partitionCount, validateOnly }, signal),
    alterConfigs: (change, signal) => ask(operations.alterConfigs, change, signal),
    confirmRemoval: async (brokerId, topicIds, signal) => {
      for (const some of portions(topicIds)) await ask(operations.confirmRemoval, { brokerId, topicIds: some }, signal);
    },
    allocateProducerIds: (signal) => ask(operations.allocateProducerIds, {}, signal),
    alterInSync: async (brokerId, brokerEpoch, changes, signal) => {
      const outcomes = [];
      for (const some of portions(changes))
        outcomes.push(...(await ask(operations.alterInSync, { brokerId, brokerEpoch, changes: some }, signal)));
      return outcomes;
    },
    reportDamage: async (brokerId, brokerEpoch, replicas, signal) => {
      const outcomes = [];
      for (const some of portions(replicas))
        outcomes.push(...(await ask(operations.reportDamage, { brokerId, brokerEpoch, replicas: some }, signal)));
      return outcomes;
    },
    electLeaders: (partitions, kind, signal) => ask(operations.electLeaders, { partitions, kind }, signal),
    reassignPartitions: (changes, signal) => ask(operations.reassignPartitions, changes, signal),
    committedIndex: (signal) => ask(operations.committedIndex, {}, signal),
  };
}

/** A broker may have more partitions and topics than one request holds; each of these stands for itself, so they go one after the other. */
function portions<Item>(items: readonly Item[]): readonly (readonly Item[])[] {
  const parts = [items.slice(0, entriesMax)];
  for (let at = entriesMax; at < items.length; at += entriesMax) parts.push(items.slice(at, at + entriesMax));
  return parts;
}
