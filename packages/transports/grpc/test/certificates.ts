// Two unrelated CAs and their certificates, in memory.

import type { ClientTls, ServerTls, TlsMaterial } from "@varve/runtime";
import {
  type CertificatePair,
  type CertificateRequest,
  createAuthority,
  issueCertificate,
  type Validity,
} from "@varve/security/node";

/** Valid between these hours from now. */
export function hours(from: number, to: number): Validity {
  return { notBefore: new Date(Date.now() + from * 3_600_000), notAfter: new Date(Date.now() + to * 3_600_000) };
}

export const authority: CertificatePair = await createAuthority("Test CA", hours(-9, 9));
export const foreignAuthority: CertificatePair = await createAuthority("Foreign CA", hours(-9, 9));

export const server: CertificateRequest = { kind: "node", nodeId: 2, hosts: ["localhost", "127.0.0.1"] };
export const alice: CertificateRequest = { kind: "client", user: "alice" };
export const trustOnly: TlsMaterial = { ca: authority.cert };

/** A certificate and its key, with `authority` as the trusted CA. */
export async function issue(
  request: CertificateRequest,
  validity: Validity = hours(-1, 1),
  by: CertificatePair = authority,
): Promise<TlsMaterial> {
  return { ...(await issueCertificate(by, request, validity)), ...trustOnly };
}

export function serverTls(material: TlsMaterial, overrides: Partial<ServerTls> = {}): ServerTls {
  return {
    material: () => material,
    clientCertificate: "optional",
    allowPlaintext: false,
    rejected() {},
    ...overrides,
  };
}

export function clientTls(material: TlsMaterial = trustOnly, overrides: Partial<ClientTls> = {}): ClientTls {
  return { material: () => material, ...overrides };
}
