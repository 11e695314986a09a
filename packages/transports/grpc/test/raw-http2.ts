// Raw HTTP/2 for tests: frames as bytes, and clients that reach either of the listener's framings.

import { type ClientHttp2Session, connect } from "node:http2";
import {
  clientPreface,
  frameFlags,
  frameHeaderBytes,
  frameTypes,
  type Settings,
  settingIds,
  settingsPayload,
  writeFrameHeader,
} from "../src/node/framing/frames.ts";
import { encodeHeaders } from "../src/node/framing/hpack.ts";
import type { Headers } from "../src/node/session.ts";

/** The listener's two implementations of HTTP/2. */
export const framings = ["node:http2", "Varve's framing"] as const;
export type Framing = (typeof framings)[number];

/** A node:http2 client that the listener serves with this framing. */
export function connectRaw(framing: Framing, address: string): ClientHttp2Session {
  const settings = framing === "node:http2" ? {} : { customSettings: { [settingIds.ownFraming]: 1 } };
  return connect(`http://${address}`, { settings }).on("error", () => {});
}

export function rawFrame(type: number, flags: number, streamId: number, payload: ArrayLike<number> = []): Buffer {
  const frame = Buffer.alloc(frameHeaderBytes + payload.length);
  writeFrameHeader(frame, 0, payload.length, type, flags, streamId);
  frame.set(payload, frameHeaderBytes);
  return frame;
}

export function settingsFrame(...settings: Settings): Buffer {
  return rawFrame(frameTypes.settings, 0, 0, settingsPayload(settings));
}

/** A client's first bytes, which choose the framing. */
export function openingBytes(framing: Framing): Buffer {
  const marker: Settings = framing === "node:http2" ? [] : [[settingIds.ownFraming, 1]];
  return Buffer.concat([clientPreface, settingsFrame(...marker)]);
}

export function requestHeaders(method: string): Headers {
  return {
    ":method": "POST",
    ":scheme": "http",
    ":authority": "a",
    ":path": method,
    "content-type": "application/grpc",
  };
}

export function headersFrame(streamId: number, headers: Headers, flags = 0): Buffer {
  return rawFrame(frameTypes.headers, frameFlags.endHeaders | flags, streamId, encodeHeaders(headers));
}

/** A gRPC message with its length prefix. */
export function prefixed(body: Uint8Array, flags = 0): Buffer {
  const prefix = Buffer.of(flags, 0, 0, 0, 0);
  prefix.writeUInt32BE(body.length, 1);
  return Buffer.concat([prefix, body]);
}

export interface RawFrame {
  readonly type: number;
  readonly flags: number;
  readonly streamId: number;
  readonly payload: Buffer;
}

/** The whole frames at the start of `bytes`. */
export function parseFrames(bytes: Buffer): RawFrame[] {
  const frames: RawFrame[] = [];
  for (let at = 0; at + frameHeaderBytes <= bytes.length;) {
    const end = at + frameHeaderBytes + bytes.readUIntBE(at, 3);
    if (end > bytes.length) break;
    const payload = bytes.subarray(at + frameHeaderBytes, end);
    frames.push({ type: bytes[at + 3]!, flags: bytes[at + 4]!, streamId: bytes.readUInt32BE(at + 5), payload });
    at = end;
  }
  return frames;
}

/** Rewrites any client's first bytes so that they choose this framing. @returns undefined until they are complete. */
export function chooseFraming(framing: Framing, first: Buffer): Buffer | undefined {
  const [settings] = parseFrames(first.subarray(clientPreface.length));
  if (settings === undefined) return undefined;
  const marker = settingsPayload([[settingIds.ownFraming, 1]]);
  const at = settings.payload.indexOf(marker);
  const others = at < 0 ? [settings.payload] : [settings.payload.subarray(0, at), settings.payload.subarray(at + 6)];
  const payload = Buffer.concat(framing === "node:http2" ? others : [marker, ...others]);
  const rest = first.subarray(clientPreface.length + frameHeaderBytes + settings.payload.length);
  return Buffer.concat([clientPreface, rawFrame(frameTypes.settings, 0, 0, payload), rest]);
}
