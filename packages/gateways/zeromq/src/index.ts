// ZeroMQ's PUB/SUB on the subject bus, and PUSH/PULL and REQ/REP on queues. Manual: docs/zeromq.md.

import type { StartProtocol } from "@varve/gateway";
import { sleep } from "@varve/runtime";
import type { ListenerQueues, ZeromqNode } from "./role.ts";
import { ZeromqSession } from "./session.ts";

const settlePollMs = 10;

export const start: StartProtocol = ({ gateway, config }) => {
  const node: ZeromqNode = { gateway, unsettled: 0, readingAhead: 0 };
  const queuesOf = (listenerName: string): ListenerQueues => {
    const prefix = listenerName === "" ? "zeromq" : `zeromq.${listenerName}`;
    const queue = (kind: string) => ({ topic: `${prefix}.${kind}`, name: `${prefix}.${kind}` });
    const jobs = listenerName === "" ? { topic: config["zeromq.jobs.topic"], name: "zeromq" } : queue("jobs");
    return { jobs, requests: queue("requests") };
  };
  return {
    tls: "none",
    accept: (connection) => new ZeromqSession(node, connection, queuesOf(connection.listenerName)),
    // No client waits for an ack, so messages outlive their connections.
    async close(signal) {
      while (node.unsettled > 0 && !signal.aborted) await sleep(gateway.ports.clock, settlePollMs);
    },
  };
};
