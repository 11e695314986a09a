// The arguments that topic and queue administration share.

import type { CallOptions } from "../options/call-options.ts";

export interface ChangeOptions extends CallOptions {
  /** Validates the change without applying it. */
  readonly validateOnly?: boolean | undefined;
}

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

export interface ConfigChanges {
  readonly set?: Readonly<Record<string, string | number | boolean>> | undefined;
  /** Keys to reset to their defaults. */
  readonly unset?: readonly string[] | undefined;
}
