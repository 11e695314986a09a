// Finds the TCP socket under a TLS socket. Node keeps it in a private field. Without that field, the
// code that starts TLS records each pair, for which a listener needs a `tls.Server` per connection.

import { Socket } from "node:net";
import { isNode } from "../engine.ts";
import { isDisabled } from "./switch.ts";

const recorded = new WeakMap<Socket, Socket>();
let hasField: boolean | undefined;

/** The TCP socket under a TLS socket, or the socket itself. */
export function tcpSocketOf(socket: Socket): Socket {
  if (!("encrypted" in socket)) return socket;
  return (knowsTcpSockets() ? parentOf(socket) : recorded.get(socket)) ?? socket;
}

/** Whether `tcpSocketOf` works without `recordTcpSocket`. The first call loads node:tls. */
export function knowsTcpSockets(): boolean {
  // Bun and Deno are not probed, since their TLS sockets are tested only on connected sockets.
  hasField ??= !isDisabled("tls-parent") && (!isNode() || probe());
  return hasField;
}

export function recordTcpSocket(secured: Socket, raw: Socket): void {
  recorded.set(secured, raw);
}

function parentOf(socket: Socket): Socket | null | undefined {
  return (socket as { readonly _parent?: Socket | null })._parent;
}

function probe(): boolean {
  const { TLSSocket, createSecureContext } = process.getBuiltinModule("node:tls");
  const raw = new Socket();
  // The empty CA saves loading the default ones.
  const secured = new TLSSocket(raw, { secureContext: createSecureContext({ ca: [""] }) });
  const isFound = parentOf(secured) === raw;
  secured.destroy();
  raw.destroy();
  return isFound;
}
