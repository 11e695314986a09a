// The settings of the MQTT gateway, besides its listener.

import type { Table } from "./property.ts";

export const mqttConfigTable = {
  "mqtt.session.expiry.max.ms": {
    type: "ms",
    default: 7_776_000_000,
    min: 0,
    max: 4_294_967_295_000,
    restart: true,
    about:
      "The longest that an MQTT session lasts without a connection. It applies to every persistent session of MQTT 3.1.1.",
  },
  "mqtt.keep.alive.max.ms": {
    type: "ms",
    default: 0,
    min: 0,
    max: 65_535_000,
    restart: true,
    about:
      "The keep-alive of MQTT 5 clients that ask for a longer one or none, rounded up to seconds; 0 for no limit. Earlier versions keep their own.",
  },
  "mqtt.sessions.bytes": {
    type: "bytes",
    default: 200_000_000,
    min: 1_000_000,
    max: 2_147_483_648,
    restart: true,
    about:
      "The size of all MQTT sessions in the cluster, at 1,000 bytes each plus their state. Every MQTT node holds a copy.",
  },
  "mqtt.retained.messages": {
    type: "count",
    default: 160_000,
    min: 1,
    max: 2_500_000,
    restart: true,
    about: "The most retained MQTT messages in the cluster. Half as many again are a reserve for users who hold few.",
  },
  "mqtt.retained.bytes": {
    type: "bytes",
    default: 167_772_160,
    min: 1_024,
    max: 2_147_483_648,
    restart: true,
    about:
      "The size of all retained MQTT messages in the cluster, with the same reserve. One node holds them in memory.",
  },
  "mqtt.inflight.messages": {
    type: "count",
    default: 256,
    min: 1,
    max: 4_096,
    restart: true,
    about:
      "The most unacknowledged messages to an MQTT client that states no Receive Maximum, as none does before MQTT 5.",
  },
  "mqtt.copy.per.identifier": {
    type: "boolean",
    default: true,
    restart: true,
    about:
      "Whether overlapping MQTT 5 subscriptions get a copy for each subscription identifier. Otherwise one copy lists all.",
  },
} as const;
mqttConfigTable satisfies Table;
