// What a route gets and returns.

import type { BusCaller, ProtocolContext } from "@varve/gateway";
import type { Management } from "@varve/gateway-exchanges";
import { RestError } from "@varve/listener";
import type { Fields } from "./fields.ts";

export interface Call {
  readonly context: ProtocolContext;
  readonly session: BusCaller["session"];
  readonly management: Management;
  readonly query: ReadonlyMap<string, string>;
  readonly headers: ReadonlyMap<string, string>;
  readonly body: Fields;
  /** Aborts when the HTTP client disconnects. */
  readonly signal: AbortSignal;
}

/** A response without a body. */
export class Status {
  readonly code: 201 | 204;
  readonly location: string | undefined;

  constructor(isCreated = false, location?: string) {
    this.code = isCreated ? 201 : 204;
    this.location = location;
  }
}

/** The response of a health check that has failed, which is a 503. */
export class FailedCheck {
  readonly json: object;

  constructor(json: object) {
    this.json = json;
  }
}

export interface Route {
  /** The query parameters that the route accepts. A GET also accepts `columns`. */
  readonly query?: readonly string[];
  /**
   * Handles a request. The path segment that matches each `*` of the route is passed as an argument.
   * @returns the response's JSON, a `Status` or a `FailedCheck`.
   */
  handle(call: Call, ...segments: string[]): unknown;
}

/** The management API's routes, keyed by HTTP method and path below `/api`. */
export type Routes = Readonly<Record<string, Route | Route["handle"]>>;

/**
 * Returns the result of a lookup.
 * @throws {RestError} 404 if it is undefined.
 */
export function found<Item>(item: Item | undefined): Item {
  if (item === undefined) throw new RestError(404, "Not Found");
  return item;
}

export function flagOf({ query }: Call, name: string): boolean {
  const text = query.get(name)?.toLowerCase() ?? "false";
  if (text !== "true" && text !== "false") throw new RestError(400, `${name} must be true or false`);
  return text === "true";
}
