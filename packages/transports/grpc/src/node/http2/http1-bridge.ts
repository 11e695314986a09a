// Presents an HTTP/2 request that is not gRPC as an HTTP/1.1 connection with that one request. A REST
// API on a gRPC port then has one server, with the same logins and limits for both versions of HTTP.

import { Buffer } from "node:buffer";
import type { ConnectionSecurity, TcpEvents, TcpSocket } from "@varve/runtime";
import { errorCodes, type Headers, type ServerStream } from "../session.ts";

export interface Http1BridgeOptions extends Pick<TcpSocket, "localAddress" | "remoteAddress" | "security"> {
  /** Called for each part of the request's body. */
  readonly onInput: (bytes: number) => void;
  readonly onClosed: () => void;
}

/**
 * Matches the request headers that are not passed on. The bridge frames the body itself, so no header of the
 * client can make it read as a second request.
 */
const droppedRequestHeaders = /^(?::.*|host|connection|content-length|transfer-encoding|expect)$/;
const droppedResponseHeaders = /^(?:connection|keep-alive)$/;
const headEnd = "\r\n\r\n";

export class Http1Bridge implements TcpSocket {
  readonly localAddress: string;
  readonly remoteAddress: string;
  readonly security: ConnectionSecurity;
  readonly #stream: ServerStream;
  readonly #options: Http1BridgeOptions;
  #events: TcpEvents | undefined;
  /** The parts of the request that the HTTP/1.1 server has yet to get. */
  #input: Uint8Array[] = [];
  /** The response so far, until its head is complete. */
  #head: Buffer | undefined = Buffer.alloc(0);
  /** The callbacks of unsent writes. A reset stream does not call them. */
  readonly #writes = new Set<() => void>();
  /**
   * The bytes of the response's Content-Length that are still to come. The stream ends with them, since after
   * `connection: close` the server would give a slow reader only seconds.
   */
  #bodyBytesLeft = Number.POSITIVE_INFINITY;
  #isHeadRequest = false;
  #isPaused = false;
  #hasInputEnded = false;
  #isEnding = false;

  constructor(stream: ServerStream, options: Http1BridgeOptions) {
    this.localAddress = options.localAddress;
    this.remoteAddress = options.remoteAddress;
    this.security = options.security;
    this.#stream = stream;
    this.#options = options;
  }

  /** Passes the request to the server behind `accept`. Call it in the turn that created the stream. */
  start(headers: Headers, accept: (socket: TcpSocket) => TcpEvents): void {
    this.#stream.start({
      data: (chunk) => {
        this.#options.onInput(chunk.length);
        if (chunk.length > 0) this.#receive(latin1(`${chunk.length.toString(16)}\r\n`), chunk, latin1("\r\n"));
      },
      ended: () => {
        this.#hasInputEnded = true;
        this.#receive(latin1("0\r\n\r\n"));
      },
      closed: () => {
        for (const done of this.#writes) done();
        this.#events?.closed();
        this.#options.onClosed();
      },
    });
    this.#isHeadRequest = headers[":method"] === "HEAD";
    this.#events = accept(this);
    this.#receive(requestHead(headers));
  }

  write(chunks: readonly Uint8Array[], done: () => void): void {
    const body = this.#isOpen ? this.#takeHead(Buffer.concat(chunks)) : undefined;
    if (body === undefined) return process.nextTick(done);
    const sent = (): void => {
      if (this.#writes.delete(sent)) done();
    };
    this.#writes.add(sent);
    if (body.length === 0) process.nextTick(sent);
    else this.#stream.write([body], sent);
    this.#bodyBytesLeft -= body.length;
    if (this.#bodyBytesLeft <= 0) this.end();
  }

  pause(): void {
    this.#isPaused = true;
    this.#stream.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#stream.resume();
    process.nextTick(() => this.#deliver());
  }

  end(): void {
    if (!this.#isOpen) return;
    if (this.#head !== undefined) return this.destroy();
    this.#isEnding = true;
    this.resume();
    this.#stream.finish({}, () => {
      // This tells a client that is still uploading to stop, and to keep the response (RFC 9113, 8.1).
      if (!this.#hasInputEnded) this.#stream.reset(errorCodes.none);
    });
  }

  destroy(): void {
    this.#stream.reset(errorCodes.cancel);
  }

  reset(): void {
    this.destroy();
  }

  get #isOpen(): boolean {
    return !this.#isEnding && !this.#stream.isClosed;
  }

  /** Queues parts of the request for the HTTP/1.1 server. It copies them, since they may be borrowed. */
  #receive(...parts: readonly Uint8Array[]): void {
    if (this.#isOpen) this.#input.push(Buffer.concat(parts));
    this.#deliver();
  }

  #deliver(): void {
    while (this.#isOpen && !this.#isPaused && this.#input.length > 0) this.#events!.data(this.#input.shift()!);
  }

  /** Sends the response's head once it is complete. @returns the bytes that follow it, if any. */
  #takeHead(bytes: Buffer): Buffer | undefined {
    if (this.#head === undefined) return bytes;
    const response = this.#head.length === 0 ? bytes : Buffer.concat([this.#head, bytes]);
    const end = response.indexOf(headEnd);
    this.#head = end < 0 ? response : undefined;
    if (end < 0) return undefined;
    const headers = responseHeaders(response.toString("latin1", 0, end));
    this.#bodyBytesLeft = this.#isHeadRequest ? 0 : Number(headers["content-length"] ?? 0);
    this.#stream.respond(headers);
    return response.subarray(end + headEnd.length);
  }
}

/**
 * Builds an HTTP/1.1 request head from HTTP/2 headers. Names and values with line breaks were rejected earlier, by
 * either framing.
 */
function requestHead(headers: Headers): Uint8Array {
  const lines = [
    `${headers[":method"]} ${headers[":path"]} HTTP/1.1`,
    `host: ${headers[":authority"] ?? headers.host ?? ""}`,
    "transfer-encoding: chunked",
  ];
  for (const name in headers) if (!droppedRequestHeaders.test(name)) lines.push(`${name}: ${headers[name]}`);
  return latin1(lines.join("\r\n") + headEnd);
}

function responseHeaders(head: string): Headers {
  const [statusLine = "", ...fields] = head.split("\r\n");
  const headers: Headers = { ":status": statusLine.split(" ")[1] };
  for (const field of fields) {
    const colon = field.indexOf(":");
    const name = field.slice(0, colon).toLowerCase();
    if (!droppedResponseHeaders.test(name)) headers[name] = field.slice(colon + 1).trim();
  }
  return headers;
}

function latin1(text: string): Uint8Array {
  return Buffer.from(text, "latin1");
}
