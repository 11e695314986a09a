// Parses Pulsar's topic names, and finds the topic that each one stands for.
//
// A name's parts joined with dots are its plain topic name, which several Pulsar names may share. The gateway
// records in `pulsar.topic.name` for which of them it has created a topic, and the others get a hashed name.
// A topic without that setting, as from an earlier release, serves every name that joins to it.

import { type ClientName, type KnownTopic, topicsOfName, unifiedTopicName } from "@varve/gateway";
import { fullPulsarName, internalTopicNames, pulsarTopicPrefixOf, pulsarScheme as scheme } from "@varve/model";
import { noTransactions, notAllowed, PulsarError } from "./errors.ts";
import { pulsarTopicNameLengthMax } from "./limits.ts";

export interface TopicName {
  /** The name of the Varve topic that this Pulsar name stands for. */
  readonly topic: string;
  /** The partition that the name's suffix `-partition-N` selects, if it has one. */
  readonly partition: number | undefined;
  /** The full Pulsar name without a partition suffix, as in `persistent://public/default/orders`. */
  readonly fullName: string;
  /** The tenant and namespace, as in `public/default`. */
  readonly namespace: string;
  /** The Pulsar name in the form from which the Varve topic's name and ACL resource are derived. */
  readonly clientName: ClientName;
  /** Whether the Varve topic has another name than the plain one that the Pulsar name would normally get. */
  readonly isRenamed: boolean;
}

/** The topic lookups of this node's metadata. */
export interface TopicCatalog {
  topicOf(topic: string): KnownTopic | undefined;
  topicNames(): Iterable<string>;
}

/**
 * Maps a Pulsar topic name to the Varve topic that has it, or else to the one to create for it.
 * @throws {PulsarError}
 */
export function resolveTopicName(text: string, catalog: TopicCatalog): TopicName {
  if (text.startsWith(`non-${scheme}`)) throw notAllowed("Varve has no non-persistent topics; use persistent://");
  if (text.length > pulsarTopicNameLengthMax) throw invalid(`has over ${pulsarTopicNameLengthMax} characters`);
  const [, namespace = "", local = "", partition] =
    /^persistent:\/\/([^/]+\/[^/]+)\/(.*?)(?:-partition-(0|[1-9][0-9]{0,8}))?$/.exec(fullPulsarName(text)) ?? [];
  // Clients look for the transaction coordinators there.
  if (namespace === "pulsar/system") throw noTransactions();
  if (local === "" || /\p{Cc}|\s$/u.test(text)) throw invalid("must be TOPIC or persistent://TENANT/NAMESPACE/TOPIC");
  const plain = prefixOf(namespace) + local;
  if (internalTopicNames.includes(plain)) throw invalid("is reserved");
  const fullName = `${scheme}${namespace}/${local}`;
  const clientName = { protocol: "pulsar", wanted: plain, identity: [fullName] } as const;
  const topic = topicFor(fullName, clientName, catalog);
  return {
    topic,
    partition: partition ? Number(partition) : undefined,
    fullName,
    namespace,
    clientName,
    isRenamed: topic !== plain,
  };
}

function topicFor(fullName: string, name: ClientName, catalog: TopicCatalog): string {
  const plain = name.wanted;
  const known = catalog.topicOf(plain);
  if (ownerOf(known) === fullName) return plain;
  const choices = topicsOfName(name);
  const hashed = choices.at(-1)!;
  if (ownerOf(catalog.topicOf(hashed)) === fullName) return hashed;
  if (known !== undefined && ownerOf(known) === undefined) return plain;
  let isFree = known === undefined && choices.includes(plain);
  const unified = unifiedTopicName(plain);
  for (const topic of catalog.topicNames()) {
    if (ownerOf(catalog.topicOf(topic)) === fullName) return topic;
    isFree &&= topic.length !== plain.length || unifiedTopicName(topic) !== unified;
  }
  return isFree ? plain : hashed;
}

/**
 * Returns the one Pulsar name that a Varve topic is reserved for, from its setting `pulsar.topic.name`. Undefined
 * if it has none.
 */
export function ownerOf(known: KnownTopic | undefined): string | undefined {
  const name = known?.config["pulsar.topic.name"];
  return name ? fullPulsarName(name) : undefined;
}

/** The Pulsar namespace that a topic's settings name, if any. */
export function namespaceOf(known: KnownTopic | undefined): string | undefined {
  const owner = ownerOf(known);
  return owner?.slice(scheme.length).split("/", 2).join("/") ?? (known?.config["pulsar.namespace"] || undefined);
}

/** Whether another Pulsar name could stand for the same topic. */
export function isShareable({ topic, isRenamed }: TopicName): boolean {
  return isRenamed || /.\..+\../.test(topic);
}

/**
 * Returns the full Pulsar name under which a Varve topic is listed in a namespace, as for pattern subscriptions.
 * Undefined if it is not listed there.
 */
export function listedName(topic: string, known: KnownTopic, namespace: string): string | undefined {
  const start = `${scheme}${namespace}/`;
  const owner = ownerOf(known);
  if (owner !== undefined) return owner.startsWith(start) ? owner : undefined;
  const prefix = prefixOf(namespace);
  const isInNamespace = topic.startsWith(prefix) && (known.config["pulsar.namespace"] || namespace) === namespace;
  return isInNamespace && !internalTopicNames.includes(topic) ? start + topic.slice(prefix.length) : undefined;
}

function prefixOf(namespace: string): string {
  if (/^[^/]+\/[^/]+$/.test(namespace)) return pulsarTopicPrefixOf(namespace);
  throw new PulsarError("InvalidTopicName", "a namespace has the form TENANT/NAMESPACE");
}

function invalid(problem: string): PulsarError {
  return new PulsarError("InvalidTopicName", `the topic name ${problem}`);
}
