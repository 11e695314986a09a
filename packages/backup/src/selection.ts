// Chooses the topics of a partial backup by a pattern.

import type { ExportedTopic } from "@varve/api";
import {
  ClusterError,
  catalogTopicName,
  listFirst,
  topicMatcher,
  topicPatternProblem,
  transactionTopicName,
} from "@varve/model";
import type { Manifest } from "./manifest.ts";
import { isInternalTopic } from "./topic-kinds.ts";

export class Selection {
  readonly #pattern: string;
  readonly #parts: readonly string[];
  readonly #matches: (name: string) => boolean;

  /**
   * Parses a topic pattern.
   * @throws {ClusterError} INVALID_REQUEST if it is malformed, or excludes a topic that every
   * backup needs.
   */
  constructor(pattern = "*") {
    const problem = topicPatternProblem(pattern);
    if (problem !== undefined) throw new ClusterError("INVALID_REQUEST", problem);
    this.#pattern = pattern;
    this.#parts = pattern.split(/[,|]/);
    this.#matches = topicMatcher(pattern);
    if (this.#parts.includes(`!${transactionTopicName}`))
      throw new ClusterError("INVALID_REQUEST", `a backup needs ${transactionTopicName} to keep transactions whole`);
    if (this.#parts.includes(`!${catalogTopicName}`))
      throw new ClusterError(
        "INVALID_REQUEST",
        `a backup needs ${catalogTopicName}, or a restore would reuse schema ids`,
      );
  }

  /**
   * Whether the backup's topic pattern selects this topic. Internal topics hold state for all other
   * topics, so wildcards do not apply to them: they are selected unless the pattern has `!` with their
   * exact name.
   */
  has(topic: ExportedTopic): boolean {
    return isInternalTopic(topic) ? !this.#parts.includes(`!${topic.name}`) : this.#matches(topic.name);
  }

  /**
   * Describes a partial backup for its manifest: the topic pattern, and the topics that it omits,
   * which may be none. Undefined if the pattern is `*`, which matches every possible name.
   */
  describe(topics: readonly ExportedTopic[]): Manifest["partial"] {
    if (this.#parts.every((part) => /^\.?\*$/.test(part))) return undefined;
    // Any other pattern is partial even if it omits nothing today. Otherwise this backup could
    // supersede an older one that holds a since deleted topic.
    return {
      pattern: this.#pattern,
      omittedTopics: topics.filter((topic) => !this.has(topic)).map(({ name }) => name),
    };
  }

  /**
   * Checks the pattern against the cluster's topics.
   * @returns a warning for names that match nothing.
   * @throws {ClusterError} INVALID_REQUEST if none of the included names matches.
   */
  check(topics: readonly ExportedTopic[]): string[] {
    const named = this.#parts.filter((part) => !/^\.?\*$/.test(part));
    const unmatched = named.filter((part) => {
      const matches = topicMatcher(part.replace("!", ""));
      return !topics.some(({ name }) => matches(name));
    });
    if (unmatched.length === 0) return [];
    const problem = `no topic matches ${listFirst(unmatched)}`;
    const included = this.#parts.filter((part) => !part.startsWith("!"));
    if (included.length > 0 && included.every((part) => unmatched.includes(part)))
      throw new ClusterError("INVALID_REQUEST", problem);
    return [problem];
  }
}
