// Keeps a token in the path of --to-url, as in a Slack webhook's, out of text output.

import type { FlagValues } from "../../definition/flags.ts";
import type { PlanFlags } from "./flags.ts";

const tokenLengthMin = 20;
const shownLength = 4;

/**
 * Shortens each segment of the URL's path that looks like a token, wherever it occurs in `text`. With
 * `--format json` the text is unchanged, since programs compare the target that it names.
 */
export function hidePathTokens(text: string, flags: Pick<FlagValues<PlanFlags>, "format" | "to-url">): string {
  if (flags.format === "json") return text;
  const segments = URL.parse(flags["to-url"] ?? "")?.pathname.split("/") ?? [];
  return segments
    .filter((segment) => segment.length >= tokenLengthMin && /[\dA-Z]/.test(segment))
    .reduce((rest, token) => rest.replaceAll(token, `${token.slice(0, shownLength)}…`), text);
}
