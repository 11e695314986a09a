// Measures a message that may be in parts.

import type { OutgoingMessage } from "@varve/runtime";

export function byteLengthOf(message: OutgoingMessage): number {
  if (message instanceof Uint8Array) return message.byteLength;
  let length = 0;
  for (const part of message) length += part.length;
  return length;
}
