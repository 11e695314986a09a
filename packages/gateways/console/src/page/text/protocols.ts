// The names of the protocols, and how each writes a subject filter.

import type { TailProtocol } from "@varve/rest-api";

type OtherProtocol = "grpc" | "kafka" | "http" | "sqs" | "pubsub" | "pulsar" | "registry" | "management";

export const protocolTitles: Readonly<Record<TailProtocol | OtherProtocol, string>> = {
  grpc: "gRPC",
  kafka: "Kafka",
  http: "HTTP",
  mqtt: "MQTT",
  nats: "NATS",
  redis: "Redis",
  zeromq: "ZeroMQ",
  amqp: "AMQP",
  stomp: "STOMP",
  sqs: "SQS",
  pubsub: "Pub/Sub",
  pulsar: "Pulsar",
  registry: "Schema registry",
  management: "RabbitMQ management",
};

/** A protocol's display name. It accepts unknown names, since a node of a later release may have more protocols. */
export function protocolTitle(name: string): string {
  return Object.hasOwn(protocolTitles, name) ? protocolTitles[name as TailProtocol] : name;
}

/** The syntax of each protocol's subject filters. `all` is the filter that matches every subject. */
export const filterSyntaxes: Readonly<Record<TailProtocol, { readonly all: string; readonly hint: string }>> = {
  mqtt: { all: "#", hint: "sensors/+/temp: + is one level, and # is the rest" },
  nats: { all: ">", hint: "sensors.*.temp: * is one token, and > is the rest" },
  redis: { all: "*", hint: "sensors:*:temp: a pattern with *, ? and [a-z]" },
  zeromq: { all: "", hint: "sensors/: the start of the first frame" },
  amqp: { all: "#", hint: "sensors.*.temp, sent to amq.topic: * is one word, and # is the rest" },
  stomp: { all: "#", hint: "sensors.*.temp, sent to /topic/: * is one word, and # is the rest" },
};
