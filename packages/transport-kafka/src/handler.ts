// The contract between a connection and the handlers of the Kafka APIs.

import type { BrokerApi, CoordinatorApi } from "@varve/api";
import type { Compression } from "@varve/model";
import type { Clock, Entropy } from "@varve/runtime";
import type { ApiSchema, Request, Response, VersionRange } from "./wire/schema.ts";

/** What all requests of one connection share. Handlers may key a WeakMap on it. */
export interface Session {
  readonly localAddress: string;
  readonly remoteAddress: string;
}

export interface RequestContext {
  readonly version: number;
  readonly clientId: string;
  readonly session: Session;
  /** One per connection. Aborts with a `ClusterError` when the connection closes or the broker stops. */
  readonly signal: AbortSignal;
  /** Broker addresses in the results of these two belong to the listener that took the request. */
  readonly api: BrokerApi;
  readonly groups: CoordinatorApi;
  readonly autoCreateTopics: boolean;
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly compression: Compression;
  /** The unsent responses of all connections, as a fraction of their limit. */
  sendPressure(): number;
  /** Lets the connection start its next request before this one has its response. */
  allowPipelining(): void;
}

export interface Handler<Api extends ApiSchema = ApiSchema> {
  readonly schema: Api;
  /** The advertised versions, if they differ from the schema's. */
  readonly versions?: VersionRange;
  /**
   * Failures belong in the response: throwing closes the connection.
   * @returns undefined to send no response.
   */
  handle(request: Request<Api>, context: RequestContext): Promise<Response<Api> | undefined>;
}
