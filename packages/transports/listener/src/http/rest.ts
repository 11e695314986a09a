// What the gateways with a REST API share: the parts of a request's address, and the route that it names.

/** A rejected request. Each protocol gives it a body of its own form. */
export class RestError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export interface RestTarget {
  /** The path's non-empty segments, decoded one by one so that each may hold %2F. */
  readonly segments: readonly string[];
  /** The query's parameters. A repeated one has its last value. */
  readonly query: ReadonlyMap<string, string>;
}

/**
 * Splits a request's target into path segments and query.
 * @throws {RestError} 400
 */
export function parseTarget(target: string): RestTarget {
  const [path = "", ...rest] = target.split("?");
  const segments = path.split("/").filter(Boolean).map(percentDecoded);
  const query = new Map<string, string>();
  for (const pair of rest.join("?").split("&").filter(Boolean)) {
    const [name = "", ...value] = pair.replaceAll("+", " ").split("=").map(percentDecoded);
    query.set(name, value.join("="));
  }
  return { segments, query };
}

function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new RestError(400, "The address has an invalid percent escape.");
  }
}

export class RouteTable<Handler> {
  readonly #routes: readonly { method: string; pattern: readonly string[]; handler: Handler }[];

  /**
   * Builds a table of routes.
   * @param routes by method and path, as in `GET /subjects`. A `*` matches one segment, and the first match wins.
   */
  constructor(routes: Readonly<Record<string, Handler>>) {
    this.#routes = Object.entries(routes).map(([key, handler]) => {
      const [method = "", path = ""] = key.split(" ");
      return { method, pattern: path.split("/").filter(Boolean), handler };
    });
  }

  /**
   * Finds the handler of a request. HEAD finds the route of GET.
   * @throws {RestError} 404, 405
   */
  find(method: string, segments: readonly string[]): { handler: Handler; wildcards: string[] } {
    const matches = this.#routes.filter(
      ({ pattern }) =>
        pattern.length === segments.length && pattern.every((part, at) => part === "*" || part === segments[at]),
    );
    if (matches.length === 0) throw new RestError(404, "HTTP 404 Not Found");
    const route = matches.find((candidate) => candidate.method === (method === "HEAD" ? "GET" : method));
    if (route === undefined) throw new RestError(405, "HTTP 405 Method Not Allowed");
    return { handler: route.handler, wildcards: segments.filter((_, at) => route.pattern[at] === "*") };
  }
}
