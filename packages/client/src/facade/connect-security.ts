// Validates the `tls` and `auth` options of `connect`. No error message quotes a key or a secret.

import { ClusterError, decodeUtf8, withoutBom } from "@varve/model";
import type { ClientTls } from "@varve/runtime";
import type { Credentials } from "@varve/security";
import type { AuthOptions, ConnectOptions, TlsOptions, TokenAuth } from "./connect-options.ts";

const passwordMechanisms: readonly string[] = ["SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN"];

/**
 * Validates the `tls` option of `connect`, and returns the connections' TLS settings, or undefined for
 * no TLS.
 * @throws {ClusterError} INVALID_CONFIG.
 */
export function parseTls(tls: ConnectOptions["tls"]): ClientTls | undefined {
  if (tls === undefined || tls === false) return undefined;
  if (tls !== true && !isObject(tls))
    throw invalid("tls must be true, false or an object with ca, cert, key or serverName");
  const options: TlsOptions = tls === true ? {} : tls;
  const [ca, cert, key] = [authoritiesOf(options), pemOf(options.cert, "cert"), pemOf(options.key, "key")];
  const material = { ca, cert, key, passphrase: passphraseOf(options, key) };
  if (material.cert !== undefined && material.key === undefined)
    throw invalid("tls.cert needs tls.key, the certificate's private key");
  if (material.key !== undefined && material.cert === undefined)
    throw invalid("tls.key needs tls.cert, the client certificate");
  const { serverName } = options;
  if (serverName !== undefined && !isText(serverName)) throw invalid("tls.serverName must be a host name");
  return { material: () => material, serverName };
}

/**
 * Validates the `auth` option of `connect`.
 * @returns a function that supplies the credentials for each login, or undefined without `auth`.
 * @throws {ClusterError} INVALID_CONFIG.
 */
export function parseAuth(
  auth: AuthOptions | undefined,
  hasTls: boolean,
): (() => Credentials | Promise<Credentials>) | undefined {
  if (auth === undefined) return undefined;
  if (!isObject(auth)) throw invalid("auth must be { username, password } or { token }");
  const { username, password, mechanism = "SCRAM-SHA-256", token } = auth;
  if (token !== undefined) {
    if (username !== undefined || password !== undefined)
      throw invalid("auth takes either username and password, or token");
    if (!hasTls) throw invalid("auth.token needs the tls option: without it, the token would be sent in the clear");
    return tokenSource(token);
  }
  if (!isText(username)) throw invalid("auth needs a username and a password, or a token");
  if (!isText(password)) throw invalid("auth.password must be a non-empty string");
  if (!passwordMechanisms.includes(mechanism))
    throw invalid(`auth.mechanism must be one of ${passwordMechanisms.join(", ")}`);
  if (mechanism === "PLAIN" && !hasTls) {
    throw invalid("the PLAIN mechanism needs the tls option: without it, the password would be sent in the clear");
  }
  return () => ({ mechanism, username, password });
}

function tokenSource(token: TokenAuth["token"]): () => Promise<Credentials> {
  if (typeof token !== "function" && !isToken(token))
    throw invalid("auth.token must be a JWT, or a function that returns one");
  return async () => {
    const text = typeof token === "function" ? await token() : token;
    if (!isToken(text)) throw invalid("it did not return a JWT as a string");
    return { mechanism: "OAUTHBEARER", token: text.trim() };
  };
}

function authoritiesOf({ ca }: TlsOptions): string | undefined {
  if (!Array.isArray(ca)) return pemOf(ca, "ca");
  if (ca.length === 0) throw invalid("tls.ca is an empty array; leave it out to trust Node's CAs");
  return Array.from(ca, (entry: unknown, index) => pemOf(entry ?? null, `ca[${index}]`)).join("\n");
}

/**
 * Checks that a TLS option holds a PEM certificate or key, and returns it as text.
 * @param name the option's name, such as "cert" or "key".
 */
function pemOf(given: unknown, name: string): string | undefined {
  if (given === undefined) return undefined;
  const text = given instanceof Uint8Array ? withoutBom(decodeUtf8(given)) : given;
  if (typeof text !== "string") throw invalid(`tls.${name} must be PEM text, as a string or bytes`);
  if (!text.includes("-----BEGIN "))
    throw invalid(`tls.${name} is not PEM text; pass the file's contents, not its path`);
  const label = name === "key" ? "PRIVATE KEY" : "CERTIFICATE";
  if (!text.includes(`${label}-----`)) throw invalid(`tls.${name} holds no ${label.toLowerCase()}`);
  return text;
}

/**
 * Returns the passphrase for an encrypted TLS key, and throws if it is missing. For an unencrypted key
 * it returns undefined, since Node ignores the passphrase too.
 */
function passphraseOf({ passphrase }: TlsOptions, key = ""): string | undefined {
  if (!/BEGIN ENCRYPTED|Proc-Type: 4,ENCRYPTED/.test(key)) return undefined;
  if (typeof passphrase !== "string") throw invalid("tls.key is encrypted, so it needs tls.passphrase as a string");
  return passphrase;
}

/**
 * Whether a value can be a login token: printable ASCII without spaces. Surrounding whitespace is
 * allowed, since tokens are often read from files.
 */
function isToken(value: unknown): value is string {
  return typeof value === "string" && /^[!-~]+$/.test(value.trim());
}

function isText(value: unknown): value is string {
  return typeof value === "string" && value !== "";
}

function isObject(value: unknown): boolean {
  return typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array);
}

function invalid(message: string): ClusterError {
  return new ClusterError("INVALID_CONFIG", message);
}
