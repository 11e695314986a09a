// The combinations of a system and a client that the rows compare.

import type { ClientName } from "./clients/client.ts";
import type { System } from "./cluster.ts";

export interface Contender {
  /** Identifies the contender in saved results. */
  readonly label: string;
  readonly system: System;
  readonly client: ClientName;
}

export const sdkOnVarve: Contender = { label: "Varve, SDK", system: "Varve", client: "Varve SDK" };
export const javaOnVarve: Contender = { label: "Varve, Java client", system: "Varve", client: "Java" };
export const kafkajsOnVarve: Contender = { label: "Varve, kafkajs", system: "Varve", client: "kafkajs" };
export const javaOnKafka: Contender = { label: "Kafka, Java client", system: "Kafka", client: "Java" };
export const kafkajsOnKafka: Contender = { label: "Kafka, kafkajs", system: "Kafka", client: "kafkajs" };
export const platformaticOnKafka: Contender = {
  label: "Kafka, @platformatic",
  system: "Kafka",
  client: "@platformatic/kafka",
};
