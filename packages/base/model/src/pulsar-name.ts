// The parts of Pulsar's naming that brokers need too, since a topic's settings can give it a Pulsar name.

import { legalNamesOf } from "./hashed-name.ts";

export const pulsarScheme = "persistent://";
export const pulsarDefaultNamespace = "public/default";

/** Completes `orders` or `shop/eu/orders` to the form `persistent://TENANT/NAMESPACE/TOPIC`. */
export function fullPulsarName(name: string): string {
  if (name.startsWith(pulsarScheme)) return name;
  return name.includes("/") ? pulsarScheme + name : `${pulsarScheme}${pulsarDefaultNamespace}/${name}`;
}

/** Returns the prefix of the Varve topic names in a Pulsar namespace, such as `shop.eu.` for `shop/eu`. */
export function pulsarTopicPrefixOf(namespace: string): string {
  return namespace === pulsarDefaultNamespace ? "" : `${namespace.replace("/", ".")}.`;
}

/**
 * If this topic setting gives `topic` the Pulsar name or namespace that would belong to another topic, returns
 * that topic's name. That topic need not exist.
 */
export function aliasedTopicOf(topic: string, key: string, value: string): string | undefined {
  if (value === "") return undefined;
  if (key === "pulsar.namespace") {
    const prefix = pulsarTopicPrefixOf(value);
    return topic.startsWith(prefix) ? undefined : prefix + topic;
  }
  if (key !== "pulsar.topic.name") return undefined;
  const fullName = fullPulsarName(value);
  const parts = fullName.slice(pulsarScheme.length).split("/");
  const plain = pulsarTopicPrefixOf(parts.slice(0, 2).join("/")) + parts.slice(2).join("/");
  const [aliased] = legalNamesOf(plain, [fullName]);
  return aliased === topic ? undefined : aliased;
}
