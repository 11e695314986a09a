// Calls the REST API of the node that served the page.

import type { Problem as FullProblem } from "@varve/rest-api";
import { Store } from "../store.ts";

/** A failed API request, as the console shows it. `status` is 0 if no response arrived. */
export type Problem = Pick<FullProblem, "status" | "code" | "detail" | "advice">;

export class ApiError extends Error {
  readonly problem: Problem;

  constructor(problem: Problem) {
    super(problem.detail);
    this.problem = problem;
  }
}

/** Whether the last request got a response. */
export const isReachable = new Store(true);
/** Whether the user must log in again. Set when the node responds with 401. */
export const needsLogin = new Store(false);
/** Counts the changes that this page has asked for. Each one reloads every resource. */
export const changes = new Store(0);
/** The warnings and failures that no open screen shows. They stay until the user dismisses them. */
export const alerts = new Store<readonly string[]>([]);

export function reloadAll(): void {
  changes.set(changes.value + 1);
}

export function addAlerts(texts: readonly string[]): void {
  if (texts.length > 0) alerts.set([...new Set([...alerts.value, ...texts])]);
}

/** The timeout of a request that changes something. It exceeds the gateway's longest operation, a diff. */
const changeMs = 60_000;
const readMs = 15_000;

/**
 * Sends a request to the node's HTTP API. Any method but GET counts as a change, whose warnings become alerts.
 * @param path built with `url`, such as `/topics/orders`.
 * @throws {ApiError}
 */
export async function request<T = void>(
  method: string,
  path: string,
  body?: unknown,
  signal?: AbortSignal,
): Promise<T> {
  if (method === "GET") return send(method, path, body, signal);
  // A failed change may have taken effect in part.
  const result = await send<T>(method, path, body, signal).finally(reloadAll);
  addAlerts((result as { warnings?: string[] } | undefined)?.warnings ?? []);
  return result;
}

/** Sends a POST that changes nothing, such as a dry run. @throws {ApiError} */
export function preview<T>(path: string, body: unknown, signal?: AbortSignal): Promise<T> {
  return send("POST", path, body, signal, true);
}

async function send<T>(method: string, path: string, body: unknown, signal?: AbortSignal, isRead = method === "GET") {
  const timeout = AbortSignal.timeout(method === "GET" ? readMs : changeMs);
  let response: Response;
  let text: string;
  try {
    response = await fetch(apiUrl(path), {
      method,
      signal: signal === undefined ? timeout : AbortSignal.any([signal, timeout]),
      ...(body !== undefined && { body: JSON.stringify(body), headers: { "content-type": "application/json" } }),
    });
    text = await response.text();
  } catch {
    if (!signal?.aborted) isReachable.set(false);
    const advice = isRead
      ? "Check that the node is running."
      : "The request may have taken effect. Check before you repeat it.";
    throw new ApiError({ status: 0, code: "NETWORK_EXCEPTION", detail: "the node did not respond", advice });
  }
  isReachable.set(true);
  if (response.ok) return (text === "" ? undefined : JSON.parse(text)) as T;
  throw errorOf(response, text);
}

function errorOf(response: Response, text: string): ApiError {
  if (response.status === 401) needsLogin.set(true);
  if (response.headers.get("content-type")?.startsWith("application/problem+json"))
    return new ApiError(JSON.parse(text) as Problem);
  const { status } = response;
  return new ApiError({
    status,
    code: `HTTP ${status}`,
    detail: "the response is not from Varve",
    advice: "Check the proxy.",
  });
}

/**
 * Finds out why the node rejects a stream, which an `EventSource` does not reveal. Undefined if the node now
 * accepts it.
 */
export async function rejectionOf(path: string, signal: AbortSignal): Promise<Problem | undefined> {
  const response = await fetch(apiUrl(path), { signal }).catch(() => undefined);
  if (response === undefined || response.ok) return void response?.body?.cancel();
  return errorOf(response, await response.text()).problem;
}

/** Returns the URL of an API path. It is relative, so that the console also works below a proxy's path prefix. */
export function apiUrl(path: string): string {
  return `v1${path}`;
}

export function problemOf(error: unknown): Problem {
  if (error instanceof ApiError) return error.problem;
  return { status: 400, code: "", detail: error instanceof Error ? error.message : String(error), advice: "" };
}

/** Whether the same request may succeed later without the user's help. */
export function isTransient({ status }: Problem): boolean {
  return status === 0 || status === 429 || status >= 500;
}
