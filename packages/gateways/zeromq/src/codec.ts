// ZMTP 3.0 and 3.1 as bytes. Source: ZeroMQ's RFCs 23 and 37, and 24 for PLAIN.

import { allocateFrame, printable, writeText } from "@varve/gateway";
import { FrameError } from "@varve/listener";
import { bytesOfSubject, subjectOfBytes } from "@varve/model";
import { commandBytesMax, messageBytesMax, messageFramesMax } from "./limits.ts";

export const greetingBytes = 64;
/**
 * The start of the ZMTP greeting: the signature and the major version. A peer may wait for them before it names
 * its mechanism.
 */
export const greetingStart: Uint8Array = Uint8Array.of(0xff, 0, 0, 0, 0, 0, 0, 0, 1, 0x7f, 3);

export interface Greeting {
  /** Whether the peer speaks ZMTP 3.1, which added PING, PONG, SUBSCRIBE and CANCEL. */
  readonly hasCommands: boolean;
  readonly mechanism: string;
}

/**
 * Decodes a peer's greeting.
 * @returns undefined if it is incomplete.
 * @throws {FrameError} as soon as the bytes show another protocol or an older version.
 */
export function decodeGreeting(bytes: Uint8Array): Greeting | undefined {
  if (bytes[0] !== 0xff || (bytes.length > 9 && (bytes[9]! & 1) === 0))
    throw new FrameError("the client speaks ZMTP 1.0 or another protocol; ZMTP 3 needs libzmq 4 or later");
  if (bytes.length > 10 && bytes[10]! < 3)
    throw new FrameError("the client speaks ZMTP 2.0; ZMTP 3 needs libzmq 4 or later");
  if (bytes.length < greetingBytes) return undefined;
  const [mechanism] = subjectOfBytes(bytes.subarray(12, 32)).split("\0");
  return { hasCommands: bytes[10]! > 3 || bytes[11]! > 0, mechanism: mechanism! };
}

/** Encodes the part of the greeting that follows `greetingStart`. */
export function encodeGreetingEnd(mechanism: "NULL" | "PLAIN"): Uint8Array {
  const bytes = new Uint8Array(greetingBytes - greetingStart.length);
  bytes[0] = 1;
  writeText(bytes, 1, mechanism);
  // NULL has no server role.
  bytes[21] = mechanism === "PLAIN" ? 1 : 0;
  return bytes;
}

const moreFlag = 1;
const longFlag = 2;
const commandFlag = 4;

export interface FrameListener {
  /** Receives a ZMTP command. Like `message`, it gets views of the input. */
  command(name: string, body: Uint8Array): void;
  message(frames: readonly Uint8Array[]): void;
}

/**
 * Parses ZMTP frames. It leaves a multipart message in the input until its last frame has arrived, so that the
 * connection's memory limits cover it. A command between its frames is passed on at once.
 */
export class FrameParser {
  /** The least size of the incomplete command or message, after `next` has returned 0. */
  expectedBytes = 0;
  /** How much of the incomplete message has been parsed. */
  #parsed = 0;
  /** The start and end of each frame of the incomplete message, relative to its first byte. */
  #bounds: number[] | undefined;

  get isInMessage(): boolean {
    return this.#bounds !== undefined;
  }

  /**
   * Parses one command or message. After 0, call it again with the same bytes at `start`, and more.
   * @returns its size, or 0 if it is incomplete.
   * @throws {FrameError}
   */
  next(bytes: Uint8Array, start: number, listener: FrameListener): number {
    this.expectedBytes = 0;
    for (;;) {
      const at = start + this.#parsed;
      const flags = bytes[at] ?? 0;
      if (flags > 7 || (flags & commandFlag && flags & moreFlag))
        throw new FrameError(`a frame has the invalid flags 0x${flags.toString(16)}`);
      const bodyAt = at + (flags & longFlag ? 9 : 2);
      if (bodyAt > bytes.length) return this.#wait(bodyAt - start);
      let size = 0;
      for (let digit = at + 1; digit < bodyAt; digit += 1) size = size * 256 + bytes[digit]!;
      const end = bodyAt + size;
      if (flags & commandFlag && size > commandBytesMax)
        throw new FrameError(`a command exceeds ${commandBytesMax} bytes`, "too-large");
      if (end - start > messageBytesMax)
        throw new FrameError(`a message exceeds ${messageBytesMax} bytes`, "too-large");
      if (end > bytes.length) return this.#wait(end - start);

      if (flags & commandFlag) {
        const [name, body] = splitShort(bytes.subarray(bodyAt, end), "a command's name");
        listener.command(subjectOfBytes(name), body);
        if (this.#bounds === undefined) return end - start;
      } else if (flags & moreFlag) {
        this.#bounds ??= [];
        if (this.#bounds.push(bodyAt - start, end - start) >= 2 * messageFramesMax)
          throw new FrameError(`a message has more than ${messageFramesMax} frames`, "too-large");
      } else {
        listener.message(this.#takeFrames(bytes, start, bytes.subarray(bodyAt, end)));
        return end - start;
      }
      this.#parsed = end - start;
    }
  }

  #wait(expectedBytes: number): 0 {
    this.expectedBytes = expectedBytes;
    return 0;
  }

  #takeFrames(bytes: Uint8Array, start: number, last: Uint8Array): Uint8Array[] {
    const bounds = this.#bounds;
    if (bounds === undefined) return [last];
    const frames: Uint8Array[] = [];
    for (let at = 0; at < bounds.length; at += 2)
      frames.push(bytes.subarray(start + bounds[at]!, start + bounds[at + 1]!));
    frames.push(last);
    this.#bounds = undefined;
    this.#parsed = 0;
    return frames;
  }
}

/** Splits off a field whose first byte is its length. @throws {FrameError} */
export function splitShort(bytes: Uint8Array, what: string): [field: Uint8Array, rest: Uint8Array] {
  const end = 1 + (bytes[0] ?? 0);
  if (end > bytes.length) throw new FrameError(`${what} is truncated`);
  return [bytes.subarray(1, end), bytes.subarray(end)];
}

/**
 * Reads the peer's socket type.
 * @param metadata the body of READY or INITIATE.
 * @throws {FrameError}
 */
export function decodeSocketType(metadata: Uint8Array): string {
  let type: string | undefined;
  for (let rest = metadata; rest.length > 0;) {
    const [name, value] = splitShort(rest, "a property's name");
    const end = 4 + value.subarray(0, 4).reduce((size, digit) => size * 256 + digit, 0);
    if (end > value.length) throw new FrameError("a property's value is truncated");
    if (subjectOfBytes(name).toLowerCase() === "socket-type") type = subjectOfBytes(value.subarray(4, end));
    rest = value.subarray(end);
  }
  if (type === undefined) throw new FrameError("the handshake has no Socket-Type");
  return type;
}

export function encodeMessage(frames: readonly Uint8Array[]): Uint8Array {
  return encodeFrames(frames, 0);
}

/**
 * Encodes a ZMTP command.
 * @param body has one character per byte.
 */
export function encodeCommand(name: string, body = ""): Uint8Array {
  return encodeFrames([bytesOfSubject(short(name) + body)], commandFlag);
}

export function encodeReady(socketType: string): Uint8Array {
  return encodeCommand("READY", `${short("Socket-Type")}\0\0\0${short(socketType)}`);
}

export function encodeError(reason: string): Uint8Array {
  return encodeCommand("ERROR", short(printable(reason, 255)));
}

/**
 * Encodes a PING.
 * @param ttlTenths the peer disconnects after this many tenths of a second of silence; 0 never.
 */
export function encodePing(ttlTenths: number, context: string): Uint8Array {
  return encodeCommand("PING", String.fromCharCode(ttlTenths >> 8, ttlTenths & 0xff) + context);
}

function short(text: string): string {
  return String.fromCharCode(text.length) + text;
}

function encodeFrames(frames: readonly Uint8Array[], flags: number): Uint8Array {
  let size = 0;
  for (const { length } of frames) size += (length > 255 ? 9 : 2) + length;
  const bytes = allocateFrame(size);
  let at = 0;
  for (let index = 0; index < frames.length; index += 1) {
    const frame = frames[index]!;
    const isLong = frame.length > 255;
    bytes[at] = flags | (isLong ? longFlag : 0) | (index < frames.length - 1 ? moreFlag : 0);
    at += isLong ? 9 : 2;
    for (let rest = frame.length, digit = at - 1; rest > 0; rest >>>= 8, digit -= 1) bytes[digit] = rest & 0xff;
    bytes.set(frame, at);
    at += frame.length;
  }
  return bytes;
}
