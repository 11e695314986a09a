// Builds paths and query strings for API calls and links.

export type Query = Readonly<Record<string, string | number | boolean | undefined>>;

/** A template tag that percent-encodes each substitution. */
export function url(parts: TemplateStringsArray, ...values: readonly (string | number)[]): string {
  return String.raw({ raw: parts }, ...values.map(encodeURIComponent));
}

/** Appends a query string to a path, without the values that are undefined, empty or false. */
export function withQuery(path: string, query: Query): string {
  const given = Object.entries(query).filter(([, value]) => value !== undefined && value !== "" && value !== false);
  return given.length === 0
    ? path
    : `${path}?${new URLSearchParams(given.map(([name, value]) => [name, String(value)]))}`;
}
