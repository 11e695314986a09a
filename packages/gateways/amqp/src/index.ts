// AMQP 0-9-1 and AMQP 1.0 on one port. Manuals: docs/amqp.md and docs/amqp-1.0.md.

import { FairPool, type StartProtocol } from "@varve/gateway";
import { exchangesOf } from "@varve/gateway-exchanges";
import { untilAborted } from "@varve/runtime";
import { nodeBufferBytesMax } from "./limits.ts";
import type { AmqpNode } from "./node.ts";
import { VersionSwitch } from "./version-switch.ts";

export const start: StartProtocol = (context) => {
  const node: AmqpNode = {
    context,
    exchanges: exchangesOf(context),
    bufferMemory: new FairPool(
      "bytes for incomplete messages and transactions",
      context.gateway.memory.allowance(nodeBufferBytesMax),
    ),
    closing: new Set(),
  };
  return {
    tls: "first",
    accept: (connection) => new VersionSwitch(node, connection),
    async close(signal) {
      // After the grace period, the exchanges fail what is left.
      await untilAborted(Promise.all(node.closing), signal).catch(() => {});
      await node.exchanges.close(signal);
    },
  };
};
