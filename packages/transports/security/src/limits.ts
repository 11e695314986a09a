// Limits on connections that have not logged in, on logins and on the audit log.
// docs/reference/limits.md lists those that a user can reach.

/** A connection that has not logged in after this long is closed. */
export const loginMsMax = 10_000;
/** Input that a transport may buffer for a connection that has not logged in. */
export const unauthenticatedBytesMax = 65_536;
/** The most connections that have not logged in. One more closes the oldest. */
export const unauthenticatedConnectionsMax = 1_000;
/**
 * For this long after it opens, a gateway's connection without a login is not evicted for exceeding
 * `unauthenticatedConnectionsMax`. Nor is one whose password waits to be hashed. The gateways' connections are
 * counted separately, since many devices may connect at once.
 */
export const gatewayLoginGraceMs = 2_000;
/**
 * The most gateway connections that may wait to log in, beyond `unauthenticatedConnectionsMax`. It bounds the
 * newly opened connections of all protocols together, and each protocol's waiting passwords or TLS handshakes.
 */
export const waitingGatewayLoginsMax = 20_000;
/**
 * Once `waitingPasswordsMax` passwords wait to be hashed, a gateway's client may still join the queue if it has
 * sent at most this many bytes.
 */
export const smallLoginBytesMax = 2_048;
/** The largest SASL message or authorization header. */
export const loginMessageBytesMax = 32_768;
/**
 * The most sessions without a stream, and verified headers, that one connection keeps. One more evicts the least
 * recently used.
 */
export const sessionsPerConnectionMax = 32;
/** A connection verifies a repeated JWT again after this long, in case its signing key was withdrawn. */
export const verifiedTokenMs = 60_000;
/** How long the token from a gRPC login can open new streams. */
export const sessionTokenMs = 3_600_000;

/** The keys that sign JWTs are loaded again after this long. */
export const jwksRefreshMs = 600_000;
/**
 * How soon the keys that sign JWTs are loaded again after a failure. Tokens that name unknown keys also cause at
 * most one load in this time.
 */
export const jwksRetryMs = 10_000;
/** Keys that cannot be refreshed stay in use for this long after their last load. */
export const jwksAgeMsMax = 86_400_000;
/** The time limit of one request for signing keys or to an OpenID Connect provider. */
export const jwksRequestMsMax = 5_000;
export const jwksBytesMax = 1_048_576;
/** An OpenID Connect provider's discovery document is used for this long. */
export const oidcDiscoveryMs = 60_000;

/** The response to a failed login waits this long. Source: Kafka's connection.failed.authentication.delay.ms. */
export const failedLoginDelayMs = 100;
/** The allowed rate of failed logins for one user from one address. Further attempts are rejected without a check. */
export const userFailures = { burst: 10, perSecond: 1 } as const;
/** The allowed rate of failed logins for all users from one address. */
export const addressFailures = { burst: 100, perSecond: 10 } as const;
/**
 * The most wrong passwords of the gateways' clients that a node remembers. One more evicts the least recently
 * tried.
 */
export const knownWrongPasswordsMax = 40_000;
/** The most PLAIN passwords that wait to be hashed, per protocol. */
export const waitingPasswordsMax = 1_000;

/** A repeated login or denial is written to the audit log once per window, and then counted. */
export const auditWindowMs = 60_000;
/**
 * The most distinct audit events of one kind per window from one user, or for failed logins one address. Further
 * ones are only counted.
 */
export const auditEventsMax = 100;
/**
 * The most users or addresses with audit events of one kind per window. The events of further ones share one
 * budget.
 */
export const auditSourcesMax = 1_000;
/** The most client ids whose bytes a broker counts apart. Further ones under a default quota share one count. */
export const clientMetersMax = 10_000;

/** How long a connection stays open after the memory budget has rejected its login, so that the error arrives. */
export const rejectedLoginMs = 100;
