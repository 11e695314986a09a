// The client's side of TLS: runs the handshake, verifies the server and names the cause of a failure.

import { once } from "node:events";
import { connect, isIP, type Socket } from "node:net";
import type { PeerCertificate as NodeCertificate, SecureContext, TLSSocket } from "node:tls";
import type { ClientTls, TlsMaterial } from "../../tls.ts";
import { recordTcpSocket } from "../unsupported/tls-parent.ts";
import { describeVerifyError, isUntrusted, isVerifyError, toPeerCertificate } from "./certificate.ts";
import { contextOptions, loadTls, opensslReason } from "./context.ts";

/** A failure of TLS itself, as opposed to one of the network. */
export class TlsHandshakeError extends Error {
  override readonly name = "TlsHandshakeError";
  readonly reason: "client-certificate" | undefined;

  constructor(message: string, reason?: "client-certificate") {
    super(message);
    this.reason = reason;
  }
}

export interface StartTlsOptions {
  /** The host that was dialled. */
  readonly host: string;
  /** The ALPN protocol that the server must select, if any. */
  readonly protocol?: string;
  readonly signal: AbortSignal;
}

/** Matches OpenSSL's error reasons for a response that is not TLS. */
const plaintextReasons = /wrong version number|packet length too long|unknown protocol/;
const noTls = "the server does not use TLS on this port";
const namesShownMax = 200;

const contexts = new WeakMap<TlsMaterial, SecureContext>();

/**
 * Secures a TCP socket, which may still be connecting, and destroys it on failure.
 * @returns the TLS socket, or with `allowPlaintext` a new TCP socket if the server does not use TLS.
 * The caller must handle its errors.
 * @throws {TlsHandshakeError}; a network error; the signal's reason.
 */
export async function startTls(raw: Socket, tls: ClientTls, options: StartTlsOptions): Promise<Socket> {
  const { signal } = options;
  if (raw.connecting) await waitFor(raw, "connect", signal);
  const { remoteAddress: host, remotePort: port = 0 } = raw;
  try {
    return await handshake(raw, tls, options);
  } catch (error) {
    raw.destroy();
    if (tls.allowPlaintext !== true || (error as Error).message !== noTls) throw error;
  }
  return waitFor(connect({ host, port, noDelay: true }), "connect", signal);
}

async function handshake(raw: Socket, tls: ClientTls, { host, protocol, signal }: StartTlsOptions): Promise<TLSSocket> {
  const name = tls.serverName ?? host;
  let wrongIdentity: string | undefined;
  const socket = loadTls().connect({
    socket: raw,
    secureContext: contextOf(tls),
    // SNI carries only host names (RFC 6066, 3).
    servername: isIP(name) === 0 ? name : undefined,
    ALPNProtocols: protocol === undefined ? undefined : [protocol],
    // Explicit, so that NODE_TLS_REJECT_UNAUTHORIZED cannot turn it off.
    rejectUnauthorized: true,
    checkServerIdentity: (_, certificate) => {
      wrongIdentity =
        tls.checkIdentity === undefined
          ? checkName(name, certificate)
          : tls.checkIdentity(toPeerCertificate(certificate));
      return wrongIdentity === undefined ? undefined : new Error(wrongIdentity);
    },
  });
  recordTcpSocket(socket, raw);
  try {
    await waitFor(socket, "secureConnect", signal);
  } catch (error) {
    signal.throwIfAborted();
    const cause = wrongIdentity ?? describeFailure(socket, error as Error);
    throw cause === undefined ? error : new TlsHandshakeError(cause);
  }
  if (protocol === undefined || socket.alpnProtocol === protocol) return socket;
  socket.destroy();
  throw new TlsHandshakeError(`the server did not select the protocol ${protocol}; is this the right port?`);
}

function contextOf(tls: ClientTls): SecureContext {
  let advice = "";
  try {
    const material = tls.material();
    // OpenSSL's reason for a wrong passphrase varies.
    if (material.passphrase !== undefined) advice = "; check the passphrase";
    const context = contexts.get(material) ?? loadTls().createSecureContext(contextOptions(material));
    contexts.set(material, context);
    return context;
  } catch (error) {
    const reason = opensslReason(error as Error) ?? (error as Error).message;
    throw new TlsHandshakeError(
      `cannot load the client's certificate and key: ${reason}${advice}`,
      "client-certificate",
    );
  }
}

function checkName(name: string, certificate: NodeCertificate): string | undefined {
  const { X509Certificate } = process.getBuiltinModule("node:crypto");
  const isMatch =
    isIP(name) === 0
      ? loadTls().checkServerIdentity(name, certificate) === undefined
      : new X509Certificate(certificate.raw).checkIP(name.replace(/%.*/, "")) !== undefined;
  if (isMatch) return undefined;
  const names = certificate.subjectaltname?.slice(0, namesShownMax) ?? "no alternative names";
  return `the server's certificate is not for the host name ${name}; it has ${names}`;
}

/** Explains the TLS failure of a request to an `https:` URL, with a remedy. Undefined for any other error. */
export function explainHttpsFailure(error: Error): string | undefined {
  const problem = describeTlsError(error);
  if (problem === noTls) return `${problem}; should the URL start with http:?`;
  const { code } = error as NodeJS.ErrnoException;
  return isUntrusted(code) ? `${problem}; for a private CA, set NODE_EXTRA_CA_CERTS` : problem;
}

/** Explains a failed TLS handshake. Undefined for a network error. */
function describeFailure(socket: TLSSocket, error: Error): string | undefined {
  if (socket.authorizationError) return describeVerifyError("server", socket.authorizationError);
  // Deno does not set `authorizationError`.
  return describeTlsError(error);
}

/** Explains the error of a client's TLS handshake, also one from `node:https` or `fetch`. Undefined for any other. */
function describeTlsError(error: Error): string | undefined {
  const { code } = error as NodeJS.ErrnoException;
  if (isVerifyError(code)) return describeVerifyError("server", code);
  const reason = opensslReason(error);
  if (reason === undefined) return undefined;
  return plaintextReasons.test(reason) ? noTls : `the TLS handshake failed: ${reason}`;
}

async function waitFor(socket: Socket, event: "connect" | "secureConnect", signal: AbortSignal): Promise<Socket> {
  // Errors after the first, and those before the caller has attached its listener.
  socket.on("error", () => {});
  try {
    await once(socket, event, { signal });
    return socket;
  } catch (error) {
    socket.destroy();
    signal.throwIfAborted();
    throw error;
  }
}
