// Finds where in the sorted topics a filter can match next, so that a scan skips whole branches.

import { literalPrefix, type SubjectFilter } from "@varve/gateway";
import type { Subject } from "@varve/model";

/** A character that sorts after every character of a subject. */
const highest = "\u0100";

/** Returns the longest prefix that all topics matching the filter have in common. */
export function prefixOf(filter: SubjectFilter): Subject {
  return literalPrefix(filter, "/");
}

/**
 * Returns the key to which a search of the sorted retained messages can skip from `topic`: no later topic up to
 * that key matches the filter.
 */
export function skipAfter({ levels, rest }: SubjectFilter, topic: Subject): string {
  const found = topic.split("/", levels.length + 1);
  // The levels that have matched, each with its separator.
  let branch = "";
  for (const [at, level] of levels.entries()) {
    const isLast = at === found.length - 1;
    if (level !== null && found[at] !== level) {
      const start = branch + level;
      if (topic < start) return later(topic, justBefore(start));
      // "a/b-c" sorts between "a/b" and "a/b/c".
      if (topic < `${start}/`) return later(topic, justBefore(`${start}/`));
      return branch + highest;
    }
    if (isLast) return topic;
    branch += `${found[at]}/`;
  }
  return rest === "none" ? branch + highest : topic;
}

function justBefore(key: string): string {
  const code = key.charCodeAt(key.length - 1);
  return key.slice(0, -1) + String.fromCharCode(code - 1) + highest;
}

function later(one: string, other: string): string {
  return one > other ? one : other;
}
