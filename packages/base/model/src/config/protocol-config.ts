// Settings that all protocol gateways have. The listeners derive from the protocol table.

import { type ProtocolName, protocolNames, protocols } from "../protocols.ts";
import { amqpConfigTable } from "./amqp-config.ts";
import { mqttConfigTable } from "./mqtt-config.ts";
import type { Table } from "./property.ts";
import { pubsubConfigTable } from "./pubsub-config.ts";
import { sqsConfigTable } from "./sqs-config.ts";
import { zeromqConfigTable } from "./zeromq-config.ts";

type ListenerTable = {
  readonly [Name in ProtocolName as `${Name}.listener`]: {
    readonly type: "text";
    readonly default: string;
    readonly restart: true;
    readonly about: string;
  };
};

const listenerTable = Object.fromEntries(
  protocolNames.map((name) => {
    const { title, defaultPort } = protocols[name];
    const about = `host:port to listen on for ${title} clients, as in 127.0.0.1:${defaultPort}. Empty disables the protocol.`;
    return [`${name}.listener`, { type: "text", default: "", restart: true, about }];
  }),
) as ListenerTable;

const sharedTable = {
  "gateway.routes": {
    type: "list",
    default: [],
    restart: true,
    about:
      "Topics for the messages of the protocol gateways, each as FILTER=TOPIC with an MQTT filter, as in sensors/#=telemetry. The first match wins. Give all nodes the same list.",
  },
  "advertised.pulsar.listener": {
    type: "text",
    default: "",
    restart: true,
    about:
      "host:port to which lookups send Pulsar clients. Defaults to pulsar.listener, with the host of advertised.listener in place of a wildcard.",
  },
  "pulsar.shared.batches": {
    type: "boolean",
    default: false,
    restart: true,
    about:
      "Whether Shared consumers of Java 4.1 or later receive a producer's batch as one entry. That costs less CPU, but a negative ack then redelivers the batch's other open messages too.",
  },
  "pulsar.external.listener": {
    type: "text",
    default: "",
    restart: true,
    about:
      "A second host:port for Pulsar clients, such as those outside a container network. Its lookups return the leader's advertised.pulsar.external.listener.",
  },
  "advertised.pulsar.external.listener": {
    type: "text",
    default: "",
    restart: true,
    about: "As advertised.pulsar.listener, for pulsar.external.listener.",
  },
  "pulsar.http.listener": {
    type: "text",
    default: "",
    restart: true,
    about:
      "host:port of Pulsar's admin API, which also serves clients with an http:// service URL. Empty turns it off.",
  },
  "gateway.connections": {
    type: "count",
    default: 100_000,
    min: 1,
    max: 10_000_000,
    restart: true,
    about:
      "Maximum number of connections to all protocol gateways together; reduced to at most 80% of a lower ulimit -n. The log leaves them that many file descriptors.",
  },
} as const;
sharedTable satisfies Table;

export const protocolConfigTable: ListenerTable &
  typeof sharedTable &
  typeof amqpConfigTable &
  typeof mqttConfigTable &
  typeof pubsubConfigTable &
  typeof sqsConfigTable &
  typeof zeromqConfigTable = {
  ...listenerTable,
  ...sharedTable,
  ...amqpConfigTable,
  ...mqttConfigTable,
  ...pubsubConfigTable,
  ...sqsConfigTable,
  ...zeromqConfigTable,
};

/** Returns the protocols for which the server config sets a listener address. */
export function enabledProtocols(config: { readonly [Key in keyof ListenerTable]: string }): ProtocolName[] {
  return protocolNames.filter((name) => config[`${name}.listener`] !== "");
}

/** An additional listener of a protocol gateway, besides its main one. */
export interface ExtraListener {
  readonly protocol: ProtocolName;
  /** The server setting that holds the listener's address. */
  readonly key: string;
  /** A name that distinguishes this listener from the protocol's others. */
  readonly name: string;
  readonly address: string;
}

export function extraListeners(config: {
  readonly "pulsar.external.listener": string;
  readonly "pulsar.http.listener": string;
  readonly "zeromq.queue.listeners": readonly string[];
}): ExtraListener[] {
  const listeners = config["zeromq.queue.listeners"].map((item): ExtraListener => {
    const at = item.indexOf("=");
    const [name, address] = [item.slice(0, Math.max(0, at)), item.slice(at + 1)];
    return { protocol: "zeromq", key: "zeromq.queue.listeners", name, address };
  });
  for (const name of ["external", "http"] as const) {
    const key = `pulsar.${name}.listener` as const;
    if (config[key] !== "") listeners.push({ protocol: "pulsar", key, name, address: config[key] });
  }
  return listeners;
}
