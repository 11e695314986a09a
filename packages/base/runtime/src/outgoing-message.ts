// Measures and copies a message that may be in parts.

import { isLeased } from "./leases.ts";

/** One message, optionally in parts so that the sender need not concatenate them. */
export type OutgoingMessage = Uint8Array | readonly Uint8Array[];

export function partsOf(message: OutgoingMessage): readonly Uint8Array[] {
  return message instanceof Uint8Array ? [message] : message;
}

export function byteLengthOf(message: OutgoingMessage): number {
  if (message instanceof Uint8Array) return message.byteLength;
  let length = 0;
  for (let at = 0; at < message.length; at += 1) length += message[at]!.length;
  return length;
}

/** Copies the message into `target` from `start`, by default into a new buffer. */
export function copyParts(
  message: OutgoingMessage,
  target: Uint8Array = new Uint8Array(byteLengthOf(message)),
  start = 0,
): Uint8Array {
  if (message instanceof Uint8Array) {
    target.set(message, start);
    return target;
  }
  let at = start;
  for (const part of message) {
    target.set(part, at);
    at += part.length;
  }
  return target;
}

/** The parts that follow the first `count` bytes. Nothing is copied. */
export function partsAfter(parts: readonly Uint8Array[], count: number): readonly Uint8Array[] {
  if (count === 0) return parts;
  const rest: Uint8Array[] = [];
  let toSkip = count;
  for (const part of parts) {
    if (toSkip < part.length) rest.push(toSkip > 0 ? part.subarray(toSkip) : part);
    toSkip -= part.length;
  }
  return rest;
}

/**
 * Copies a message if any of its parts is in a reference-counted buffer. It is for a queue that cannot tell when
 * its messages are no longer needed.
 */
export function withoutLeases(message: OutgoingMessage): OutgoingMessage {
  return partsOf(message).some(isLeased) ? copyParts(message) : message;
}
