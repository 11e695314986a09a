// Lets a TLS server trust an intermediate CA on its own. Node's `createServer` drops the option
// `allowPartialTrustChain`, and takes no ready-made context, so this calls a private method of its context.

import { Buffer } from "node:buffer";
import type { SecureContext, Server, TlsOptions } from "node:tls";
import { isNode } from "../engine.ts";
import { isDisabled } from "./switch.ts";

const clientAuthentication = "1.3.6.1.5.5.7.3.2";
/** OpenSSL's X509_CERT_AUX in DER, which trusts the certificate before it for client authentication. */
const trustForClients = "300c300a06082b06010505070302";

/**
 * Creates a TLS server that lets a client's chain end at an intermediate CA, where the runtime allows it. With
 * Node's private method, any certificate of `ca` can end a chain. Without that method, Node trusts the roots and
 * those intermediate CAs that may vouch for clients, and Bun and Deno trust only the roots.
 * @param ca the trusted certificates as PEM text, which `options` must hold too.
 */
export function serverWithPartialTrust(options: TlsOptions, ca: string): Server {
  const { createServer } = process.getBuiltinModule("node:tls");
  if (!isDisabled("partial-trust")) {
    const server: Server & { readonly _sharedCreds?: SecureContext } = createServer(options);
    const context = server._sharedCreds?.context;
    context?.setAllowPartialTrustChain?.();
    if (context?.setAllowPartialTrustChain !== undefined) return server;
  }
  // Bun and Deno do not use OpenSSL, so they trust only roots.
  return createServer(isNode() ? { ...options, ca: [markIntermediates(ca)] } : options);
}

/**
 * Rewrites each intermediate CA as a "TRUSTED CERTIFICATE", at which OpenSSL ends a chain. That form
 * overrides a CA's extended key usage, so a CA that may not vouch for clients stays as it is.
 */
function markIntermediates(ca: string): string {
  const { X509Certificate } = process.getBuiltinModule("node:crypto");
  return ca.replaceAll(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g, (pem) => {
    const certificate = new X509Certificate(pem);
    const isIntermediate = certificate.ca && !certificate.checkIssued(certificate);
    if (!isIntermediate || certificate.keyUsage?.includes(clientAuthentication) === false) return pem;
    const body = Buffer.concat([certificate.raw, Buffer.from(trustForClients, "hex")]).toString("base64");
    const lines = body.match(/.{1,64}/g)!.join("\n");
    return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}\n-----END TRUSTED CERTIFICATE-----`;
  });
}
