// The protocols that have a gateway with a listener of its own. Settings, the server, `varve up`,
// `startCluster`, metrics and the console iterate over this table.

/**
 * The protocols whose messages have a subject, such as an MQTT topic or an AMQP routing key, which
 * routes and filters match.
 */
export type SubjectProtocolName = "mqtt" | "nats" | "redis" | "zeromq" | "amqp" | "stomp";
export type ProtocolName = SubjectProtocolName | "sqs" | "pubsub" | "pulsar" | "registry" | "management";

export interface ProtocolDescriptor {
  /** The protocol's name, which is also the prefix of its settings. */
  readonly name: ProtocolName;
  /** The topic that stores the protocol's messages by default, if that is not named after the protocol. */
  readonly topic?: string;
  readonly title: string;
  readonly defaultPort: number;
  /** The ASCII character between the levels of a subject, and of a record key in the protocol's default topic. */
  readonly separator: string;
  /**
   * True if the protocol's clients name topics themselves. It then has no default topic, and `gateway.routes` does
   * not apply.
   */
  readonly lacksSubjects?: boolean;
  /**
   * True if `varve up --enable all` does not open this protocol, since it is newer than that flag and its port may
   * be taken.
   */
  readonly isLeftOutOfAll?: boolean;
  /** The protocol has no TLS, so its listener is in plaintext on any cluster. */
  readonly lacksTls?: boolean;
  /** The protocol is a set of gRPC services, so it listens on the message network. */
  readonly isGrpc?: boolean;
  /** Where the HTTP API's port serves the protocol over WebSocket. */
  readonly webSocket?: { readonly path: string; readonly subprotocols: readonly string[] };
}

export const protocols: { readonly [Name in ProtocolName]: ProtocolDescriptor } = {
  mqtt: {
    name: "mqtt",
    title: "MQTT",
    defaultPort: 1883,
    separator: "/",
    webSocket: { path: "/mqtt", subprotocols: ["mqtt", "mqttv3.1"] },
  },
  nats: { name: "nats", title: "NATS", defaultPort: 4222, separator: "." },
  redis: { name: "redis", title: "Redis Pub/Sub", defaultPort: 6379, separator: ":" },
  zeromq: { name: "zeromq", title: "ZeroMQ", defaultPort: 5555, separator: "/", lacksTls: true },
  amqp: { name: "amqp", title: "AMQP", defaultPort: 5672, separator: "." },
  stomp: {
    name: "stomp",
    topic: "amqp",
    title: "STOMP",
    defaultPort: 61613,
    separator: ".",
    webSocket: { path: "/stomp", subprotocols: ["v12.stomp", "v11.stomp", "v10.stomp"] },
  },
  sqs: { name: "sqs", title: "Amazon SQS", defaultPort: 9324, separator: "/", lacksSubjects: true },
  pubsub: {
    name: "pubsub",
    title: "Google Pub/Sub",
    defaultPort: 8085,
    separator: "/",
    lacksSubjects: true,
    isGrpc: true,
  },
  pulsar: { name: "pulsar", title: "Pulsar", defaultPort: 6650, separator: "/", lacksSubjects: true },
  registry: { name: "registry", title: "Schema registry", defaultPort: 18081, separator: "/", lacksSubjects: true },
  management: {
    name: "management",
    title: "RabbitMQ management",
    defaultPort: 15672,
    separator: "/",
    lacksSubjects: true,
    isLeftOutOfAll: true,
  },
};

export const protocolNames: readonly ProtocolName[] = Object.keys(protocols) as ProtocolName[];

export const subjectProtocolNames: readonly SubjectProtocolName[] = protocolNames.filter(
  (name): name is SubjectProtocolName => protocols[name].lacksSubjects !== true,
);

export function isProtocolName(name: string): name is ProtocolName {
  return Object.hasOwn(protocols, name);
}
