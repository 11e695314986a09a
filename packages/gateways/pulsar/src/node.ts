// What all Pulsar connections of a node share.

import type { Gateway, LocalBroker, ProtocolContext } from "@varve/gateway";
import type { Subscriptions } from "./consuming/subscriptions.ts";
import type { Lookup } from "./lookup.ts";
import type { Producers } from "./producing/producers.ts";
import type { Schemas } from "./schemas.ts";
import type { Topics } from "./topics.ts";

export interface PulsarNode {
  readonly gateway: Gateway;
  readonly broker: LocalBroker;
  readonly catalog: ProtocolContext["catalog"];
  /** The name and release that clients are told. */
  readonly server: string;
  /** Whether shared subscriptions are sent batches, from the setting `pulsar.shared.batches`. */
  readonly sendsBatches: boolean;
  readonly topics: Topics;
  readonly lookup: Lookup;
  readonly schemas: Schemas;
  readonly producers: Producers;
  readonly subscriptions: Subscriptions;
}
