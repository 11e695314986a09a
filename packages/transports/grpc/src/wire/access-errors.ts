// The errors of a connection that a broker does not admit. Retrying does not help until something is
// reconfigured, and the requests that fail with them were not executed.

import { brandClass, ClusterError, type ErrorCode, type ErrorDetails } from "@varve/model";

/** One end rejected the other's certificate, or only one end uses TLS. The message names the cause. */
export class TlsError extends ClusterError {
  static {
    brandClass(TlsError, "TlsError");
  }

  override readonly name = "TlsError";

  constructor(message: string, details?: ErrorDetails) {
    super("SASL_AUTHENTICATION_FAILED", message, { details });
  }

  override get help(): string {
    return "The TLS handshake failed. Check that both ends use TLS, that each trusts the other's CA, and the certificates' dates and host names.";
  }
}

/** The user already has as many connections to a broker as its `connections` quota allows. */
export class ConnectionQuotaError extends ClusterError {
  static {
    brandClass(ConnectionQuotaError, "ConnectionQuotaError");
  }

  override readonly name = "ConnectionQuotaError";

  constructor(message: string) {
    super("THROTTLING_QUOTA_EXCEEDED", message, { details: { reason: "connection-quota" } });
  }

  override get retriable(): boolean {
    return false;
  }

  override get help(): string {
    return "The user has reached its connection quota. Close another client, or raise the quota with `varve quota set`.";
  }
}

/** A proxy in front of the broker has denied the call. A broker's own denials carry an error name. */
export class ProxyDenialError extends ClusterError {
  constructor(message: string) {
    super("TOPIC_AUTHORIZATION_FAILED", message);
  }

  override get help(): string {
    return "A proxy in front of the broker denied the call. Check the proxy's authorization policy.";
  }
}

const loginCodes: ReadonlySet<ErrorCode> = new Set([
  "SASL_AUTHENTICATION_FAILED",
  "UNSUPPORTED_SASL_MECHANISM",
  "ILLEGAL_SASL_STATE",
]);

/** Whether TLS, the login or the connection quota failed, or a proxy denied the call. */
export function isAccessError(error: unknown): error is ClusterError {
  if (!(error instanceof ClusterError)) return false;
  return loginCodes.has(error.code) || [ConnectionQuotaError, ProxyDenialError].some((type) => error instanceof type);
}
