// The TLS settings that clients and servers share. node:tls loads on first use.

import type { SecureContextOptions } from "node:tls";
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

/** Extracts OpenSSL's reason from an error, such as "wrong version number". Undefined for a network error. */
export function opensslReason(error: Error): string | undefined {
  // An error from a write has the reason only in its message.
  return (error as { readonly reason?: string }).reason ?? /:SSL routines:[^:]*:([^:]+)/.exec(error.message)?.[1];
}
