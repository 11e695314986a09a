// What the SSE streams and WebSockets of a listener share.

import type { Problem } from "@varve/rest-api";
import type { AppContext } from "../context.ts";
import type { Outlets } from "./outlet.ts";

export interface StreamsContext extends AppContext {
  readonly outlets: Outlets;
  /** The streams to end when `draining` aborts. */
  readonly open: Set<{ shutDown(reason: unknown): void }>;
  /** Converts an error to a problem for the client, and logs it if it is unexpected. */
  report(error: unknown): Problem;
}
