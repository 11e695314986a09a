// A message's own encoding, stored beside its body. Layout: docs/formats/amqp-messages.md.

import type { Message } from "@varve/gateway-exchanges";
import { encodeUtf8, joinBytes, readUint32 } from "@varve/model";
import { writeUint32 } from "../codec/encoder.ts";
import { AmqpError } from "../errors.ts";
import { propertyFields, readSections, type Sections } from "./sections.ts";

const version = 0;
const originStart = 1;
const bodyOffsetStart = 9;
const sectionsStart = 13;

/** Identifies a container in 8 bytes, for the no-local filter. It is the 64-bit FNV-1a hash of the id. */
export function originOf(containerId: string): Uint8Array {
  let hash = 0xcbf29ce484222325n;
  for (const byte of encodeUtf8(containerId)) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  const origin = new Uint8Array(8);
  new DataView(origin.buffer).setBigUint64(0, hash);
  return origin;
}

export function isFrom({ original }: Message, origin: Uint8Array): boolean {
  return original?.protocol === "amqp10" && origin.every((byte, at) => original.bytes[originStart + at] === byte);
}

export function encodeOriginal(payload: Uint8Array, sections: Sections, origin: Uint8Array): Uint8Array {
  const { keptStart, bodyStart, bodyEnd } = sections;
  const bodyOffset = bodyStart - keptStart;
  const bytes = new Uint8Array(sectionsStart + bodyOffset + payload.length - bodyEnd);
  bytes[0] = version;
  bytes.set(origin, originStart);
  writeUint32(bytes, bodyOffsetStart, bodyOffset);
  bytes.set(payload.subarray(keptStart, bodyStart), sectionsStart);
  if (bodyEnd < payload.length) bytes.set(payload.subarray(bodyEnd), sectionsStart + bodyOffset);
  return bytes;
}

/**
 * Restores a message's encoding as its AMQP 1.0 sender wrote it, after a new header section.
 * @returns undefined if it came by another protocol, or if its stored encoding is invalid or does not fit its
 * body.
 */
export function restoreOriginal(
  { original, body, properties: { userId } }: Message,
  header: Uint8Array,
): Uint8Array | undefined {
  if (original?.protocol !== "amqp10") return undefined;
  const { bytes } = original;
  if (bytes.length < sectionsStart || bytes[0] !== version) return undefined;
  const bodyOffset = readUint32(bytes, bodyOffsetStart);
  const cut = sectionsStart + bodyOffset;
  const payload = joinBytes([header, bytes.subarray(sectionsStart, cut), body, bytes.subarray(cut)]);
  try {
    const { keptStart, bodyStart, bodyEnd, properties } = readSections(payload);
    const named = properties?.any(propertyFields.userId) ?? "";
    // Only the record's header proves a user id.
    if (userId === undefined && (named instanceof Uint8Array ? named.length > 0 : named !== "")) return undefined;
    const fits = bodyStart === header.length + bodyOffset && bodyEnd - bodyStart === body.length;
    return fits && keptStart === header.length ? payload : undefined;
  } catch (error) {
    if (error instanceof AmqpError) return undefined;
    throw error;
  }
}
