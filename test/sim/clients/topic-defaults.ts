// Changes a topic's durability through the cluster's default. The checkers then hold that topic to the
// inherited value, and every other topic, `__consumer_offsets` among them, to its own.

import type { Varve } from "@varve/client";
import type { TopicConfig } from "@varve/model";
import type { Configuration, TopicPlan } from "../configuration.ts";

/** One topic per seed may inherit, and only beside workloads whose topics all set their durability. */
export function mayInherit({ topics, kafka, security, delivery }: Configuration, plan: TopicPlan): boolean {
  const heir = topics.find(({ isAltered, isRecreated }) => isAltered && !isRecreated);
  return plan === heir && (kafka ?? security ?? delivery) === undefined;
}

export async function inheritDurability(
  { admin }: Varve,
  topicName: string,
  durability: TopicConfig["durability"],
): Promise<void> {
  await admin.settings.alter({ set: { "log.durability": durability } });
  await admin.alterConfigs(topicName, { unset: ["durability"] });
}
