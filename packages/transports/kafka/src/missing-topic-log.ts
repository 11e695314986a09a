// Logs the topics that clients expect the broker to create, as Kafka does by default. Their own error
// names neither the topic nor the setting.

import { internalTopicNames } from "@varve/model";
import { type Clock, type Logger, ThrottledLogger } from "@varve/runtime";

const windowMs = 60_000;
const topicsPerWindowMax = 20;

export class MissingTopicLog {
  readonly #log: ThrottledLogger;

  constructor(logger: Logger, clock: Clock) {
    this.#log = new ThrottledLogger({ clock, logger }, { intervalMs: windowMs, keysMax: topicsPerWindowMax });
  }

  /** Logs a client's use of a missing topic, at most once a minute for each topic. */
  write(topic: string, clientId: string, clientAddress: string): void {
    if (internalTopicNames.includes(topic)) return;
    const fields = {
      topic,
      client: clientAddress,
      clientId: clientId.slice(0, 100),
      advice: `run \`varve topic create ${topic}\`, or set auto.create.topics.enable=true`,
    };
    this.#log.warn("a Kafka client asked for a topic that does not exist", fields, topic);
  }
}
