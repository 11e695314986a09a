// The settings of the ZeroMQ gateway, besides its listener.

import type { Table } from "./property.ts";

/** The topic that holds the replies of ZeroMQ REP and ROUTER sockets until their requesters' nodes have read them. */
export const zeromqRepliesTopic = "zeromq.replies";

export const zeromqConfigTable = {
  "zeromq.jobs.topic": {
    type: "text",
    default: "zeromq.jobs",
    restart: true,
    about: "The topic that PUSH sockets write and PULL sockets take jobs from. Give all nodes the same one.",
  },
  "zeromq.queue.listeners": {
    type: "list",
    default: [],
    restart: true,
    about:
      "Further ZeroMQ ports, each as NAME=host:port, with the queues zeromq.NAME.jobs and zeromq.NAME.requests. Give all nodes the same names.",
  },
} as const;
zeromqConfigTable satisfies Table;
