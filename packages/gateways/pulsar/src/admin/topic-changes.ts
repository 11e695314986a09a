// Finds the topic of a route, and changes topics as the caller, so that brokers check and audit each change.

import type { ClientLease, KnownTopic } from "@varve/gateway";
import { RestError } from "@varve/listener";
import type { TopicConfig } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { TopicName } from "../topic-names.ts";
import type { Place } from "../topics.ts";
import type { Call } from "./call.ts";

/** The path of a topic in the admin API. Its segments are the tenant, the namespace and the topic. */
export const topicPath = "/admin/v2/persistent/*/*/*";

const pollMs = 10;

export function fullNameOf([tenant = "", namespace = "", topic = ""]: readonly string[]): string {
  if (`${tenant}${namespace}`.includes("/")) throw new RestError(412, "a tenant or namespace has no / in its name");
  return `persistent://${tenant}/${namespace}/${topic}`;
}

/** Rejects the name of a single partition, for a call that applies only to a whole topic. */
export function wholeTopic<Name extends TopicName>(name: Name): Name {
  if (name.partition === undefined) return name;
  throw new RestError(412, `this call applies to the whole topic ${name.fullName}, not to a partition`);
}

/** Looks up the topic that a request's path names. The caller needs `describe` on it. */
export function placeOf({ node, caller }: Call, parts: readonly string[]): Promise<Place> {
  return node.topics.get(caller, node.topics.resolve(fullNameOf(parts)));
}

/**
 * Changes a topic, and resolves once this node's metadata shows the change, so that the caller's next request sees
 * it.
 */
export async function changeTopic(
  { node: { gateway }, caller, signal }: Call,
  topic: string,
  change: (admin: ClientLease["varve"]["admin"]) => Promise<unknown>,
  isChanged: (known: KnownTopic) => boolean,
): Promise<void> {
  using lease = await gateway.acquire(caller.session.principal, signal);
  await change(lease.varve.admin);
  for (let known = gateway.topicOf(topic); known !== undefined && !isChanged(known); known = gateway.topicOf(topic))
    await sleep(gateway.ports.clock, pollMs, signal);
}

export function alterTopic<Key extends keyof TopicConfig & `pulsar.${string}`>(
  call: Call,
  topic: string,
  key: Key,
  value: TopicConfig[Key],
) {
  const { signal } = call;
  return changeTopic(
    call,
    topic,
    (admin) => admin.alterConfigs(topic, { set: { [key]: value } }, { signal }),
    ({ config }) => config[key] === value,
  );
}
