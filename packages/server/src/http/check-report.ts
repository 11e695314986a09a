// Renders the checks of a probe. Source of `?verbose` and `?exclude=NAME`: etcd's health endpoints.

import type { ReadinessCheck } from "../observed.ts";

/**
 * Renders a health probe's checks as text, and says whether they pass.
 * @param summary the text when all checks pass.
 */
export function checkReport(
  summary: string,
  checks: readonly ReadinessCheck[],
  query: URLSearchParams,
): { readonly passes: boolean; readonly text: string } {
  // A hyphen may stand for a space, which is awkward in a URL.
  const excluded = query.getAll("exclude").map((name) => name.replaceAll("-", " "));
  const included = checks.filter(({ name }) => !excluded.includes(name));
  const passes = included.every(({ problem }) => problem === undefined);
  const lineOf = ({ name, problem }: ReadinessCheck) => {
    if (excluded.includes(name)) return `excluded  ${name}`;
    return problem === undefined ? `ok  ${name}` : `not ok  ${name}: ${problem}`;
  };
  const lines = passes && !query.has("verbose") ? [summary] : checks.map(lineOf);
  for (const { note } of included) if (note !== undefined) lines.push(`note: ${note}`);
  // Not an error, since the checks vary with the node's roles and state.
  if (excluded.some((name) => !checks.some((check) => check.name === name)))
    lines.push("warning: some excluded names match no check");
  return { passes, text: `${lines.join("\n")}\n` };
}
