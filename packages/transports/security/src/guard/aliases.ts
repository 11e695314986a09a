// The permissions for topic settings that give a topic another's name: docs/decisions/0022-security.md.

import type { BrokerApi, ConfigChange } from "@varve/api";
import { aliasedTopicOf, clusterResource, type Failure, throwIfFailed } from "@varve/model";
import type { Caller } from "../acl/caller.ts";

/**
 * Checks the permissions for a topic's aliases, which are settings that give it another topic's Pulsar name. An
 * alias needs `create` on the topic whose name it takes. The name's messages then pass through `topic`, so a
 * caller that may read or write that needs the same right on the aliased topic.
 */
export function checkAliases(
  caller: Caller,
  topic: string,
  settings: Iterable<readonly [key: string, value: string]>,
): Failure | undefined {
  for (const [key, value] of settings) {
    const name = aliasedTopicOf(topic, key, value);
    if (name === undefined) continue;
    for (const operation of ["create", "read", "write"] as const) {
      const isNeeded =
        operation === "create"
          ? !caller.isGranted("create", clusterResource)
          : caller.isGranted(operation, { type: "topic", name: topic });
      const denial = isNeeded ? caller.check(operation, { type: "topic", name }) : undefined;
      if (denial !== undefined) return { ...denial, message: `${denial.message}, which ${key} stands for` };
    }
  }
  return undefined;
}

/** Whether a config change gives a topic another topic's Pulsar name (an alias), and so needs `requireNewAliases`. */
export function setsAlias({ topicName, set }: ConfigChange): boolean {
  return [...set].some(([key, value]) => aliasedTopicOf(topicName, key, value) !== undefined);
}

/**
 * Requires the permissions for the aliases (Pulsar names of other topics) that a config change adds. It skips
 * those that the topic has already, since Kafka's AlterConfigs repeats every setting.
 */
export async function requireNewAliases(
  api: BrokerApi,
  caller: Caller,
  { topicName, set }: ConfigChange,
  signal: AbortSignal,
): Promise<void> {
  await api.syncMetadata(signal);
  const current = new Map((await api.describeConfigs(topicName, signal)).map(({ key, value }) => [key, value]));
  const changed = [...set].filter(([key, value]) => current.get(key) !== value);
  throwIfFailed(checkAliases(caller, topicName, changed));
}
