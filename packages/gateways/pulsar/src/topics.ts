// Finds and lists the topics of Pulsar's clients, and creates them on first use.

import {
  type BusCaller,
  checkNamedTopic,
  type Gateway,
  homeTopicOf,
  type KnownTopic,
  type LocalBroker,
  mayClaim,
  type NewTopic,
} from "@varve/gateway";
import { type AclOperation, ClusterError, failureOf, ignoring } from "@varve/model";
import { sleep, untilAborted } from "@varve/runtime";
import { gatewayNodePrincipal } from "@varve/security";
import { PulsarError } from "./errors.ts";
import { pulsarBatchBytesMax } from "./limits.ts";
import { SharedTopics } from "./shared-topics.ts";
import {
  isShareable,
  listedName,
  ownerOf,
  resolveTopicName,
  type TopicCatalog,
  type TopicName,
} from "./topic-names.ts";

export interface Place extends TopicName, KnownTopic {}

export interface ListedTopic {
  readonly topic: string;
  /** The topic's full Pulsar name. */
  readonly name: string;
  readonly known: KnownTopic;
}

type NewConfig = NewTopic["config"];

/** The settings that a namespace gives to a new topic. */
export type NamespaceConfig = (namespace: string, signal: AbortSignal) => Promise<NewConfig>;

/** How long opening a producer waits for the controller to store the producer's namespace in the topic's settings. */
const namespaceWaitMs = 1_000;

/**
 * Requires an ACL operation on a Pulsar topic.
 * @throws {ClusterError} a denial, which is audited.
 */
export function requireAccess(caller: BusCaller, operation: AclOperation, { clientName, topic }: TopicName): void {
  const denial = checkNamedTopic(caller, operation, clientName, topic);
  if (denial !== undefined) throw new ClusterError(denial.code, denial.message);
}

export class Topics {
  readonly #gateway: Gateway;
  readonly #catalog: TopicCatalog;
  readonly #shared: SharedTopics;
  readonly #namespaceConfig: NamespaceConfig | undefined;

  constructor(gateway: Gateway, broker: LocalBroker, namespaceConfig: NamespaceConfig | undefined) {
    this.#namespaceConfig = namespaceConfig;
    this.#gateway = gateway;
    this.#shared = new SharedTopics(gateway.ports.logger);
    this.#catalog = { topicOf: gateway.topicOf, topicNames: () => broker.topicNames() };
  }

  /**
   * Maps a Pulsar topic name to its Varve topic.
   * @throws {PulsarError}
   */
  resolve(text: string): TopicName {
    return resolveTopicName(text, this.#catalog);
  }

  /** Looks up a topic. Undefined if it does not exist. */
  async #find(caller: BusCaller, name: TopicName): Promise<Place | undefined> {
    requireAccess(caller, "describe", name);
    const find = async () => placeIn(await this.#gateway.topic(name.topic), name);
    return find().catch(ignoring("UNKNOWN_TOPIC_OR_PARTITION"));
  }

  /**
   * Looks up a topic that must exist.
   * @throws {PulsarError} TopicNotFound
   */
  async get(caller: BusCaller, name: TopicName): Promise<Place> {
    const place = await this.#find(caller, name);
    if (place === undefined)
      throw new PulsarError("TopicNotFound", `topic ${name.isRenamed ? name.fullName : name.topic} does not exist`);
    this.#shared.noteUse(place);
    return place;
  }

  /**
   * Looks up a topic by a client's text. Undefined if it is missing, or no topic can have the name: Java's client
   * looks up its topic patterns too.
   */
  async locate(caller: BusCaller, text: string): Promise<Place | undefined> {
    try {
      const name = this.resolve(text);
      const { clientName, topic } = name;
      const isHidden = !caller.session.permissions.allows("describe", { type: "topic", name: topic });
      // No ACL covers a pattern, which is no legal topic name. So a hidden topic of such a name counts as missing.
      const isMissing = isHidden
        ? homeTopicOf(clientName) !== clientName.wanted
        : name.isRenamed && this.#gateway.topicOf(topic) === undefined;
      return isMissing ? undefined : await this.#find(caller, name);
    } catch (error) {
      if (error instanceof PulsarError && error.code === "InvalidTopicName") return undefined;
      throw error;
    }
  }

  /** Creates a missing topic with one partition, if the caller wants to and may. @throws as `get` */
  async open(caller: BusCaller, name: TopicName, creates: boolean, signal: AbortSignal): Promise<Place> {
    const { topic, partition } = name;
    if (partition !== undefined || !creates || !mayClaim(caller, name.clientName, topic)) return this.get(caller, name);
    requireAccess(caller, "describe", name);
    const ensure = (config: NewConfig) => this.#gateway.busTopics.ensure(topic, config);
    const place = placeIn(await untilAborted(this.#create(name, ensure, signal), signal), name);
    this.#shared.noteUse(place);
    return place;
  }

  /**
   * Creates a topic. Call `requireClaim` first.
   * @returns false if it exists.
   */
  async createNew(name: TopicName, partitions: number, signal: AbortSignal): Promise<boolean> {
    const { busTopics } = this.#gateway;
    const ensure = (config: NewConfig) => busTopics.ensureCurrent(name.topic, config, signal, partitions);
    return (await this.#create(name, ensure, signal)).isNew === true;
  }

  /** Creates a topic that is reserved for one Pulsar name. */
  async #create<Topic>(name: TopicName, ensure: (config: NewConfig) => Promise<Topic>, signal: AbortSignal) {
    const isMissing = this.#gateway.topicOf(name.topic) === undefined;
    const policies = isMissing ? await this.#namespaceConfig?.(name.namespace, signal) : undefined;
    const config = { "max.message.bytes": pulsarBatchBytesMax, ...policies };
    return ensure(isShareable(name) ? { ...config, "pulsar.topic.name": name.fullName } : config);
  }

  /**
   * Stores the Pulsar namespace in the settings of a topic that several Pulsar names could map to, unless one is
   * stored. Pattern subscriptions of other namespaces then no longer find the topic.
   */
  async recordNamespace(place: Place): Promise<void> {
    const { topic, namespace, config } = place;
    if (!isShareable(place) || ownerOf(place) !== undefined || config["pulsar.namespace"] !== "") return;
    const { ports, node } = this.#gateway;
    const record = async () => {
      try {
        using lease = await this.#gateway.acquire(gatewayNodePrincipal("pulsar"), node.signal);
        await lease.varve.admin.alterConfigs(
          topic,
          { set: { "pulsar.namespace": namespace } },
          { signal: node.signal },
        );
      } catch (error) {
        if (!node.signal.aborted)
          ports.logger.warn("cannot set pulsar.namespace", { topic, namespace, cause: failureOf(error).message });
      }
    };
    await Promise.race([record(), sleep(ports.clock, namespaceWaitMs, node.signal)]);
  }

  /**
   * Lists the full names of a namespace's topics that the caller may describe. A partitioned one is listed as its
   * partitions.
   */
  list(caller: BusCaller, namespace: string): string[] {
    return this.described(caller, namespace).flatMap(({ name, known: { partitionCount: length } }) =>
      length === 1 ? name : Array.from({ length }, (_, partition) => `${name}-partition-${partition}`),
    );
  }

  /** The namespace's topics that the caller may describe. */
  described({ session }: BusCaller, namespace: string): ListedTopic[] {
    const { permissions } = session;
    return [...this.inNamespace(namespace)].filter(({ topic: name }) =>
      permissions.allows("describe", { type: "topic", name }),
    );
  }

  *inNamespace(namespace: string): Generator<ListedTopic, void> {
    for (const topic of this.#catalog.topicNames()) {
      const known = this.#gateway.topicOf(topic);
      const name = known && listedName(topic, known, namespace);
      if (known !== undefined && name !== undefined) yield { topic, name, known };
    }
  }
}

function placeIn(known: KnownTopic, name: TopicName): Place {
  const { topicId, partitionCount, config } = known;
  // The client asks again, and by then the name resolves to a topic of its own.
  if ((ownerOf(known) ?? name.fullName) !== name.fullName)
    throw new PulsarError("ServiceNotReady", `topic ${name.topic} was just created for another name`);
  if ((name.partition ?? 0) < partitionCount) return { ...name, topicId, partitionCount, config };
  // This node may not know yet of partitions that were just added.
  throw new PulsarError("ServiceNotReady", `topic ${name.topic} has no partition ${name.partition}`);
}
