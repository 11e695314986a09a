// Zero-copy conversion to and from grpc-js Buffers; grpc-js copies once, when framing. Received
// messages become plain Uint8Arrays, because `Buffer.slice` does not copy.

import type { OutgoingMessage } from "@varve/runtime";

/** A multi-part message with just the Buffer members that grpc-js uses for framing. */
class MessageParts {
  readonly length: number;
  readonly byteLength: number;
  readonly #parts: readonly Uint8Array[];

  constructor(parts: readonly Uint8Array[]) {
    this.#parts = parts;
    this.length = byteLengthOf(parts);
    this.byteLength = this.length;
  }

  copy(target: Uint8Array, from: number): void {
    let at = from;
    for (const part of this.#parts) {
      target.set(part, at);
      at += part.length;
    }
  }
}

export function toBuffer(message: OutgoingMessage): Buffer {
  if (!(message instanceof Uint8Array)) return new MessageParts(message) as unknown as Buffer;
  return Buffer.from(message.buffer, message.byteOffset, message.byteLength);
}

export function byteLengthOf(message: OutgoingMessage): number {
  if (message instanceof Uint8Array) return message.byteLength;
  let length = 0;
  for (const part of message) length += part.length;
  return length;
}

export function toBytes(buffer: Buffer): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.byteLength);
}
