// The certificates and the cipher suite that both systems use in the rows over TLS.

import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "node:tls";
import { createAuthority, issueCertificate } from "@varve/security/node";
import { until } from "./polling.ts";

/** The first choice of both Node and the JDK, with TLS 1.3. */
export const cipherSuite = "TLS_AES_256_GCM_SHA384";

const dayMs = 86_400_000;

/** Paths of PEM files. */
export interface TlsFiles {
  readonly ca: string;
  /** In the order of the node ids. */
  readonly nodes: readonly NodeTlsFiles[];
}

interface NodeTlsFiles {
  readonly cert: string;
  readonly key: string;
  /** The key and the certificate in one file, as Kafka reads them. */
  readonly keystore: string;
}

/** Writes a CA, and for each node an ECDSA P-256 certificate for loopback. */
export async function writeTlsFiles(directory: string, nodeCount: number): Promise<TlsFiles> {
  const validity = { notBefore: new Date(Date.now() - dayMs), notAfter: new Date(Date.now() + dayMs) };
  const authority = await createAuthority("Benchmark CA", validity);
  function write(name: string, text: string): string {
    writeFileSync(join(directory, name), text, { mode: 0o600 });
    return join(directory, name);
  }
  const nodes: NodeTlsFiles[] = [];
  for (let nodeId = 1; nodeId <= nodeCount; nodeId++) {
    const { cert, key } = await issueCertificate(authority, { kind: "node", nodeId, hosts: ["127.0.0.1"] }, validity);
    nodes.push({
      cert: write(`node-${nodeId}.crt`, cert),
      key: write(`node-${nodeId}.key`, key),
      keystore: write(`keystore-${nodeId}.pem`, `${key}\n${cert}`),
    });
  }
  return { ca: write("ca.crt", authority.cert), nodes };
}

/** Varve has no setting for the suite. @throws if a Node client negotiates another one at this address. */
export async function checkCipherSuite(address: string, { ca }: TlsFiles): Promise<void> {
  const { hostname, port } = new URL(`tcp://${address}`);
  let negotiated = "";
  await until(`a TLS handshake with ${address}`, async () => {
    const socket = connect({ host: hostname, port: Number(port), ca: readFileSync(ca) });
    try {
      await once(socket, "secureConnect");
      negotiated = socket.getCipher().standardName;
    } finally {
      socket.destroy();
    }
  });
  if (negotiated !== cipherSuite) throw new Error(`${address} negotiates ${negotiated} instead of ${cipherSuite}`);
}
