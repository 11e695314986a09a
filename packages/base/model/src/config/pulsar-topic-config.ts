// The topic settings that only the Pulsar gateway reads.

import type { Table } from "./property.ts";

export const pulsarTopicConfigTable = {
  "pulsar.deduplication.enable": {
    type: "boolean",
    default: false,
    restart: false,
    about:
      "Confirm but do not store a Pulsar message whose sequence id is not above the last one of its producer's name.",
  },
  "pulsar.topic.name": {
    type: "text",
    default: "",
    restart: false,
    about:
      "The only Pulsar name of this topic, as in persistent://shop/eu/orders. If empty, it has every name whose parts, joined with dots, are the topic's name.",
  },
  "pulsar.namespace": {
    type: "text",
    default: "",
    restart: false,
    about:
      "Without pulsar.topic.name: the only namespace whose pattern subscriptions find this topic, as in shop/eu. The first Pulsar producer sets it.",
  },
  "pulsar.schema.compatibility": {
    type: "choice",
    choices: [
      "ALWAYS_COMPATIBLE",
      "ALWAYS_INCOMPATIBLE",
      "BACKWARD",
      "BACKWARD_TRANSITIVE",
      "FORWARD",
      "FORWARD_TRANSITIVE",
      "FULL",
      "FULL_TRANSITIVE",
    ],
    default: "FULL",
    restart: false,
    about: "The strategy by which a Pulsar client's schema is checked against the topic's versions.",
  },
  "pulsar.schema.min.version": {
    type: "count",
    default: 0,
    min: 0,
    max: 1_000,
    restart: false,
    about:
      "Pulsar schema versions below this count as deleted: no schema is checked against them. Their messages can still be decoded.",
  },
} as const;
pulsarTopicConfigTable satisfies Table;
