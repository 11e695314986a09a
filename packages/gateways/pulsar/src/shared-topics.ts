// Warns when several Pulsar names reach one topic, as they can if it has no `pulsar.topic.name`.

import type { KnownTopic } from "@varve/gateway";
import { commandAdvice, type TopicId } from "@varve/model";
import type { Logger } from "@varve/runtime";
import { isShareable, ownerOf, type TopicName } from "./topic-names.ts";

export class SharedTopics {
  readonly #logger: Logger;
  /** For each Varve topic, the namespaces of the Pulsar topic names that have been mapped to it. */
  readonly #seen = new Map<string, { readonly topicId: TopicId; readonly namespaces: Set<string> }>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /**
   * Records the use of a Pulsar name, and warns once if it shares its topic with another namespace. Of other
   * nodes' clients, only the first producer's namespace is known.
   */
  noteUse(place: TopicName & KnownTopic): void {
    const { topic, topicId, namespace, fullName, config } = place;
    if (!isShareable(place) || ownerOf(place) !== undefined) return;
    if (this.#seen.get(topic)?.topicId !== topicId) this.#seen.set(topic, { topicId, namespaces: new Set() });
    const { namespaces } = this.#seen.get(topic)!;
    if (namespaces.has(namespace)) return;
    namespaces.add(namespace);
    const otherNamespace = [config["pulsar.namespace"], ...namespaces].find(
      (each) => each !== "" && each !== namespace,
    );
    if (otherNamespace === undefined) return;
    this.#logger.warn("Pulsar names of different namespaces share a topic, and get each other's messages", {
      topic,
      name: fullName,
      otherNamespace,
      next: `${commandAdvice("topic alter", topic, "--set", "pulsar.topic.name=NAME")} keeps it for one name`,
    });
  }
}
