// Describes a broker's settings under Kafka's keys. All are read-only.

import type { InspectionApi } from "@varve/api";
import {
  type Property,
  printValue,
  type ServerConfig,
  type ServerConfigKey,
  serverConfigTable,
  topicConfigTable,
} from "@varve/model";
import { describedPartitionsMax, fetchBytesMax, requestBytesMax } from "../../../limits.ts";
import { type ConfigEntry, configSources, defaultEntry, overridden } from "./entries.ts";
import { brokerSynonyms } from "./synonyms.ts";

/** Only listed server settings are shown to clients. */
const sameKeys: readonly ServerConfigKey[] = [
  "auto.create.topics.enable",
  "broker.heartbeat.interval.ms",
  "broker.rack",
  "broker.session.timeout.ms",
  "connections.max.idle.ms",
  "controller.quorum.election.timeout.ms",
  "controller.quorum.voters",
  "default.replication.factor",
  "group.consumer.max.size",
  "log.cleaner.backoff.ms",
  "log.cleaner.dedupe.buffer.size",
  "log.retention.check.interval.ms",
  "node.id",
  "num.partitions",
  "offsets.retention.check.interval.ms",
  "offsets.retention.minutes",
  "offsets.topic.num.partitions",
  "offsets.topic.replication.factor",
  "offsets.topic.segment.bytes",
  "producer.id.expiration.ms",
  "replica.lag.time.max.ms",
  "share.coordinator.state.topic.num.partitions",
  "share.coordinator.state.topic.replication.factor",
  "share.coordinator.state.topic.segment.bytes",
  "transaction.max.timeout.ms",
  "transaction.state.log.num.partitions",
  "transaction.state.log.replication.factor",
  "transaction.state.log.segment.bytes",
  "transactional.id.expiration.ms",
];

const serverKeys: Readonly<Record<string, ServerConfigKey>> = {
  ...Object.fromEntries(sameKeys.map((key) => [key, key])),
  "broker.id": "node.id",
  "log.dir": "data.dir",
  "log.dirs": "data.dir",
  "max.connections": "connections",
  "process.roles": "roles",
};

const hourMs = 3_600_000;

const fixedValues: Readonly<Record<string, boolean | number>> = {
  "auto.leader.rebalance.enable": true,
  "controlled.shutdown.enable": true,
  "delete.topic.enable": true,
  "fetch.max.bytes": fetchBytesMax,
  "log.cleaner.enable": true,
  "log.retention.hours": topicConfigTable["retention.ms"].default / hourMs,
  "log.roll.hours": topicConfigTable["segment.ms"].default / hourMs,
  "max.request.partition.size.limit": describedPartitionsMax,
  "remote.log.storage.system.enable": false,
  "socket.request.max.bytes": requestBytesMax,
};

export function brokerEntries(api: InspectionApi): readonly ConfigEntry[] {
  const { settings } = api;
  const advertised = api
    .registeredBrokers()
    .flatMap(({ id, address }) => (id === settings["node.id"] ? [address] : []));
  const protocol = securityProtocol(settings);
  const listeners = [
    listenerEntry("listeners", "kafka.listener", protocol, settings["kafka.listener"]),
    listenerEntry("advertised.listeners", "advertised.kafka.listener", protocol, advertised),
  ];
  const configured = Object.entries(serverKeys).map(([name, key]) => {
    const property = serverConfigTable[key];
    const entry = defaultEntry(name, property, name);
    return printValue(settings[key]) === printValue(property.default)
      ? entry
      : overridden(entry, settings[key], configSources.staticBroker);
  });
  const topicDefaults = Object.entries(topicConfigTable).flatMap(([key, property]) => {
    const name = brokerSynonyms.get(key);
    return name === undefined ? [] : [defaultEntry(name, property, name)];
  });
  const fixed = Object.entries(fixedValues).map(([name, value]) => defaultEntry(name, fixedProperty(value), name));
  return [...listeners, ...configured, ...topicDefaults, ...fixed].map((entry) => ({ ...entry, readOnly: true }));
}

function securityProtocol(settings: ServerConfig): string {
  const transport = settings["tls.cert.file"] === "" ? "PLAINTEXT" : "SSL";
  return settings["access.control"] === "off" ? transport : `SASL_${transport}`;
}

function listenerEntry(
  name: string,
  key: ServerConfigKey,
  protocol: string,
  addresses: readonly string[],
): ConfigEntry {
  const urls = addresses.map((address) => `${protocol}://${address}`);
  return overridden(defaultEntry(name, serverConfigTable[key], undefined), urls, configSources.staticBroker);
}

function fixedProperty(value: boolean | number): Property {
  const common = { restart: true, about: "Not configurable." };
  return typeof value === "boolean"
    ? { ...common, type: "boolean", default: value }
    : { ...common, type: "count", default: value, min: value, max: value };
}
