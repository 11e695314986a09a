// Subject filters in one form for all protocols.

import type { Subject, SubjectFilter } from "@varve/model";

export { parseFilter, type SubjectFilter } from "@varve/model";

export function exactFilter(subject: Subject, separator: string): SubjectFilter {
  return { levels: subject.split(separator), rest: "none" };
}

/** Returns a filter that matches the subjects which start with `prefix`. */
export function prefixFilter(prefix: Subject, separator: string, test?: SubjectFilter["test"]): SubjectFilter {
  const levels = prefix.split(separator);
  const partial = levels.pop()!;
  return { levels, rest: "some", partial, test };
}

export function matchesFilter(filter: SubjectFilter, subject: Subject, separator: string): boolean {
  const { levels, rest, partial = "", test } = filter;
  // The start of the next level; past the subject's length once there is none.
  let at = 0;
  for (const level of levels) {
    if (at > subject.length) return false;
    const found = subject.indexOf(separator, at);
    const end = found < 0 ? subject.length : found;
    if (level !== null && (end - at !== level.length || !subject.startsWith(level, at))) return false;
    at = end + 1;
  }
  const hasMore = at <= subject.length;
  if (rest === "none" ? hasMore : rest === "some" && !(hasMore && subject.startsWith(partial, at))) return false;
  return test?.(subject) ?? true;
}

/** Returns the longest prefix that all subjects matching the filter have in common. */
export function literalPrefix({ levels, rest, partial = "" }: SubjectFilter, separator: string): Subject {
  const wildcardAt = levels.indexOf(null);
  if (wildcardAt >= 0) return [...levels.slice(0, wildcardAt), ""].join(separator);
  return (rest === "some" ? [...levels, partial] : levels).join(separator);
}

/** Whether some subject may match both filters, which must have the same separator. Ignores `test`. */
export function filtersOverlap(one: SubjectFilter, other: SubjectFilter): boolean {
  const [short, long] = one.levels.length <= other.levels.length ? [one, other] : [other, one];
  if (short.levels.some((level, at) => level !== null && (long.levels[at] ?? level) !== level)) return false;
  if (short.levels.length < long.levels.length)
    return short.rest !== "none" && (long.levels[short.levels.length]?.startsWith(short.partial ?? "") ?? true);
  return short.rest === "none" ? long.rest !== "some" : short.rest !== "some" || long.rest !== "none";
}

/** Whether `outer` matches every subject that `inner` does. `outer` has neither `partial` nor `test`. */
export function filterCovers(outer: SubjectFilter, inner: SubjectFilter): boolean {
  const extraLevels = inner.levels.length - outer.levels.length;
  if (extraLevels < 0 || outer.levels.some((level, at) => level !== null && level !== inner.levels[at])) return false;
  if (outer.rest === "none") return extraLevels === 0 && inner.rest === "none";
  return outer.rest === "any" || extraLevels > 0 || inner.rest === "some";
}
