// Topic names and topic filters (MQTT 5, sections 4.7 and 4.8).

import { parseFilter, type SubjectFilter } from "@varve/gateway";
import type { Subject } from "@varve/model";
import type { TopicFilter } from "./packets.ts";
import { isMqttString } from "./strings.ts";

/**
 * The most levels in a topic filter, as in Mosquitto. Each level costs a node in the trie that indexes
 * subscriptions.
 */
export const filterLevelsMax = 200;

const sharePrefix = "$share/";
const wildcard = /[+#]/;

export function isTopicName(subject: Subject): boolean {
  return subject !== "" && !wildcard.test(subject) && isMqttString(subject);
}

function isOrdinaryTopic(subject: Subject): boolean {
  return !subject.startsWith("$");
}

/**
 * Parses a topic filter. Undefined if a wildcard is misplaced, a share lacks its name or filter, or there are too
 * many levels.
 */
export function parseTopicFilter(text: Subject): TopicFilter | undefined {
  let shareName: Subject | undefined;
  let rest = text;
  if (text.startsWith(sharePrefix)) {
    const end = text.indexOf("/", sharePrefix.length);
    shareName = text.slice(sharePrefix.length, end);
    if (end < 0 || shareName === "" || wildcard.test(shareName)) return undefined;
    rest = text.slice(end + 1);
  }
  const filter = parseFilter(rest);
  if (filter === undefined || filter.levels.length > filterLevelsMax) return undefined;
  return { text, shareName, filter: wildcard.test(rest[0]!) ? { ...filter, test: isOrdinaryTopic } : filter };
}

/** The filter `#`. */
export const anyTopic: SubjectFilter = parseTopicFilter("#")!.filter;
