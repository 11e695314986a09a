// Unary calls to another node, each with a timeout. Calls forwarded for clients are capped, which
// leaves capacity for the node's own.

import type { NodeApi, PeerConnection } from "@varve/api";
import { ClusterError } from "@varve/model";
import { callerMessage, type contract } from "@varve/proto";
import { anySignal, type Clock, type MessageConnection } from "@varve/runtime";
import { callUnary } from "../client/call-unary.ts";
import { controllerCallMsMax, coordinationCallMsMax, forwardedCallMsMax, forwardedCallsMax } from "../limits.ts";
import { catalogOperations } from "../operations/catalog.ts";
import { controllerOperations, nodeOperations } from "../operations/cluster.ts";
import { queuePeerOperations, transactionPeerOperations } from "../operations/coordination.ts";
import { linkOperations } from "../operations/links.ts";
import { type CallOperation, callerOf } from "../operations/table.ts";

export interface CallConnections {
  readonly control: MessageConnection;
  /**
   * A separate connection for the many calls of transactions and queues, so that they do not delay Raft and
   * heartbeats.
   */
  readonly coordination: MessageConnection;
  /** The connection for calls between gateways, which clients cause in any number. Undefined until the first call. */
  links?: MessageConnection;
  /**
   * A separate connection for the calls that test the network path to the node, since they block it on a path that
   * loses large packets. Undefined until the first test.
   */
  probes?: MessageConnection;
  readonly connectAnother: () => MessageConnection;
}

/**
 * Builds the unary APIs with which this node calls another.
 * @param closing aborts all pending calls with its reason.
 */
export function peerCalls(
  connections: CallConnections,
  clock: Clock,
  hello: contract.HelloInput,
  closing: AbortSignal,
): Pick<PeerConnection, "controller" | "node"> {
  const { control, coordination } = connections;

  function callOn(connection: MessageConnection, timeoutMs: number): CallOperation {
    const calls = { connection, clock, timeoutMs, timeoutCode: "NETWORK_EXCEPTION" } as const;
    return async (operation, args, signal) => {
      const bytes = callerMessage.encode({ hello, content: operation.encodeRequest(args) });
      return operation.decodeResult(await callUnary(calls, operation.path, bytes, anySignal([signal, closing])));
    };
  }

  const callOwn = callOn(control, controllerCallMsMax);
  const forward = callOn(control, forwardedCallMsMax);
  const upload = callOn(coordination, coordinationCallMsMax);
  const download = callOn(control, coordinationCallMsMax);
  const coordinate: CallOperation = (operation, ...rest) =>
    (operation.large === "response" ? download : upload)(operation, ...rest);

  let forwardedCalls = 0;
  const controller = callerOf(controllerOperations, async (operation, args, signal) => {
    if (operation.route !== "forward to controller") return callOwn(operation, args, signal);
    if (forwardedCalls === forwardedCallsMax) {
      throw new ClusterError(
        "THROTTLING_QUOTA_EXCEEDED",
        `this node already has ${forwardedCallsMax} client calls pending at the controller`,
      );
    }
    forwardedCalls += 1;
    try {
      return await forward(operation, args, signal);
    } finally {
      forwardedCalls -= 1;
    }
  });
  const callLazily =
    (name: "links" | "probes", timeoutMs: number): CallOperation =>
    (operation, args, signal) => {
      if (closing.aborted) return Promise.reject(closing.reason);
      connections[name] ??= connections.connectAnother();
      return callOn(connections[name], timeoutMs)(operation, args, signal);
    };
  const node = {
    links: callerOf(linkOperations, callLazily("links", coordinationCallMsMax)),
    ...callerOf(nodeOperations, callOwn),
    ...callerOf<Pick<NodeApi, "probeLink">>(
      { probeLink: nodeOperations.probeLink },
      callLazily("probes", controllerCallMsMax),
    ),
    catalog: callerOf(catalogOperations, coordinate),
    transactions: callerOf(transactionPeerOperations, coordinate),
    queues: callerOf(queuePeerOperations, coordinate),
  };
  return { controller, node };
}
