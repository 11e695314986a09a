// HTTP/2's frame types, flags and settings, and the bytes by which Varve's clients announce
// themselves. Source: RFC 9113, 4.1 and 6.

import { Buffer } from "node:buffer";
import { writeInt16, writeInt32 } from "@varve/model";
import { errorCodes } from "../session.ts";

export const frameHeaderBytes = 9;
/** The size of an HTTP/2 frame's payload that every peer must accept. */
export const payloadBytesDefault = 16_384;
/** The largest HTTP/2 frame payload that a peer may allow. */
export const payloadBytesMax = 16_777_215;
/** The largest HTTP/2 flow-control window, and the largest stream id. */
export const int31Max = 2_147_483_647;

export const frameTypes = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

export const frameFlags = { ack: 1, endStream: 1, endHeaders: 4, padded: 8, priority: 32 } as const;

export const settingIds = {
  enablePush: 2,
  streamsMax: 3,
  initialWindow: 4,
  payloadBytesMax: 5,
  /**
   * The HTTP/2 setting by which a client asks for Varve's own HTTP/2 implementation instead of Node's. Other
   * servers ignore it, as they must every unknown setting.
   */
  ownFraming: 0xf5a1,
} as const;

export type Settings = readonly (readonly [id: number, value: number])[];
export const settingBytes = 6;

export const clientPreface: Uint8Array = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

/** The error for a peer's violation of HTTP/2. It ends the connection. */
export class ProtocolError extends Error {
  override readonly name = "ProtocolError";
  readonly errorCode: number;

  constructor(errorCode: number, problem: string) {
    super(`Protocol error: ${problem}`);
    this.errorCode = errorCode;
  }
}

export function malformed(problem: string): ProtocolError {
  return new ProtocolError(errorCodes.protocol, problem);
}

export function writeFrameHeader(
  into: Uint8Array,
  at: number,
  length: number,
  type: number,
  flags: number,
  streamId: number,
): void {
  writeInt32(into, at, (length << 8) | type);
  into[at + 4] = flags;
  writeInt32(into, at + 5, streamId);
}

export function settingsPayload(settings: Settings): Uint8Array {
  const payload = new Uint8Array(settings.length * settingBytes);
  for (const [index, [id, value]] of settings.entries()) {
    writeInt16(payload, index * settingBytes, id);
    writeInt32(payload, index * settingBytes + 2, value);
  }
  return payload;
}

/** Encodes 32-bit integers as the payload of an RST_STREAM, WINDOW_UPDATE or GOAWAY frame. */
export function int32Payload(...values: readonly number[]): Uint8Array {
  const payload = new Uint8Array(4 * values.length);
  for (const [index, value] of values.entries()) writeInt32(payload, 4 * index, value);
  return payload;
}

/**
 * Whether a connection's first read holds the HTTP/2 preface, and a SETTINGS frame that asks for Varve's own
 * HTTP/2 implementation.
 */
export function asksForOwnFraming(first: Buffer): boolean {
  const start = clientPreface.length + frameHeaderBytes;
  if (first.length < start || first[clientPreface.length + 3] !== frameTypes.settings) return false;
  if (!first.subarray(0, clientPreface.length).equals(clientPreface)) return false;
  const end = Math.min(first.length, start + first.readUIntBE(clientPreface.length, 3));
  for (let at = start; at + settingBytes <= end; at += settingBytes)
    if (first.readUInt16BE(at) === settingIds.ownFraming) return true;
  return false;
}
