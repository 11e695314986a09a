// Both ends of a loopback connection, which close with the test.

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { connect as connectTls, createServer as createTlsServer } from "node:tls";
import { onTestFinished } from "vitest";

/** A pre-shared key needs no certificate. */
const psk = randomBytes(32);
const tlsOptions = { ciphers: "PSK+HIGH", maxVersion: "TLSv1.2" } as const;

/** @param isDirect false hides the private field with which the server's end reads into given buffers. */
export async function socketPair(isTls: boolean, isDirect = true): Promise<{ socket: Socket; peer: Socket }> {
  const server = isTls ? createTlsServer({ ...tlsOptions, pskCallback: () => psk }) : createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  const peer = isTls
    ? connectTls({
        ...address,
        ...tlsOptions,
        pskCallback: () => ({ psk, identity: "test" }),
        checkServerIdentity: () => undefined,
      })
    : connect(address);
  const [socket] = (await once(server, isTls ? "secureConnection" : "connection")) as [Socket];
  server.close();
  for (const end of [socket, peer]) end.on("error", () => {});
  onTestFinished(() => {
    for (const end of [socket, peer]) end.destroy();
  });
  if (!isDirect) Object.assign((socket as Socket & { _handle: object })._handle, { useUserBuffer: undefined });
  return { socket, peer };
}
