// A WebSocket's messages as one byte stream, after the HTTP handshake. Source: RFC 6455.
// Payloads are passed on as they arrive. A library would first collect each whole message, which
// would escape the host's limits on a connection's memory.

import { isUtf8 } from "@varve/model";
import type { ConnectionSecurity, TcpEvents } from "@varve/runtime";
import type { CloseReason } from "./contract.ts";
import { webSocketPingMs } from "./limits.ts";
import type { HostSocket } from "./services.ts";

const opcodes = { continuation: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 } as const;
const closeCodes = { normal: 1000, protocolError: 1002, unsupportedData: 1003 } as const;
const controlBytesMax = 125;
const maskBytes = 4;
const headerBytesMax = 14;

export interface StreamEvents extends Pick<TcpEvents, "data" | "ended" | "closed"> {
  fail?(reason: CloseReason): void;
}

/** The client, which is not the socket's peer if that is a trusted proxy. */
export type WebSocketClient = Pick<HostSocket, "remoteAddress" | "security" | "isLoopback">;

export class WebSocketStream implements HostSocket, TcpEvents {
  readonly remoteAddress: string;
  readonly security: ConnectionSecurity;
  readonly isLoopback: boolean | undefined;
  readonly prefixOf: HostSocket["prefixOf"];
  readonly #socket: HostSocket;
  readonly #events: StreamEvents;
  /** The header of the current frame, ending with its masking key. */
  readonly #header = new Uint8Array(headerBytesMax);
  #headerBytes = 0;
  /** The payload size of the current frame. Undefined while its header is incomplete. */
  #payloadBytes: number | undefined;
  #payloadAt = 0;
  /** The payload of the current frame, if that is a control frame. */
  #control: Uint8Array | undefined;
  #isInMessage = false;
  #isInputOver = false;
  #closeCode: number = closeCodes.normal;
  #isPongPending = false;
  #isPingPending = false;
  /** Monotonic time of the first `keepAlive` since the last write. */
  #silentSinceMs: number | undefined;
  /** The latest ping that arrived while a pong was being written. */
  #nextPong: Uint8Array | undefined;

  /**
   * Wraps a socket whose WebSocket handshake is complete.
   * @param hasTextFrames as in `ProtocolServer`.
   */
  constructor(
    socket: HostSocket,
    client: WebSocketClient,
    accept: (stream: HostSocket) => StreamEvents,
    hasTextFrames = false,
  ) {
    this.prefixOf = hasTextFrames ? messageHeaderOf : undefined;
    this.remoteAddress = client.remoteAddress;
    this.security = client.security;
    this.isLoopback = client.isLoopback;
    this.#socket = socket;
    this.#events = accept(this);
  }

  write(chunks: readonly Uint8Array[], done: () => void): void {
    this.#silentSinceMs = undefined;
    if (this.prefixOf !== undefined) return this.#socket.write(chunks, done);
    const length = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
    this.#socket.write([headerOf(opcodes.binary, length), ...chunks], done);
  }

  /** Pings a silent connection, so that a proxy keeps it. The pong does not count as the protocol's input. */
  keepAlive(nowMs: number): void {
    this.#silentSinceMs ??= nowMs;
    if (nowMs - this.#silentSinceMs < webSocketPingMs || this.#isPingPending || this.#isInputOver) return;
    this.#silentSinceMs = nowMs;
    this.#isPingPending = true;
    this.#socket.write([headerOf(opcodes.ping, 0)], () => {
      this.#isPingPending = false;
    });
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  end(options?: { readonly waitsForPeer: boolean }): void {
    const code = Uint8Array.of(this.#closeCode >> 8, this.#closeCode & 0xff);
    this.#socket.write([headerOf(opcodes.close, code.length), code], () => {});
    this.#socket.end(options);
  }

  destroy(): void {
    this.#socket.destroy();
  }

  reset(): void {
    this.#socket.reset();
  }

  /** Unmasks the payloads in place and moves them together, so that one read stays one event. */
  data(chunk: Uint8Array): void {
    let length = 0;
    let violation: string | undefined;
    if (this.#isInputOver) return;
    for (let at = 0; at < chunk.length && !this.#isInputOver;) {
      if (this.#payloadBytes === undefined) {
        this.#header[this.#headerBytes++] = chunk[at++] as number;
        violation = this.#readHeader();
        this.#isInputOver = violation !== undefined;
      } else {
        const count = Math.min(chunk.length - at, this.#payloadBytes - this.#payloadAt);
        const control = this.#control;
        this.#unmask(chunk, at, count, control ?? chunk, control === undefined ? length : this.#payloadAt);
        if (control === undefined) length += count;
        at += count;
      }
      if (this.#payloadAt === this.#payloadBytes) violation = this.#endFrame();
    }
    if (length > 0) this.#events.data(chunk.subarray(0, length));
    if (violation !== undefined) this.#events.fail?.({ kind: "malformed", message: violation });
    else if (this.#isInputOver) this.#events.ended?.();
  }

  ended(): void {
    this.#events.ended?.();
  }

  closed(): void {
    this.#events.closed();
  }

  /** Starts the payload once the header is complete. @returns what is wrong with it. */
  #readHeader(): string | undefined {
    if (this.#headerBytes < 2) return undefined;
    const header = this.#header;
    const first = header[0] as number;
    const second = header[1] as number;
    const violation = this.#headerBytes === 2 ? this.#violationOf(first, second) : undefined;
    if (violation !== undefined) {
      const isUnsupported = (first & 0x7f) === opcodes.text && this.prefixOf === undefined;
      this.#closeCode = isUnsupported ? closeCodes.unsupportedData : closeCodes.protocolError;
      return violation;
    }
    const short = second & 0x7f;
    const lengthBytes = short === 126 ? 2 : short === 127 ? 8 : 0;
    if (this.#headerBytes < 2 + lengthBytes + maskBytes) return undefined;
    let length = lengthBytes === 0 ? short : 0;
    for (let at = 2; at < 2 + lengthBytes; at += 1) length = length * 256 + (header[at] as number);
    if (!Number.isSafeInteger(length)) {
      this.#closeCode = closeCodes.protocolError;
      return "a WebSocket frame has an impossible length";
    }
    this.#payloadBytes = length;
    if ((first & 0x0f) >= opcodes.close) this.#control = new Uint8Array(length);
    else this.#isInMessage = first < 0x80;
    return undefined;
  }

  #violationOf(first: number, second: number): string | undefined {
    if ((first & 0x70) !== 0) return "a WebSocket frame uses an extension that was not negotiated";
    if (second < 0x80) return "a WebSocket frame is not masked";
    if ((first & 0x0f) === opcodes.text && this.prefixOf === undefined)
      return "the client sent a WebSocket text frame; this protocol needs binary frames";
    switch (first & 0x0f) {
      case opcodes.text:
      case opcodes.binary:
        return this.#isInMessage ? "a WebSocket message starts inside another" : undefined;
      case opcodes.continuation:
        return this.#isInMessage ? undefined : "a WebSocket frame continues no message";
      case opcodes.close:
      case opcodes.ping:
      case opcodes.pong:
        return first < 0x80 || (second & 0x7f) > controlBytesMax
          ? "a WebSocket control frame is fragmented or too long"
          : undefined;
      default:
        return `a WebSocket frame has the unknown opcode ${first & 0x0f}`;
    }
  }

  #unmask(source: Uint8Array, from: number, count: number, target: Uint8Array, to: number): void {
    const header = this.#header;
    const maskAt = this.#headerBytes - maskBytes;
    const phase = this.#payloadAt % maskBytes;
    for (let at = 0; at < count; at += 1)
      target[to + at] = (source[from + at] as number) ^ (header[maskAt + ((phase + at) & 3)] as number);
    this.#payloadAt += count;
  }

  /**
   * Handles the end of a frame.
   * @returns what is wrong with the frame, if anything.
   */
  #endFrame(): string | undefined {
    const opcode = (this.#header[0] as number) & 0x0f;
    const isMalformed = opcode === opcodes.close && !isClosePayload(this.#control as Uint8Array);
    if (isMalformed) this.#closeCode = closeCodes.protocolError;
    if (opcode === opcodes.close) this.#isInputOver = true;
    else if (opcode === opcodes.ping) this.#pong(this.#control);
    this.#headerBytes = 0;
    this.#payloadBytes = undefined;
    this.#payloadAt = 0;
    this.#control = undefined;
    return isMalformed ? "a WebSocket close frame has an invalid status code" : undefined;
  }

  /** Responds to a ping. Only the latest needs a pong, so a client that does not read queues at most one. */
  #pong(payload: Uint8Array | undefined): void {
    this.#nextPong = payload;
    if (payload === undefined || this.#isPongPending) return;
    this.#nextPong = undefined;
    this.#isPongPending = true;
    this.#socket.write([headerOf(opcodes.pong, payload.length), payload], () => {
      this.#isPongPending = false;
      this.#pong(this.#nextPong);
    });
  }
}

/**
 * Whether a close frame's payload is valid: empty, or starting with a status code that may be sent. The reason
 * after it is not used.
 */
function isClosePayload(payload: Uint8Array): boolean {
  if (payload.length < 2) return payload.length === 0;
  const code = 256 * (payload[0] as number) + (payload[1] as number);
  return (code >= 1000 && code <= 1003) || (code >= 1007 && code <= 1014) || (code >= 3000 && code <= 4999);
}

function messageHeaderOf(payload: Uint8Array): Uint8Array {
  return headerOf(isUtf8(payload) ? opcodes.text : opcodes.binary, payload.length);
}

/** Builds the header of a final, unmasked frame. */
function headerOf(opcode: number, length: number): Uint8Array {
  const first = 0x80 | opcode;
  if (length <= controlBytesMax) return Uint8Array.of(first, length);
  if (length < 65_536) return Uint8Array.of(first, 126, length >> 8, length);
  return Uint8Array.of(first, 127, 0, 0, 0, 0, length >>> 24, length >> 16, length >> 8, length);
}
