// Protocol headers and frames (AMQP 1.0, 2.2 and 2.3), and the composite values that several frames carry.

import { readUint32 } from "@varve/model";
import { AmqpError } from "../errors.ts";
import { frameBytesMax } from "../limits.ts";
import { Decoder } from "./decoder.ts";
import { codes } from "./descriptors.ts";
import { composite, encode, type Field, symbol, writeUint32 } from "./encoder.ts";
import { Fields } from "./fields.ts";

/** The size of a protocol header, and also of a frame header. */
export const headerBytes = 8;
/** The frame size that every AMQP 1.0 peer must accept. */
export const frameBytesMin = 512;
export const amqpHeader: Uint8Array = Uint8Array.of(0x41, 0x4d, 0x51, 0x50, 0, 1, 0, 0);
export const saslHeader: Uint8Array = Uint8Array.of(0x41, 0x4d, 0x51, 0x50, 3, 1, 0, 0);
export const heartbeatFrame: Uint8Array = Uint8Array.of(0, 0, 0, headerBytes, 2, 0, 0, 0);
export const frameTypes = { amqp: 0, sasl: 1 } as const;
/** The longest error description that is sent, so that the error still fits into the smallest frame. */
const descriptionBytesMax = 384;

export interface Frame {
  readonly type: number;
  readonly channel: number;
  readonly size: number;
  readonly performative: Fields;
  readonly payload: Uint8Array;
}

/**
 * Reads the size of the frame that starts at `at`. At least 4 bytes must have arrived.
 * @throws {AmqpError}
 */
export function frameSize(bytes: Uint8Array, at: number): number {
  const size = readUint32(bytes, at);
  if (size >= headerBytes && size <= frameBytesMax) return size;
  const range = `${headerBytes} to ${frameBytesMax}`;
  throw new AmqpError("amqp:connection:framing-error", `a frame has ${size} bytes, and must have ${range}`);
}

/**
 * Decodes the frame that starts at `at`.
 * @returns undefined for a heartbeat.
 * @throws {AmqpError}
 */
export function readFrame(bytes: Uint8Array, at: number, size: number): Frame | undefined {
  const bodyOffset = 4 * bytes[at + 4]!;
  if (bodyOffset < headerBytes || bodyOffset > size)
    throw new AmqpError("amqp:connection:framing-error", "a frame's data offset lies outside it");
  if (bodyOffset === size) return undefined;
  const decoder = new Decoder(bytes, at + bodyOffset, at + size);
  const performative = new Fields(decoder.descriptor(), decoder.value());
  const channel = (bytes[at + 6]! << 8) | bytes[at + 7]!;
  return { type: bytes[at + 5]!, channel, size, performative, payload: bytes.subarray(decoder.position, at + size) };
}

/** Encodes a frame up to its payload, which the caller must send next. */
export function encodeFrame(channel: number, code: number, fields: Field[], payloadBytes = 0): Uint8Array {
  const bytes = encode([composite(code, fields)], headerBytes);
  const type = code >= codes.saslMechanisms ? frameTypes.sasl : frameTypes.amqp;
  writeUint32(bytes, 0, bytes.length + payloadBytes);
  writeUint32(bytes, 4, (2 << 24) | (type << 16) | channel);
  return bytes;
}

export function errorField(error: AmqpError | undefined): Field {
  if (error === undefined) return null;
  const { read } = new TextEncoder().encodeInto(error.message, new Uint8Array(descriptionBytesMax));
  return composite(codes.error, [symbol(error.condition), error.message.slice(0, read)]);
}

export const accepted: Field = composite(codes.accepted, []);
export const released: Field = composite(codes.released, []);

export function rejected(error: AmqpError): Field {
  return composite(codes.rejected, [errorField(error)]);
}
