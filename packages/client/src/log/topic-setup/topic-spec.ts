// The description of a topic to create.

export interface TopicSpec {
  readonly name: string;
  /** Defaults to the cluster's setting, as does `replicationFactor`. */
  readonly partitions?: number | undefined;
  readonly replicationFactor?: number | undefined;
  /** Topic settings: Kafka's keys, plus `durability`. */
  readonly config?: Readonly<Record<string, string | number | boolean>> | undefined;
  /** If the topic exists, returns it unchanged instead of failing with TOPIC_ALREADY_EXISTS. */
  readonly ifNotExists?: boolean | undefined;
}

export function configMap(config: TopicSpec["config"]): ReadonlyMap<string, string> {
  return new Map(Object.entries(config ?? {}).map(([key, value]) => [key, String(value)]));
}
