// STOMP 1.0 to 1.2 on the exchanges and queues that it shares with AMQP. Manual: docs/stomp.md.

import { FairPool, type StartProtocol } from "@varve/gateway";
import { exchangesOf } from "@varve/gateway-exchanges";
import type { StompNode } from "./client.ts";
import { HostHeaders } from "./host-header.ts";
import { stompNodeTransactionBytesMax } from "./limits.ts";
import { StompSession } from "./session.ts";

export const start: StartProtocol = (context) => {
  const exchanges = exchangesOf(context);
  const node: StompNode = {
    ports: context.gateway.ports,
    exchanges,
    ignoredOptions: context.gateway.ignoredOptions,
    server: `Varve/${context.version}`,
    hostHeaders: new HostHeaders(context, exchanges),
    transactionMemory: new FairPool(
      "bytes of open transactions",
      context.gateway.memory.allowance(stompNodeTransactionBytesMax),
    ),
    subscriptionMemory: context.gateway.subscriptionMemory,
  };
  return {
    tls: "first",
    hasTextFrames: true,
    accept: (connection) => new StompSession(node, connection),
    close: (signal) => node.exchanges.close(signal),
  };
};
