// Converts messages to and from grpc-js Buffers. Received messages become plain Uint8Arrays,
// because `Buffer.slice` does not copy.

import type { OutgoingMessage } from "@varve/runtime";

export function toBuffer(message: OutgoingMessage): Buffer {
  return message instanceof Uint8Array
    ? Buffer.from(message.buffer, message.byteOffset, message.byteLength)
    : Buffer.concat(message);
}
