// Tracks the incarnations of the simulated topics and gives each partition a history key.

import type { TopicId } from "@varve/model";
import type { Key, KeyRules } from "../../support/workload/history.ts";
import type { TopicPlan } from "../configuration.ts";

export interface Topic {
  readonly plan: TopicPlan;
  /** Undefined until the topic is first created. */
  topicId: TopicId | undefined;
  /** The keys of the latest incarnation, indexed by partition. */
  keys: readonly Key[];
  /** Becomes "unknown" for good after a change with an unknown outcome. */
  durability: KeyRules["durability"];
  /** Incremented before each creation. A read that spans one may see either incarnation. */
  incarnation: number;
  exists: boolean;
}

export class Topics {
  readonly all: readonly Topic[];
  readonly #byKey = new Map<Key, { readonly topic: Topic; readonly topicId: TopicId; readonly partition: number }>();
  /** Spans all incarnations, because a partition added later may also have a predecessor. */
  readonly #newestKeys = new Map<Topic, Key[]>();
  #keys = 0;

  constructor(plans: readonly TopicPlan[]) {
    this.all = plans.map((plan) => ({
      plan,
      topicId: undefined,
      keys: [],
      durability: plan.durability,
      incarnation: 0,
      exists: false,
    }));
  }

  get haveBeenCreated(): boolean {
    return this.all.every(({ topicId }) => topicId !== undefined);
  }

  partitionOf(key: Key): { readonly topic: Topic; readonly topicId: TopicId; readonly partition: number } {
    const found = this.#byKey.get(key);
    if (found === undefined) throw new Error(`no key ${key}`);
    return found;
  }

  /**
   * Records the topic's id and partition count.
   * @returns the rules of the newly assigned keys.
   */
  register(topic: Topic, topicId: TopicId, partitionCount: number): readonly KeyRules[] {
    const known = topic.topicId === topicId ? topic.keys : [];
    const newest = this.#newestKeys.get(topic) ?? [];
    this.#newestKeys.set(topic, newest);
    const rules: KeyRules[] = [];
    for (let partition = known.length; partition < partitionCount; partition++) {
      const key = this.#keys++;
      const { name, isRetained, replicationFactor: replicas, inSyncMin } = topic.plan;
      const { durability } = topic;
      this.#byKey.set(key, { topic, topicId, partition });
      const replication = { durability, replicas, inSyncMin, isUnclean: false };
      const expiresByAge = topic.plan.config.get("retention.ms") !== "-1";
      rules.push({
        key,
        topic: name,
        partition,
        ...replication,
        isRetained,
        expiresByAge,
        predecessor: newest[partition] ?? null,
      });
      newest[partition] = key;
    }
    topic.topicId = topicId;
    topic.keys = [...known, ...rules.map(({ key }) => key)];
    topic.exists = true;
    return rules;
  }
}
