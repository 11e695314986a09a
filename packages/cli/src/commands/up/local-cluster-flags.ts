// The flags of the commands that run a local cluster.

import type { FlagTable } from "../../definition/flags.ts";

/** The --data-dir flag of the commands that manage a local cluster. */
export const dataDirFlags = {
  "data-dir": {
    kind: "text",
    value: "directory",
    isPath: true,
    default: ".data",
    about: "The cluster's data directory",
  },
} as const;
dataDirFlags satisfies FlagTable;

export const upFlags = {
  nodes: {
    kind: "count",
    short: "n",
    value: "n",
    min: 1,
    max: 32,
    about: "Number of brokers; defaults to that of the existing cluster, or 3",
  },
  "roles-apart": { kind: "switch", about: "Run controllers as separate processes" },
  port: {
    kind: "count",
    value: "n",
    min: 0,
    max: 65_535,
    default: 7070,
    about: "First port to try, for clients, nodes and metrics; 0 picks random free ports",
  },
  "kafka-port": {
    kind: "text",
    value: "n|auto|off",
    default: "auto",
    about:
      "First port to try for Kafka clients; 0 picks random ones; auto is the last choice, or else 9092 (0 with --port 0)",
  },
  "gateway-port": {
    kind: "text",
    value: "n|auto|off",
    default: "auto",
    about: "First port to try for the HTTP API and the console; as --kafka-port, but from 8080",
  },
  enable: {
    kind: "text",
    value: "protocol[=port],…",
    isList: true,
    about:
      "Serve mqtt, nats, redis, zeromq, amqp, stomp, sqs, pubsub, pulsar, registry, all of these, management or none, from the standard or given port; each further node takes the next one; later starts keep the choice",
  },
  route: {
    kind: "text",
    value: "filter=topic,…",
    isList: true,
    about: "Store the subjects that match an MQTT filter in this topic, or none; later starts keep the routes",
  },
  secure: {
    kind: "switch",
    about: "Use TLS, logins and ACLs, with generated certificates and an admin; later starts stay secure",
  },
  tiered: {
    kind: "switch",
    about: "Let topics keep their history in a directory that stands in for a bucket; later starts keep it",
  },
  detach: { kind: "switch", about: "Run in the background until varve down" },
} as const;
upFlags satisfies FlagTable;

export const resetFlags = {
  yes: { kind: "switch", short: "y", about: "Delete without asking" },
} as const;
resetFlags satisfies FlagTable;
