// The wire format of the small-writes baseline. A frame is a 32-bit body length, a byte for its kind, and the body.

import type { Socket } from "node:net";

export const frameKinds = {
  /** Tells a server the ports of the other two, as JSON. The server acks it. */
  peers: 0,
  /** Makes this connection the server's reader. The server acks it. */
  subscribe: 1,
  /** An event from the client to its leader. */
  produce: 2,
  /** An event from its leader, to a follower or to the reader. */
  event: 3,
  /** Confirms the oldest frame of the connection that has no ack yet. */
  ack: 4,
} as const;

const headerBytes = 5;

export function frameOf(kind: number, body: Buffer = Buffer.alloc(0)): Buffer {
  const frame = Buffer.allocUnsafe(headerBytes + body.length);
  frame.writeUInt32BE(body.length);
  frame[4] = kind;
  body.copy(frame, headerBytes);
  return frame;
}

export function readFrames(socket: Socket, onFrame: (kind: number, body: Buffer) => void): void {
  let unread: Buffer = Buffer.alloc(0);
  socket.on("data", (chunk: Buffer) => {
    unread = unread.length === 0 ? chunk : Buffer.concat([unread, chunk]);
    while (unread.length >= headerBytes) {
      const end = headerBytes + unread.readUInt32BE();
      if (unread.length < end) return;
      onFrame(unread[4]!, unread.subarray(headerBytes, end));
      unread = unread.subarray(end);
    }
  });
}
