// The settings of the AMQP gateway, besides its listener.

import type { Table } from "./property.ts";

export const amqpConfigTable = {
  "amqp.auto.create.queues": {
    type: "boolean",
    default: true,
    restart: true,
    about:
      "Whether an AMQP 1.0 address of the form /queues/NAME creates a missing queue. If false, the link fails with amqp:not-found, as on RabbitMQ.",
  },
  "amqp.auto.create.virtual.hosts": {
    type: "boolean",
    default: true,
    restart: true,
    about:
      "Whether AMQP clients may open any virtual host. If false, it must be / or have been created or imported, and the user must be allowed to see it.",
  },
  "amqp.message.bytes": {
    type: "bytes",
    default: 12_000_000,
    min: 1_024,
    max: 12_000_000,
    restart: true,
    about: "Largest message body that an AMQP or STOMP client may send. In AMQP 1.0 it limits the whole message.",
  },
  "stomp.server.names": {
    type: "list",
    default: [],
    restart: true,
    about:
      "The values of STOMP's host header that mean the virtual host /, such as the cluster's DNS names. With enforced ACLs, a name that the node does not know as its own is rejected unless it is listed.",
  },
} as const;
amqpConfigTable satisfies Table;
