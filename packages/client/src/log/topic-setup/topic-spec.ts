// The description of a topic to create.

export interface TopicSpec {
  readonly name: string;
  /** The number of partitions. Defaults to the cluster's setting. */
  readonly partitions?: number | undefined;
  /** The number of replicas of each partition. Defaults to the cluster's setting. */
  readonly replicationFactor?: number | undefined;
  /** Topic settings: Kafka's keys, plus `durability`. */
  readonly config?: Readonly<Record<string, string | number | boolean>> | undefined;
  /** If the topic exists, returns it unchanged instead of failing with TOPIC_ALREADY_EXISTS. */
  readonly ifNotExists?: boolean | undefined;
}

export function configMap(config: TopicSpec["config"]): ReadonlyMap<string, string> {
  return new Map(Object.entries(config ?? {}).map(([key, value]) => [key, String(value)]));
}
