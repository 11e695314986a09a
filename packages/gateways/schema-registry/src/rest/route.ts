// What a route gets and returns.

import type { CallerApi } from "../api.ts";
import type { RestRequest } from "./request.ts";

export interface Call {
  readonly api: CallerApi;
  readonly request: RestRequest;
  readonly signal: AbortSignal;
  /** Reports settings of the request that have no effect: logs each once, and names them in a `Warning` header. */
  warn(ignored: readonly string[]): void;
}

/** A response body that is not wrapped in JSON. */
export class RawText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/**
 * The registry's handlers, by method and path. Each `*` in the path is passed as an argument. A handler returns
 * the response's JSON.
 */
export type Routes = Readonly<Record<string, (call: Call, ...segments: string[]) => unknown>>;
