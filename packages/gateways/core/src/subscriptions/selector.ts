// The topic names and patterns of a subscription.

import { ClusterError, topicNameProblem } from "@varve/model";
import { excerpt } from "@varve/record";
import { subscriptionTopicsMax, subscriptionWildcardsMax } from "./limits.ts";

export class TopicSelector {
  readonly names: readonly string[];
  readonly patterns: readonly string[];

  /**
   * Parses a subscription's topic names and patterns.
   * @throws {ClusterError} INVALID_REQUEST, INVALID_TOPIC_EXCEPTION
   */
  constructor(topics: readonly string[]) {
    if (topics.length === 0 || topics.length > subscriptionTopicsMax) {
      throw new ClusterError(
        "INVALID_REQUEST",
        `a subscription takes 1 to ${subscriptionTopicsMax} topics, not ${topics.length}`,
      );
    }
    for (const topic of topics) {
      const problem = topicNameProblem(topic.replaceAll("*", "x"));
      if (problem !== undefined)
        throw new ClusterError(
          "INVALID_TOPIC_EXCEPTION",
          `the topic name ${excerpt(topic)} ${problem}; a pattern may also contain *`,
        );
    }
    const unique = [...new Set(topics)];
    this.names = unique.filter((topic) => !topic.includes("*"));
    this.patterns = unique.filter((topic) => topic.includes("*"));
    if (this.patterns.join("").split("*").length - 1 > subscriptionWildcardsMax) {
      throw new ClusterError(
        "INVALID_REQUEST",
        `the patterns of a subscription may contain * at most ${subscriptionWildcardsMax} times`,
      );
    }
  }

  /** The topic, if exactly one is named and there is no pattern. */
  get onlyName(): string | undefined {
    return this.names.length === 1 && this.patterns.length === 0 ? this.names[0] : undefined;
  }

  selects(name: string): boolean {
    return this.names.includes(name) || this.patterns.some((pattern) => matcherOf(pattern)(name));
  }
}

/** Compiles a topic pattern. Internal topics match only a pattern that also starts with two underscores. */
export function matcherOf(pattern: string): (name: string) => boolean {
  const [prefix = "", ...middle] = pattern.split("*");
  const suffix = middle.pop()!;
  return (name) => {
    if (!name.startsWith(prefix) || (name.startsWith("__") && !prefix.startsWith("__"))) return false;
    let at = prefix.length;
    for (const part of middle) {
      at = name.indexOf(part, at);
      if (at < 0) return false;
      at += part.length;
    }
    return at <= name.length - suffix.length && name.endsWith(suffix);
  };
}
