// The TLS handshake of both gRPC clients.

import type { Socket } from "node:net";
import { type ClientTls, splitAddress } from "@varve/runtime";
import { startTls } from "@varve/runtime/node";

export interface TlsDial {
  readonly address: string;
  readonly tls: ClientTls;
  readonly connectMsMax: number;
  /** Aborted when the connection is closed. */
  readonly closing: AbortSignal;
}

/** Runs the TLS handshake for an HTTP/2 connection, within the connect timeout. */
export async function secureSocket(raw: Socket, { address, tls, connectMsMax, closing }: TlsDial): Promise<Socket> {
  const attempt = new AbortController();
  const timer = setTimeout(
    () => attempt.abort(new Error(`no connection within ${connectMsMax} ms`)),
    connectMsMax,
  ).unref();
  const abort = (): void => attempt.abort(closing.reason);
  if (closing.aborted) abort();
  closing.addEventListener("abort", abort);
  try {
    return await startTls(raw, tls, { host: splitAddress(address).host, protocol: "h2", signal: attempt.signal });
  } finally {
    clearTimeout(timer);
    closing.removeEventListener("abort", abort);
  }
}
