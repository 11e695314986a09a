// Selects topics by name: alternatives between commas or bars, in which `*` and `.*` stand for any text, and a
// leading `!` excludes. Matching never backtracks.

import { wildcard } from "./wildcard.ts";

const lengthMax = 4_096;

export function topicPatternProblem(pattern: string): string | undefined {
  if (pattern.length <= lengthMax && pattern.split(/[,|]/).every((part) => /^!?[\w.*-]+$/.test(part))) return undefined;
  return "a topic pattern is a list of names such as orders,logs-*,!logs-debug, where * stands for any text and ! excludes";
}

export function topicMatcher(pattern: string): (name: string) => boolean {
  const { included = [], excluded = [] } = Object.groupBy(pattern.split(/[,|]/), (part) =>
    part.startsWith("!") ? "excluded" : "included",
  );
  const compile = (part: string) => wildcard(part.replace("!", "").replaceAll(".*", "*"));
  const [wanted, unwanted] = [(included.length > 0 ? included : ["*"]).map(compile), excluded.map(compile)];
  return (name) => wanted.some((matches) => matches(name)) && !unwanted.some((matches) => matches(name));
}
