// The TLS settings that clients and servers share. node:tls loads on first use.

import type { Socket } from "node:net";
import type { SecureContext, SecureContextOptions, Server } from "node:tls";
import type { TlsMaterial } from "../../tls.ts";

export function loadTls(): typeof import("node:tls") {
  return process.getBuiltinModule("node:tls");
}

export function contextOptions({ ca, cert, key, passphrase }: TlsMaterial): SecureContextOptions {
  const { SSL_OP_NO_RENEGOTIATION, SSL_OP_NO_TICKET } = process.getBuiltinModule("node:crypto").constants;
  return {
    // In an array, because Node takes an empty string for its default CAs.
    ca: ca === undefined ? undefined : [ca],
    // An intermediate CA can be trusted on its own. Trusting its root would admit all of the root's CAs.
    allowPartialTrustChain: ca !== undefined,
    cert,
    key,
    passphrase,
    minVersion: "TLSv1.2",
    // A resumed session skips certificate verification. Node has no session cache, so only tickets could resume one.
    secureOptions: SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET,
  };
}

/**
 * Lets a server trust an intermediate CA on its own. Node's `createServer` drops `allowPartialTrustChain`,
 * and takes no ready-made context. Bun and Deno lack this private method.
 */
export function allowPartialTrustChain(server: Server): void {
  (server as Server & { readonly _sharedCreds?: SecureContext })._sharedCreds?.context?.setAllowPartialTrustChain?.();
}

/** The TCP socket under a TLS socket, or the socket itself. */
export function tcpSocketOf(socket: Socket): Socket {
  return (socket as { readonly _parent?: Socket | null })._parent ?? socket;
}

/** OpenSSL's reason, such as "wrong version number". Undefined for a network error. */
export function opensslReason(error: Error): string | undefined {
  // An error from a write has the reason only in its message.
  return (error as { readonly reason?: string }).reason ?? /:SSL routines:[^:]*:([^:]+)/.exec(error.message)?.[1];
}
