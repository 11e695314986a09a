// Flags of `varve connection ls`.

export const listFlags = {
  protocol: {
    kind: "text",
    value: "name",
    about:
      "Only this protocol: grpc, kafka, http, mqtt, nats, redis, zeromq, amqp, stomp, sqs, pubsub, pulsar, registry or management",
  },
  "of-user": { kind: "text", value: "name", about: "Only the connections of this user" },
  node: { kind: "count", value: "id", min: 0, max: 2_147_483_647, about: "Only the connections to this node" },
  "client-id": { kind: "text", value: "prefix", about: "Only client ids that start with this" },
  limit: {
    kind: "count",
    value: "n",
    min: 0,
    max: 100_000,
    default: 100,
    about: "List at most this many; 0 prints only the counts",
  },
  after: { kind: "text", value: "cursor", about: "Continue an earlier listing" },
} as const;
