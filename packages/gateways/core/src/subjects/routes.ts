// Decides which topic holds a subject. Format: docs/formats/messages.md.

import {
  ClusterError,
  type ProtocolName,
  parseRoute,
  protocols,
  type Subject,
  type SubjectRoute,
  separatorOfTopic,
  translateSubject,
} from "@varve/model";
import { filterCovers, filtersOverlap, matchesFilter, type SubjectFilter } from "./subject-filter.ts";

export class Routes {
  readonly #routes: readonly SubjectRoute[];

  /**
   * Parses the rules that route subjects to topics.
   * @param routes each maps a subject filter to a topic, as in the setting `gateway.routes`.
   * @throws {ClusterError} INVALID_CONFIG
   */
  constructor(routes: readonly string[]) {
    this.#routes = routes.map((route) => {
      const parsed = parseRoute(route);
      if (typeof parsed === "string") throw new ClusterError("INVALID_CONFIG", `the route ${route} ${parsed}`);
      return parsed;
    });
  }

  hasTopic(topic: string): boolean {
    return this.#routes.some((route) => route.topic === topic);
  }

  /**
   * Returns the topic and record key for a subject. The topic is that of the first matching route, or else the
   * protocol's default topic.
   */
  route(protocol: ProtocolName, subject: Subject): { readonly topic: string; readonly key: Subject } {
    const { separator, topic: own = protocol } = protocols[protocol];
    if (this.#routes.length === 0) return { topic: own, key: subject };
    const slashed = translateSubject(subject, separator, "/");
    const topic = this.#routes.find(({ filter }) => matchesFilter(filter, slashed, "/"))?.topic ?? own;
    return { topic, key: topic === own ? subject : translateSubject(slashed, "/", separatorOfTopic(topic)) };
  }

  /** The topics to which subjects that match the filter are routed. Never empty. */
  topicsOf(protocol: ProtocolName, filter: SubjectFilter): readonly string[] {
    if (filter.topic !== undefined) return [filter.topic];
    const { separator, topic: own = protocol } = protocols[protocol];
    if (this.#routes.length === 0) return [own];
    const toSlashes = (level: Subject) => translateSubject(level, separator, "/");
    const slashed = {
      levels: filter.levels.map((level) => level && toSlashes(level)),
      rest: filter.rest,
      partial: filter.partial && toSlashes(filter.partial),
    };
    const topics = new Set<string>();
    for (const route of this.#routes) {
      if (filtersOverlap(route.filter, slashed)) topics.add(route.topic);
      if (filterCovers(route.filter, slashed)) return [...topics];
    }
    return [...topics.add(own)];
  }
}
