// The one form of all protocols' subject filters, and the routes that are written with them.

import { type Subject, subjectOfText } from "./subjects.ts";

export interface SubjectFilter {
  /** The leading levels that a subject must have to match. Null matches any one level. */
  readonly levels: readonly (Subject | null)[];
  /** How many levels may follow `levels`: none, zero or more (MQTT's `#`), or at least one (NATS's `>`). */
  readonly rest: "none" | "any" | "some";
  /** With `rest: "some"`, the prefix that the first level after `levels` must have. */
  readonly partial?: Subject | undefined;
  /** An extra test, run only on subjects that match the rest of the filter. It must take linear time. */
  readonly test?: ((subject: Subject) => boolean) | undefined;
  /** The cost of `test`, if it searches the subject: the most steps that it takes per byte. */
  readonly stepsPerByte?: number | undefined;
  /**
   * If set, the filter reads only this topic, instead of those that `gateway.routes` selects. It must not come
   * from a client.
   */
  readonly topic?: string | undefined;
}

/** An item of the setting `gateway.routes`: messages whose subject matches `filter` are stored in `topic`. */
export interface SubjectRoute {
  readonly filter: SubjectFilter;
  readonly topic: string;
}

/**
 * Parses a subject filter in MQTT's syntax, which routes and queue filters use too. Undefined if a wildcard is
 * misplaced.
 */
export function parseFilter(text: Subject): SubjectFilter | undefined {
  const levels = text.split("/");
  const rest = levels.at(-1) === "#" ? "any" : "none";
  if (rest === "any") levels.pop();
  if (text === "" || levels.some((level) => level !== "+" && /[+#]/.test(level))) return undefined;
  return { levels: levels.map((level) => (level === "+" ? null : level)), rest };
}

/**
 * Parses a `FILTER=TOPIC` item of `gateway.routes`, without checking the topic's name.
 * @returns the route, or an error message.
 */
export function parseRoute(text: string): SubjectRoute | string {
  // A filter may contain "=", and a topic name may not.
  const at = text.lastIndexOf("=");
  if (at <= 0) return "must be FILTER=TOPIC, as in sensors/#=telemetry";
  const filter = parseFilter(subjectOfText(text.slice(0, at)));
  if (filter === undefined) return "has a misplaced wildcard: + and # stand for a whole level, and # only for the last";
  return { filter, topic: text.slice(at + 1) };
}
