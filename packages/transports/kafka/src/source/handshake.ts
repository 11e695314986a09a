// Prepares a connection for requests: TCP, TLS, version negotiation and the SASL login.

import type { SourceAccess, SourceLogin, SourceTokenLogin } from "@varve/api";
import { ClusterError, type Compression, decodeUtf8, errorName } from "@varve/model";
import type { Clock, Entropy, Hashing, TcpNetwork } from "@varve/runtime";
import { saslClient } from "@varve/security";
import * as schemas from "../schemas/index.ts";
import type { ApiSchema } from "../wire/schema.ts";
import type { CallOptions, SourceConnection } from "./connection.ts";

const { ApiVersions, Metadata, OffsetFetch, SaslAuthenticate, SaslHandshake } = schemas;

export interface SourcePorts {
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly compression: Compression;
  readonly tcp: TcpNetwork;
  readonly hashing: Hashing;
}

const responseBytesMax = 65_536;
/** Metadata has topic ids from this version, which came with Kafka 2.8. */
const topicIdsSince = 10;
/** The highest OffsetFetch version that is used, since later ones identify topics by id only. */
const offsetFetchVersionMax = 9;
const apis: readonly ApiSchema[] = Object.values(schemas);

/**
 * Negotiates API versions and logs in.
 * @returns the lifetime of the session, which is infinite unless the broker limits it (KIP-368).
 */
export async function handshake(
  connection: SourceConnection,
  ports: SourcePorts,
  { tls, serverName, login }: SourceAccess,
  signal: AbortSignal,
): Promise<number> {
  try {
    const clientTls = tls && { material: () => tls, serverName };
    connection.attach(await ports.tcp.connect(connection.address, connection, signal, clientTls));
  } catch (error) {
    signal.throwIfAborted();
    const { message } = error as Error;
    // Kafka takes a TLS handshake for an oversized request, and closes the connection.
    const hint = tls && /before secure TLS|ECONNRESET/.test(message) ? "; does this port use TLS?" : "";
    throw new ClusterError("NETWORK_EXCEPTION", message + hint, { cause: error });
  }
  const options = { signal, bytesMax: responseBytesMax };
  const required = tls ? "a trusted client certificate" : "TLS";
  await negotiate(connection, `is this a Kafka broker's client port, and does it require ${required}?`, options);
  if (login !== undefined) return logIn(connection, ports, login, options);
  connection.hint = "does it require a SASL login?";
  return Number.POSITIVE_INFINITY;
}

type HandshakeOptions = Omit<CallOptions<ApiSchema>, "retain">;

async function negotiate(connection: SourceConnection, hint: string, options: HandshakeOptions): Promise<void> {
  const { address, versions } = connection;
  connection.hint = hint;
  // Every broker understands version 0.
  versions.set(ApiVersions.key, 0);
  const { apiKeys } = await connection.call(ApiVersions, {}, options);
  for (const { apiKey, minVersion, maxVersion } of apiKeys) {
    const ours = apis.find(({ key }) => key === apiKey)?.versions;
    if (ours === undefined) {
      // No call uses such an API, but it tells which kind of broker this is.
      versions.set(apiKey, maxVersion);
      continue;
    }
    const version = Math.min(maxVersion, apiKey === OffsetFetch.key ? offsetFetchVersionMax : ours.max);
    if (version >= Math.max(minVersion, ours.min)) versions.set(apiKey, version);
  }
  const metadataVersion = versions.get(Metadata.key);
  if (metadataVersion === undefined)
    throw new ClusterError("UNSUPPORTED_VERSION", `the source at ${address} serves no metadata; ${hint}`);
  if (metadataVersion < topicIdsSince) {
    const problem = "has no topic ids; a mirror needs Kafka 2.8 or later";
    throw new ClusterError("UNSUPPORTED_VERSION", `the source at ${address} ${problem}`);
  }
}

async function logIn(
  connection: SourceConnection,
  { entropy, hashing }: SourcePorts,
  login: SourceLogin | SourceTokenLogin,
  options: HandshakeOptions,
): Promise<number> {
  const { mechanism } = login;
  const who = login.mechanism === "OAUTHBEARER" ? "" : ` of ${login.username}`;
  const rejected = (cause: string) =>
    new ClusterError(
      "SASL_AUTHENTICATION_FAILED",
      `the source at ${connection.address} rejected the ${mechanism} login${who}: ${cause}`,
    );
  const { errorCode, mechanisms } = await connection.call(SaslHandshake, { mechanism }, options);
  if (errorCode !== 0) {
    const usesSasl = errorName(errorCode) === "UNSUPPORTED_SASL_MECHANISM" && mechanisms.length > 0;
    throw rejected(usesSasl ? `its mechanisms are ${mechanisms.join(", ")}` : "this port does not use SASL");
  }
  const nonce = Array.from({ length: 4 }, () => entropy.u32().toString(36)).join("");
  const credentials =
    login.mechanism === "OAUTHBEARER" ? { ...login, token: await login.token(options.signal) } : login;
  const exchange = saslClient(hashing, credentials, nonce);
  let lifetimeMs = 0;
  for (let next = await exchange.next(); !next.done;) {
    const response = await connection.call(SaslAuthenticate, { authBytes: next.value }, options);
    // A broker rejects a token with a challenge that holds the cause (RFC 7628, section 3.2.2).
    if (credentials.mechanism === "OAUTHBEARER" && (response.errorCode !== 0 || response.authBytes.length > 0)) {
      const cause = response.errorMessage || decodeUtf8(response.authBytes);
      const shown = cause.replaceAll(credentials.token, "TOKEN").slice(0, 200) || errorName(response.errorCode);
      throw rejected(`check the token's issuer, audience and scope, and the extensions (${shown})`);
    }
    if (response.errorCode !== 0)
      throw rejected(`check the user name and password (${response.errorMessage ?? errorName(response.errorCode)})`);
    lifetimeMs = response.sessionLifetimeMs;
    next = await exchange.next(response.authBytes);
  }
  return lifetimeMs > 0 ? lifetimeMs : Number.POSITIVE_INFINITY;
}
