// The options of `connect` and `createClient`.

import type { ClusterError } from "@varve/model";
import type { ClientLogger } from "../base/telemetry/client-log.ts";
import type { ClientPorts } from "../connection/client-context.ts";

/** The client's TLS settings. Certificates and keys are PEM text, not paths. */
export interface TlsOptions {
  /** The CAs to trust, instead of Node's: roots or intermediates. */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined;
  /** A client certificate. Without `auth`, its common name is the user. */
  readonly cert?: string | Uint8Array | undefined;
  /** The private key of the client certificate, as PEM. */
  readonly key?: string | Uint8Array | undefined;
  /** The passphrase of an encrypted private `key`. */
  readonly passphrase?: string | undefined;
  /** The name that every broker's certificate must have. Defaults to the host in the broker's address. */
  readonly serverName?: string | undefined;
}

export interface PasswordAuth {
  readonly username: string;
  readonly password: string;
  /** The SASL mechanism. Default "SCRAM-SHA-256". "PLAIN" needs `tls`. */
  readonly mechanism?: "SCRAM-SHA-256" | "SCRAM-SHA-512" | "PLAIN" | undefined;
  readonly token?: undefined;
}

export interface TokenAuth {
  /** A JWT, or a function that returns a current one and is called for each login. Needs `tls`. */
  readonly token: string | (() => string | Promise<string>);
  readonly username?: undefined;
  readonly password?: undefined;
  readonly mechanism?: undefined;
}

export type AuthOptions = PasswordAuth | TokenAuth;

/** The options of `connect`. The ranges of the numeric options are in `connectBounds`. */
export interface ConnectOptions {
  /** Encrypts all connections. `true` trusts Node's CAs. */
  readonly tls?: boolean | TlsOptions | undefined;
  /**
   * The credentials with which the client logs in, also again when a session expires or a broker
   * restarts.
   */
  readonly auth?: AuthOptions | undefined;
  /**
   * The rack or zone in which the client runs, as in `broker.rack`. Consumers then read from an
   * in-sync replica there, if there is one. By default they read from leaders.
   */
  readonly rack?: string | undefined;
  /** Aborts the connection attempt. */
  readonly signal?: AbortSignal | undefined;
  /** Replaces Node's clock, randomness, network and compression, as in a simulation. */
  readonly ports?: ClientPorts | undefined;
  /**
   * Called once per outage of a broker that the client needs, while it keeps retrying.
   * Without it, a `connect` that gets no response for 3 s issues a warning.
   */
  readonly onUnreachable?: ((address: string, error: ClusterError) => void) | undefined;
  /**
   * Gets the client's warnings, such as why a consumer has been waiting for seconds. By default they
   * are process warnings named `VarveWarning`.
   */
  readonly onWarning?: ((message: string) => void) | undefined;
  /**
   * Gets warnings and lifecycle events with structured fields, in place of process warnings. Takes
   * pino's, winston's or `console`. See docs/observability.md.
   */
  readonly logger?: ClientLogger | undefined;
  /**
   * Whether to create OpenTelemetry spans once the application has registered a tracer provider.
   * With "linked", each handler call starts a trace that links to the sender's. Default true.
   */
  readonly tracing?: boolean | "linked" | undefined;
  /** Total time limit for a lookup or admin call, including retries at other brokers. Default 30,000. */
  readonly requestTimeoutMs?: number | undefined;
  /**
   * Topic metadata older than this is refreshed on its next use, so that sends discover new partitions.
   * Default 300,000.
   */
  readonly metadataMaxAgeMs?: number | undefined;
  /** How long to wait for an unknown topic or partition to appear before failing. Default 3,000. */
  readonly unknownTopicMs?: number | undefined;
  /** Delay before the first retry; it doubles up to retryBackoffMsMax, ± 20 %. Default 20. */
  readonly retryBackoffMs?: number | undefined;
  /** Longest delay between two retries. Default 1,000. */
  readonly retryBackoffMsMax?: number | undefined;
}

/** The options of `createClient`: those of `connect`, without `signal`. */
export type ClientOptions = Omit<ConnectOptions, "signal">;
