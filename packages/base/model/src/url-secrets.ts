// Keeps the secrets of a URL out of plans, errors and logs: its login, its query, and tokens in its path.

// This package is compiled without a platform's types.
type URL = Readonly<Record<"protocol" | "host" | "pathname", string>>;
declare const URL: { new (text: string): URL; canParse(text: string): boolean };

const tokenLengthMin = 20;
const shownLength = 4;

/** Shortens each segment of the URL's path that looks like a token, as in a Slack webhook's, wherever `text` has it. */
export function hidePathTokens(text: string, url: URL): string {
  return url.pathname
    .split("/")
    .filter((segment) => segment.length >= tokenLengthMin && /[\dA-Z]/.test(segment))
    .reduce((rest, token) => rest.replaceAll(token, `${token.slice(0, shownLength)}…`), text);
}

/** Returns a URL without its secrets. Text that is no URL loses all before an `@` and after a `?`. */
export function printableUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || url.host === "") return text.replace(/^.*@/s, "…@").replace(/\?.*/s, "");
  return `${url.protocol}//${url.host}${hidePathTokens(url.pathname, url)}`;
}
