// Describes a broker's settings under Kafka's keys.

import type { InspectionApi, SettingDescription } from "@varve/api";
import {
  offsetsRetentionMinutes,
  type Property,
  printValue,
  type ServerConfig,
  type ServerConfigKey,
  serverConfigTable,
  topicConfigTable,
} from "@varve/model";
import { describedPartitionsMax, fetchBytesMax, requestBytesMax } from "../../../limits.ts";
import { type ConfigEntry, configSources, defaultEntry, layered, overridden } from "./entries.ts";
import { inertSynonyms } from "./synonyms.ts";

/** The settings that need a restart and are still shown to Kafka clients. */
const sameKeys: readonly ServerConfigKey[] = [
  "broker.heartbeat.interval.ms",
  "broker.rack",
  "broker.session.timeout.ms",
  "connections.max.idle.ms",
  "controller.quorum.election.timeout.ms",
  "controller.quorum.voters",
  "group.consumer.max.size",
  "log.cleaner.backoff.ms",
  "log.cleaner.dedupe.buffer.size",
  "log.retention.check.interval.ms",
  "log.retention.hours",
  "log.roll.hours",
  "node.id",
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

const fixedValues: Readonly<Record<string, boolean | number>> = {
  "auto.leader.rebalance.enable": true,
  "controlled.shutdown.enable": true,
  "delete.topic.enable": true,
  "fetch.max.bytes": fetchBytesMax,
  "log.cleaner.enable": true,
  "max.request.partition.size.limit": describedPartitionsMax,
  "socket.request.max.bytes": requestBytesMax,
};

/** The values that are set for the whole cluster. Kafka lists no others for that resource. */
export function clusterEntries(dynamic: readonly SettingDescription[]): readonly ConfigEntry[] {
  return dynamic.filter(({ source }) => source === "cluster").map(dynamicEntry);
}

/**
 * Lists a broker's settings for DescribeConfigs.
 * @param dynamic those that can change at run time. The others are read-only.
 */
export function brokerEntries(api: InspectionApi, dynamic: readonly SettingDescription[]): readonly ConfigEntry[] {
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
    // To Kafka's tools, a retention of 0 would mean that offsets expire at once.
    const shown = key === "offsets.retention.minutes" ? { ...property, default: offsetsRetentionMinutes(0) } : property;
    const entry = defaultEntry(name, shown as Property, name);
    return printValue(settings[key]) === printValue(property.default)
      ? entry
      : overridden(entry, settings[key], configSources.file);
  });
  const inert = Object.entries(topicConfigTable).flatMap(([key, property]) => {
    const name = inertSynonyms.get(key);
    return name === undefined ? [] : [defaultEntry(name, property, name)];
  });
  const derived = { "remote.log.storage.system.enable": settings["remote.storage.url"] !== "" };
  const fixed = Object.entries({ ...fixedValues, ...derived }).map(([name, value]) =>
    defaultEntry(name, fixedProperty(value), name),
  );
  const readOnly = [...listeners, ...configured, ...inert, ...fixed].map((entry) => ({ ...entry, readOnly: true }));
  const names = new Set(dynamic.map(({ key }) => key));
  return [...readOnly.filter(({ name }) => !names.has(name)), ...dynamic.map(dynamicEntry)];
}

function dynamicEntry({ key, layers }: SettingDescription): ConfigEntry {
  return layered(defaultEntry(key, serverConfigTable[key as ServerConfigKey], key), layers);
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
  return overridden(defaultEntry(name, serverConfigTable[key], undefined), urls, configSources.file);
}

function fixedProperty(value: boolean | number): Property {
  const common = { restart: true, about: "Not configurable." };
  return typeof value === "boolean"
    ? { ...common, type: "boolean", default: value }
    : { ...common, type: "count", default: value, min: value, max: value };
}
