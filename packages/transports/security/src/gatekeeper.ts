// What a transport sees of access control. It gets a gate for each connection, and reaches the
// broker only through the services of a session, which check every call.

import type { CallerDescription } from "@varve/api";
import type {
  AclOperation,
  AclResource,
  AclResourceType,
  ErrorCode,
  Failure,
  ProtocolName,
  SaslMechanism,
  Subject,
} from "@varve/model";
import type { ConnectionSecurity } from "@varve/runtime";
import type { VerifyToken } from "./login/exchange.ts";

export interface ClientConnection extends ConnectionSecurity {
  readonly protocol: "grpc" | "kafka" | "http" | ProtocolName;
  /** The client's `host:port`. */
  readonly address: string;
  /** Whether the client is on this machine, and so may send a password or token without TLS. */
  readonly isLoopback?: boolean | undefined;
  /**
   * Whether the transport checks `Session.expiresMs` before each request. The latest session then does not end
   * with its token, so that an idle client can still log in again (KIP-368).
   */
  readonly checksExpiry?: boolean | undefined;
  /**
   * On a gateway's internal connection to a broker, the caller whom the gateway's node has already authenticated.
   * Must never come from a client.
   */
  readonly relayed?: Principal | undefined;
  /** What the protocol reports about the connection. It is read only for listings. */
  readonly labels?: ConnectionLabels | undefined;
}

/** What a protocol reports about a connection for listings, such as its client id. */
export interface ConnectionLabels {
  readonly transport?: "tcp" | "websocket" | undefined;
  readonly clientId: string;
  readonly subscriptions?: number | undefined;
  readonly receivedBytes?: number | undefined;
  readonly sentBytes?: number | undefined;
  readonly reader?: { lag(): number } | undefined;
}

/** An authenticated caller, without its credentials. A gateway passes it on to the brokers. */
export interface Principal {
  readonly user: string;
  readonly mechanism: CallerDescription["mechanism"];
  /** The id of a stored user, whose removal ends its access. Undefined for any other user. */
  readonly userId?: string | undefined;
  /** The caller's IP address. Empty while access control is off. */
  readonly host: string;
  readonly protocol: ClientConnection["protocol"];
  /**
   * Whether this is the node itself, reading for many subscribers. It may read any topic without a quota, and do
   * nothing else. The node applies each subscriber's ACLs and quota.
   */
  readonly isSharedReader?: boolean | undefined;
  /**
   * Whether this is the node itself, acting for many callers after checking their ACLs and quotas. Without a
   * quota, it may read, write, describe and create topics other than the internal ones, and use groups.
   */
  readonly isGatewayNode?: boolean | undefined;
}

/** What a request with AWS Signature Version 4 presents. The caller checks its date and its service. */
export interface RequestSignature {
  readonly accessKeyId: string;
  /** The signature's credential scope: `YYYYMMDD/region/service/aws4_request`. */
  readonly scope: string;
  readonly stringToSign: string;
  /** The signature, as 64 lowercase hexadecimal digits. */
  readonly signature: string;
}

/** Logs in the clients of one listener, by giving each connection a {@link Gate} that holds its logins. */
export interface Gatekeeper<Services> {
  /**
   * Creates the login state of a new connection.
   * @param drop must close the connection: it missed the login deadline, was evicted by newer ones, found no
   * memory, or its certificate expired. Never called from inside this connection's `accept`.
   */
  accept(connection: ClientConnection, drop: (cause: string) => void): Gate<Services>;
}

/**
 * One connection's logins. A failure is a `ClusterError` whose message may be sent to the client:
 * SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM, ILLEGAL_SASL_STATE, or
 * THROTTLING_QUOTA_EXCEEDED for too many failures or connections. Failures are already audited and delayed.
 */
export interface Gate<Services> {
  /** The SASL mechanisms that are offered. Empty while access control is off. */
  readonly mechanisms: readonly SaslMechanism[];
  /** Whether the connection is authenticated. Until it is, the transport buffers at most `unauthenticatedBytesMax`. */
  readonly isAuthenticated: boolean;
  /**
   * Whether the connection's user has a large share of the node's connections, and so is rejected first when
   * memory is short.
   */
  readonly hasLargeShare?: boolean;
  /** The session without a login: the certificate's user, or the anonymous one if that is allowed. */
  implicitSession(): Session<Services>;
  /**
   * The session for an HTTP `authorization` header: Basic, or Bearer with a JWT or a session token.
   * Synchronous for a session token, and for a header that this connection has used before, unless
   * its credential may have changed since. While access control is off, the header is ignored.
   */
  headerSession(authorization: string): Session<Services> | Promise<Session<Services>>;
  /**
   * Logs in with a password, which needs TLS or a loopback address. While access control is off, any
   * password passes and the session is the anonymous one.
   */
  passwordSession(user: string, password: string): Promise<Session<Services>>;
  /**
   * Logs in with a JWT, under the same conditions as `passwordSession`.
   * @param verify replaces the node's JWT check, for another kind of token such as an authorization code.
   */
  tokenSession(token: string, verify?: VerifyToken): Promise<Session<Services>>;
  /**
   * The session of the user whose access key signed one request. It needs no TLS, and is synchronous unless it
   * fails. A failure's `details.reason` is "unknown-access-key" or "wrong-signature". While access control is
   * off, any signature passes.
   */
  signatureSession(signature: RequestSignature): Session<Services> | Promise<never>;
  /** Starts a SASL exchange. */
  login(mechanism: string): Login<Services>;
  /**
   * Suspends the login deadline for a lasting call that needs no login. The connection still counts
   * as unauthenticated.
   * @returns a function to call once, when that call has ended.
   */
  suspendDeadline(): () => void;
  /** Releases the connection's logins. Call it when the connection has closed. Idempotent. */
  close(): void;
}

export interface Login<Services> {
  /** Takes the client's next message. `session` is set when the exchange is complete. */
  step(message: Uint8Array): Promise<{ readonly response: Uint8Array; readonly session?: Session<Services> }>;
}

export interface RateQuotas {
  readonly produceQuota: RateQuota;
  readonly fetchQuota: RateQuota;
}

/** One user on one connection. */
export interface Session<Services> extends RateQuotas {
  readonly user: string;
  /** The person who acts as `user` after an OpenID Connect login. */
  readonly person?: string | undefined;
  readonly principal: Principal;
  readonly services: Services;
  readonly permissions: Permissions;
  /** The rates for requests that carry a client id. An empty id has only those of the user. */
  quotasOf(clientId: string): RateQuotas;
  /** When the token or certificate expires, in Unix time. */
  readonly expiresMs: number | undefined;
  /**
   * Aborts with a `ClusterError` when the user is removed, its password changes, its access key is deleted or
   * the login expires, but not when the connection closes. The transport must then take no more requests for it.
   */
  readonly ended: AbortSignal;
  /**
   * Keeps newer sessions of the connection from evicting this one. Call it in the event loop turn
   * that yielded the session.
   * @returns a function to call once, when the session is no longer in use.
   */
  retain(): () => void;
  /** Returns a bearer token for the same login. Only this broker process accepts it, for `sessionTokenMs`. */
  token(): string;
  /**
   * Returns a check that the user's password is still the one of this login. It always passes for a login without
   * a password.
   */
  watchPassword(): () => boolean;
}

export type KeyOperation = "read" | "write";

/**
 * A session's ACL checks. The services check whole resources themselves, so a transport needs those checks only to
 * word a response. A gateway that acts as the node must check each key.
 */
export interface Permissions {
  /** Whether the operation is allowed, for filtering listings. Leaves no trace in the audit log. */
  allows(operation: AclOperation, resource: AclResource): boolean;
  /** The authorization failure for the resource's type, if any. A denial is audited. */
  check(operation: AclOperation, resource: AclResource): Failure | undefined;
  /** Returns a failure only if an ACL denies the operation, and not for want of an allow. A denial is audited. */
  checkNotDenied(operation: AclOperation, resource: AclResource): Failure | undefined;
  /** Whether a deny ACL covers the operation, so that no allow can grant it. Not audited. */
  isDenied(operation: AclOperation, resource: AclResource): boolean;
  /** Whether the ACLs grant the operation on the resource, even if they are not enforced. Not audited. */
  isGranted(operation: AclOperation, resource: AclResource): boolean;
  /**
   * Whether the ACLs grant the operation on some resource of the type, even if they are not enforced. Deny ACLs
   * are not subtracted.
   */
  isGrantedAny(operation: AclOperation, type: AclResourceType): boolean;
  /**
   * Whether the ACLs grant any operation on any topic whose name starts with the prefix, or on some of its keys.
   * Not audited.
   */
  isGrantedUnder(topicPrefix: string): boolean;
  /**
   * Whether the operation is allowed on a record key. Fast enough for every delivery, and not audited.
   * @param key with the topic's separator. A record without a key needs the whole topic.
   * @param clientId for ACLs with `${clientId}`. Empty if the protocol has none.
   */
  allowsKey(operation: KeyOperation, topic: string, key: Subject | undefined, clientId: string): boolean;
  /** Returns and audits the denial of an operation on a record key, if any. The parameters are those of `allowsKey`. */
  checkKey(operation: KeyOperation, topic: string, key: Subject | undefined, clientId: string): Failure | undefined;
  /** Whether every key with the prefix is allowed. Not audited. */
  allowsKeyPrefix(operation: KeyOperation, topic: string, prefix: Subject, clientId: string): boolean;
  /** Fails if no key with the prefix is allowed. A denial is audited. */
  checkKeyPrefix(operation: KeyOperation, topic: string, prefix: Subject, clientId: string): Failure | undefined;
  /** Records an admin change that a gateway has made for the user with its own client. */
  auditChange(action: string, target: string, result: "ok" | ErrorCode): void;
}

/** A byte rate that all connections of a user, or of a client id, to this broker share. */
export interface RateQuota {
  /** The allowed rate, or Infinity without a quota. */
  readonly bytesPerSecond: number;
  /** Counts bytes that were received or sent. */
  charge(bytes: number): void;
  /** How long until the user is within the quota again; 0 if it is now. */
  delayMs(): number;
}
