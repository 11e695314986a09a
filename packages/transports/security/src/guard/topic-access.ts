// Checks permissions on topics, which requests identify by name or by id.

import type { BrokerApi, TopicReference } from "@varve/api";
import type { AclOperation, Failure, TopicId } from "@varve/model";
import type { Caller } from "../acl/caller.ts";

export class TopicAccess {
  readonly #api: BrokerApi;
  readonly #caller: Caller;

  constructor(api: BrokerApi, caller: Caller) {
    this.#api = api;
    this.#caller = caller;
  }

  /**
   * Returns the denial of an operation on a topic, if any. A name is checked whether or not the topic exists, and
   * a failure never reveals the name behind an id. An unknown id fails, since the broker could learn of it before
   * the request runs.
   */
  check(operation: AclOperation, topic: TopicReference): Failure | undefined {
    if ("name" in topic) return this.#caller.check(operation, { type: "topic", name: topic.name });
    const name = this.nameOf(topic.topicId);
    if (name === undefined) {
      return this.#caller.isUnrestricted
        ? undefined
        : { code: "UNKNOWN_TOPIC_ID", message: `no topic has the id ${topic.topicId}` };
    }
    const failure = this.#caller.check(operation, { type: "topic", name }, `the topic with id ${topic.topicId}`);
    return failure !== undefined && this.isVisible(name)
      ? { ...failure, message: `${failure.message} (${name})` }
      : failure;
  }

  isVisible(name: string): boolean {
    return this.#caller.allows("describe", { type: "topic", name });
  }

  /** Whether the caller may see the topic with this id. True for an unknown id, which reveals nothing. */
  isIdVisible(topicId: TopicId): boolean {
    const name = this.nameOf(topicId);
    return name === undefined || this.isVisible(name);
  }

  nameOf(topicId: TopicId): string | undefined {
    return this.#api.findTopic({ topicId })?.name;
  }

  /** Catches up with the controller if a topic is unknown, because it may have been created a moment ago. */
  async learn(topics: readonly TopicReference[], signal: AbortSignal): Promise<void> {
    const isUnknown = (topic: TopicReference) => "topicId" in topic && this.nameOf(topic.topicId) === undefined;
    if (!this.#caller.isUnrestricted && topics.some(isUnknown)) await this.#api.syncMetadata(signal);
  }
}
