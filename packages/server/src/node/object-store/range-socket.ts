// One HTTP/1.1 connection that downloads ranges straight into slabs. node:http would allocate a buffer
// for every 64 KiB, and copy each byte twice. This reads only responses with a Content-Length.
// Source: RFC 9112.

import { connect, isIP, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { slabs } from "@varve/runtime";
import { SocketReader } from "@varve/runtime/node";

export interface ResponseHead {
  readonly statusCode: number;
  /** The response's headers by lower-case name. Repeated ones are joined with commas. */
  readonly headers: Readonly<Record<string, string>>;
}

/** Decides whether to read a body of `length` bytes, for which memory is then allocated. */
export type AcceptsResponse = (head: ResponseHead, length: number) => boolean;

interface Download extends PromiseWithResolvers<Uint8Array | undefined> {
  readonly accepts: AcceptsResponse;
  /** The input so far, while the response's head is incomplete. */
  head: string;
  body: Uint8Array | undefined;
  filled: number;
  keepsAlive: boolean;
}

/** The largest HTTP response head that is accepted. node:http has the same limit. */
const headBytesMax = 16_384;
const headEnd = "\r\n\r\n";
/**
 * How long an idle connection is kept. It is below the 5 s after which many servers close one, so that requests
 * rarely race with that.
 */
export const keepAliveMs = 4_000;

export class RangeSocket {
  readonly #socket: Socket;
  readonly #stallMsMax: number;
  #download: Download | undefined;

  /**
   * Opens an HTTP or HTTPS connection for downloads.
   * @param stallMsMax how long a download may receive nothing before it fails.
   */
  constructor({ protocol, hostname, port }: URL, stallMsMax: number) {
    const host = hostname.replace(/^\[|\]$/g, "");
    const isSecure = protocol === "https:";
    const socket = isSecure
      ? connectTls({ host, port: Number(port || 443), servername: isIP(host) ? "" : host })
      : connect({ host, port: Number(port || 80) });
    this.#socket = socket.setNoDelay();
    this.#stallMsMax = stallMsMax;
    const closed = () => this.#fail(new Error("the connection was closed"));
    socket.on("error", (error) => this.#fail(error));
    socket.on("timeout", () => this.#fail(new Error(`no progress for ${stallMsMax} ms`)));
    socket.on("close", closed);
    socket.once(isSecure ? "secureConnect" : "connect", () =>
      new SocketReader(socket).start({
        borrowsChunks: true,
        data: (chunk) => this.#receive(chunk),
        nextBuffer: () => this.#download?.body?.subarray(this.#download.filled),
        ended: closed,
      }),
    );
  }

  get isClosed(): boolean {
    return this.#socket.destroyed;
  }

  /**
   * Sends a request without a body. The previous call must have settled.
   * @returns the response's body, which may be on loan from the buffer pool `slabs`. Undefined if `accepts`
   * declines the response, or if it needs a full HTTP client; the connection is then closed.
   * @throws the connection's error, or the signal's reason.
   */
  async get(request: string, accepts: AcceptsResponse, signal?: AbortSignal): Promise<Uint8Array | undefined> {
    const outcome = Promise.withResolvers<Uint8Array | undefined>();
    this.#download = { ...outcome, accepts, head: "", body: undefined, filled: 0, keepsAlive: false };
    const abort = () => this.#fail(signal?.reason);
    signal?.addEventListener("abort", abort, { once: true });
    if (signal?.aborted) abort();
    else this.#socket.ref().setTimeout(this.#stallMsMax).write(request, "latin1");
    try {
      return await outcome.promise;
    } finally {
      signal?.removeEventListener("abort", abort);
    }
  }

  #receive(chunk: Uint8Array): void {
    const download = this.#download;
    if (download === undefined) return void this.#socket.destroy();
    const bytes = download.body === undefined ? this.#readHead(download, chunk) : chunk;
    const { body } = download;
    if (bytes === undefined || body === undefined) return;
    if (download.filled + bytes.length > body.length) return this.#decline();
    // A chunk in the body's own memory was read into `nextBuffer`.
    if (bytes.buffer !== body.buffer) body.set(bytes, download.filled);
    download.filled += bytes.length;
    if (download.filled < body.length) return;
    this.#download = undefined;
    if (download.keepsAlive) this.#socket.unref().setTimeout(keepAliveMs);
    else this.#socket.destroy();
    download.resolve(body);
  }

  /** Collects the response's head. @returns the rest of the chunk, once the head is complete and accepted. */
  #readHead(download: Download, chunk: Uint8Array): Uint8Array | undefined {
    const before = download.head.length;
    const count = Math.min(chunk.length, headBytesMax - before);
    download.head += Buffer.from(chunk.buffer, chunk.byteOffset, count).toString("latin1");
    const end = download.head.indexOf(headEnd);
    if (end < 0 && download.head.length < headBytesMax) return undefined;
    const head = end < 0 ? undefined : parseHead(download.head.slice(0, end));
    const length = head && bodyLengthOf(head);
    if (head === undefined || length === undefined || !download.accepts(head, length)) return void this.#decline();
    download.body = slabs.take(length);
    download.keepsAlive = !/close/i.test(head.headers.connection ?? "");
    return chunk.subarray(end + headEnd.length - before);
  }

  #decline(): void {
    this.#close()?.resolve(undefined);
  }

  #fail(error: unknown): void {
    this.#close()?.reject(error);
  }

  /**
   * Closes the connection.
   * @returns the unfinished download, whose pooled buffer is left to the garbage collector.
   */
  #close(): Download | undefined {
    const download = this.#download;
    this.#download = undefined;
    this.#socket.destroy();
    return download;
  }
}

function parseHead(text: string): ResponseHead | undefined {
  const [statusLine, ...lines] = text.split("\r\n");
  const status = /^HTTP\/1\.1 (\d{3})( |$)/.exec(statusLine!);
  const headers: Record<string, string> = Object.create(null);
  for (const line of lines) {
    const field = /^([\w.-]+):(.*)$/.exec(line);
    if (field === null) return undefined;
    const [name, value] = [field[1]!.toLowerCase(), field[2]!.trim()];
    headers[name] = name in headers ? `${headers[name]}, ${value}` : value;
  }
  return status === null ? undefined : { statusCode: Number(status[1]), headers };
}

function bodyLengthOf({ headers }: ResponseHead): number | undefined {
  const length = headers["content-length"] ?? "";
  return /^\d{1,15}$/.test(length) && headers["transfer-encoding"] === undefined ? Number(length) : undefined;
}
