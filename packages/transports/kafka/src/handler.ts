// The contract between a connection and the handlers of the Kafka APIs.

import type { Compression } from "@varve/model";
import type { Clock, Entropy, Hashing } from "@varve/runtime";
import type { ClientServices, Session } from "@varve/security";
import type { FetchSessions } from "./fetch-sessions.ts";
import type { FirstBatchGuard } from "./handlers/data/first-batch-guard.ts";
import type { SequenceGaps } from "./handlers/data/sequence-gaps.ts";
import type { ConnectionLogin } from "./login.ts";
import type { MissingTopicLog } from "./missing-topic-log.ts";
import type { ShareSessions } from "./share-sessions.ts";
import type { ConnectionThrottle } from "./throttle.ts";
import type { ApiSchema, Request, Response, VersionRange } from "./wire/schema.ts";

/** What all requests of one connection share. Handlers may key a WeakMap on it. */
export interface ConnectionAddresses {
  readonly localAddress: string;
  readonly remoteAddress: string;
}

/** What all requests of one listener share. */
export interface ListenerServices {
  readonly autoCreateTopics: () => boolean;
  readonly listsInternalTopics: () => boolean;
  readonly firstBatches: FirstBatchGuard;
  readonly sequenceGaps: SequenceGaps;
  readonly missingTopicLog: MissingTopicLog;
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly compression: Compression;
  readonly hashing: Hashing;
  readonly fetchSessions: FetchSessions;
  readonly shareSessions: ShareSessions;
  /** The unsent responses of all connections, as a fraction of their limit. */
  sendPressure(): number;
}

/**
 * What a handler gets with each request. Its services check the session's permissions, and report this listener's
 * broker addresses.
 */
export interface RequestContext
  extends ListenerServices,
    Omit<ClientServices, "schedules">,
    Pick<Session<unknown>, "user" | "permissions" | "produceQuota" | "fetchQuota"> {
  readonly version: number;
  readonly clientId: string;
  readonly requestBytes: number;
  readonly connection: ConnectionAddresses;
  readonly throttle: Pick<ConnectionThrottle, "inheritDebt" | "charge" | "unmuted">;
  /** The connection's signal, which aborts with a `ClusterError` when the connection closes or the broker stops. */
  readonly signal: AbortSignal;
  /** Takes over one reference to each chunk, and releases it once the socket has the response. */
  releaseAfterResponse(chunks: readonly Uint8Array[]): void;
  /** Lets the connection start its next request before this one has its response. */
  allowPipelining(): void;
}

export interface Handler<Api extends ApiSchema = ApiSchema> {
  readonly schema: Api;
  /** The advertised versions, if they differ from the schema's. */
  readonly versions?: VersionRange;
  /**
   * Handles one request. Failures belong in the response: throwing closes the connection.
   * @returns undefined to send no response.
   */
  handle(request: Request<Api>, context: RequestContext): Promise<Response<Api> | undefined>;
}

/** Serves an API that a client may use before it has logged in. It has no access to the broker. */
export interface LoginHandler<Api extends ApiSchema = ApiSchema> extends Omit<Handler<Api>, "handle"> {
  readonly needsSession: false;
  handle(
    request: Request<Api>,
    context: { readonly version: number; readonly login: ConnectionLogin },
  ): Promise<Response<Api>>;
}
