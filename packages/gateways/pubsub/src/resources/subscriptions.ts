// Creates, changes and deletes subscriptions, each of which is a share group on its topic's log.

import type { NamedAccess, ResetTarget } from "@varve/gateway";
import type { Clock } from "@varve/runtime";
import { alreadyExists, invalidArgument, notFound, StatusError, unimplemented } from "../errors.ts";
import { applyMask, groupNameOf, parseName } from "../names.ts";
import type * as messages from "../wire/messages.ts";
import type { Decoded } from "../wire/schema.ts";
import type { AllowedHosts } from "./allowed-hosts.ts";
import { warnOfInertFields } from "./inert-fields.ts";
import {
  type Call,
  type PushSettings,
  principalOf,
  type Registries,
  type Subscription,
  type SubscriptionAttributes,
  unchecked,
} from "./registries.ts";
import {
  groupSettings,
  mutableSubscriptionFields,
  type PushMessage,
  parseAttempts,
  parseSubscription,
  payloadOf,
  type SubscriptionMessage,
  subscriptionMessage,
} from "./subscription-fields.ts";
import type { Topics } from "./topics.ts";

/** Thrown when another update of a subscription came between the lookups and the write. */
class Conflict extends Error {}

export class Subscriptions {
  readonly #registries: Registries;
  readonly #registry: Registries["subscriptions"];
  readonly #clock: Clock;
  readonly #topics: Topics;
  readonly #pushHosts: AllowedHosts;

  constructor(registries: Registries, topics: Topics, pushHosts: AllowedHosts) {
    this.#registries = registries;
    this.#registry = registries.subscriptions;
    this.#clock = registries.gateway.ports.clock;
    this.#topics = topics;
    this.#pushHosts = pushHosts;
  }

  get(call: Call, name: string): Promise<Subscription> {
    return this.#find(call, name, "describe");
  }

  /**
   * Looks up a subscription to pull from or acknowledge in.
   * @throws unless the caller may read it, and it is attached.
   */
  async forReading(call: Call, name: string, lookUp: "get" | "cached" = "cached"): Promise<Subscription> {
    const subscription = await this.#find(call, name, "read", lookUp);
    if (subscription.attributes.isDetached)
      throw new StatusError("FAILED_PRECONDITION", `${name} is detached from its topic`);
    return subscription;
  }

  async describe(subscription: Subscription, signal: AbortSignal): Promise<SubscriptionMessage> {
    return subscriptionMessage(subscription, await this.#topics.of(subscription, signal));
  }

  async create(call: Call, message: SubscriptionMessage): Promise<Subscription> {
    const { name } = message;
    const groupName = groupNameOf(name, "subscriptions");
    const fields = parseSubscription(message);
    const push = this.#parsePush(call, message.pushConfig);
    const topic = await this.#topics.get(call, message.topic);
    const link = { topicName: topic.name, generation: topic.attributes.generation };
    const deadLetter = await this.#parseDeadLetter(call, message, topic.topic);
    const attributes = { ...fields, ...link, deadLetter, push };
    const group = { name: groupName, from: "latest", settings: groupSettings(attributes) } as const;
    const spec = { topic: { topic: topic.topic, topicId: topic.topicId }, group, attributes };
    const { entry, isNew } = await this.#registry.create(call.caller, name, spec, call.signal);
    if (!isNew) throw alreadyExists(name);
    warnOfInertFields(this.#registries, message);
    try {
      if (fields.retainsAcked) await this.#topics.retain(call, topic, fields.retentionMs);
    } catch (error) {
      await this.#registry.delete(unchecked(principalOf(call.caller)), name, call.signal);
      throw error;
    }
    return entry;
  }

  update(call: Call, request: Decoded<typeof messages.updateSubscriptionRequest>): Promise<Subscription> {
    const { subscription, updateMask } = request;
    return this.#change(call, subscription?.name ?? "", (current) =>
      applyMask(current, subscription!, updateMask, mutableSubscriptionFields),
    );
  }

  async modifyPush(call: Call, name: string, pushConfig: PushMessage | undefined): Promise<void> {
    await this.#change(call, name, (current) => ({ ...current, pushConfig }));
  }

  /**
   * Moves a subscription for a seek. Stores the seek's time first, so that the messages that it brings back do not
   * expire at once.
   */
  async rewind({ caller, signal }: Call, subscription: Subscription, target: ResetTarget): Promise<void> {
    const { name, id } = subscription;
    const stamp = (current: Subscription) => {
      if (current.id !== id) throw notFound(name);
      return { attributes: { ...current.attributes, soughtAtMs: this.#clock.wallMs() } };
    };
    const stamped = await this.#registry.update(unchecked(principalOf(caller)), name, stamp, signal);
    if (stamped === undefined) throw notFound(name);
    await this.#registry.reset(caller, stamped, target, signal);
  }

  /** Detaches a subscription from its topic, which drops its backlog for good. */
  async detach(call: Call, name: string): Promise<void> {
    const detached = await this.#change(call, name, (current) => ({ ...current, detached: true }));
    await this.#registry.purge(unchecked(principalOf(call.caller)), detached, call.signal);
  }

  async delete(call: Call, name: string): Promise<void> {
    const { attributes } = await this.#find(call, name, "delete");
    if (!(await this.#registry.delete(call.caller, name, call.signal))) throw notFound(name);
    await this.#topics.purge(attributes.topicName, call.signal);
  }

  async #find(
    { caller, signal }: Call,
    name: string,
    access: NamedAccess,
    lookUp: "get" | "cached" = "get",
  ): Promise<Subscription> {
    parseName(name, "subscriptions");
    const subscription = await this.#registry[lookUp](name, signal);
    this.#registry.authorize(caller, access, name, subscription);
    if (subscription === undefined) throw notFound(name);
    return subscription;
  }

  async #change(
    call: Call,
    name: string,
    change: (current: SubscriptionMessage) => SubscriptionMessage,
  ): Promise<Subscription> {
    for (;;) {
      const current = await this.#find(call, name, "alter");
      const attributes = await this.#changed(call, current, change);
      const write = (latest: Subscription) => {
        if (latest.id !== current.id || JSON.stringify(latest.attributes) !== JSON.stringify(current.attributes))
          throw new Conflict();
        return { attributes, settings: groupSettings(attributes) };
      };
      try {
        const updated = await this.#registry.update(call.caller, name, write, call.signal);
        if (updated !== undefined) return updated;
      } catch (error) {
        if (!(error instanceof Conflict)) throw error;
      }
    }
  }

  /**
   * Prepares a subscription's update. The push config and the dead-letter policy are checked again only if it
   * replaces them.
   */
  async #changed(
    call: Call,
    current: Subscription,
    change: (current: SubscriptionMessage) => SubscriptionMessage,
  ): Promise<SubscriptionAttributes> {
    const topic = await this.#topics.of(current, call.signal);
    const before = subscriptionMessage(current, topic);
    const after = change(before);
    const fields = parseSubscription(after);
    warnOfInertFields(this.#registries, after);
    let { push, deadLetter } = current.attributes;
    if (after.pushConfig !== before.pushConfig) {
      push = this.#parsePush(call, after.pushConfig);
      if (push !== undefined) this.#registry.require(call.caller, "read", current);
    }
    if (after.deadLetterPolicy !== before.deadLetterPolicy)
      deadLetter = await this.#parseDeadLetter(call, after, current.topic);
    if (fields.retainsAcked && topic !== undefined) await this.#topics.retain(call, topic, fields.retentionMs);
    return { ...current.attributes, ...fields, push, deadLetter };
  }

  #parsePush({ caller }: Call, config: PushMessage | undefined): PushSettings | undefined {
    if (config === undefined || config.pushEndpoint === "") return undefined;
    if (config.oidcToken) throw unimplemented("oidc_token, since it cannot sign as Google");
    const problem = this.#pushHosts.problemWith(config.pushEndpoint);
    if (problem !== undefined) throw invalidArgument(problem);
    if ([...config.attributes].some(([key, value]) => key.length + value.length > 256))
      throw invalidArgument("an attribute of push_config may have at most 256 characters");
    const attributes = Object.fromEntries(config.attributes);
    return { endpoint: config.pushEndpoint, attributes, payload: payloadOf(config), owner: principalOf(caller) };
  }

  async #parseDeadLetter(
    call: Call,
    { deadLetterPolicy: policy }: SubscriptionMessage,
    ownTopic: string,
  ): Promise<SubscriptionAttributes["deadLetter"]> {
    if (policy === undefined || (policy.deadLetterTopic === "" && policy.maxDeliveryAttempts === 0)) return undefined;
    const attempts = parseAttempts(policy.maxDeliveryAttempts);
    const { name, topic } = await this.#topics.get(call, policy.deadLetterTopic);
    if (topic === ownTopic) throw invalidArgument("the dead-letter topic must differ from the subscription's topic");
    return { topicName: name, topic, attempts };
  }
}
