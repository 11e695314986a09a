// One HTTP/1.1 connection: reads a request, passes it to the service, and sends the response before
// it reads the next. Pipelined requests therefore take effect in order.

import type { CloseReason, Connection, ConnectionHandler } from "../contract.ts";
import { transferBytesPerMsMin } from "../limits.ts";
import type { BodyMemory, BodyOwner } from "./body-memory.ts";
import type { HttpResponse, HttpService } from "./contract.ts";
import { httpHeadMsMax, httpIdleMsMax } from "./limits.ts";
import { RequestBody } from "./request-body.ts";
import { cr, findHeadEnd, lf, parseHead, RequestError, type RequestHead } from "./request-head.ts";
import { continueResponse, encodeResponse } from "./response.ts";
import { siteProblem } from "./site-check.ts";

/** What the connections of one listener share. */
export interface HttpListener {
  readonly service: HttpService;
  readonly allowedHosts: ReadonlySet<string>;
  readonly bodies: BodyMemory;
  readonly anonymousBodies: BodyMemory;
}

type State =
  | { readonly kind: "idle" }
  | { readonly kind: "head"; searchedBytes: number }
  | { readonly kind: "body"; readonly head: RequestHead; readonly body: RequestBody; readonly memory: BodyMemory }
  | { readonly kind: "handling"; readonly head: RequestHead }
  | { readonly kind: "closed" };

const statuses: Readonly<Record<CloseReason["kind"], number>> = {
  malformed: 400,
  "too-large": 413,
  "login-timeout": 408,
  "login-ended": 401,
  idle: 408,
  "slow-reader": 503,
  overloaded: 503,
  shutdown: 503,
  internal: 500,
};

const clientLeft = new Error("the client has closed the connection");

export class HttpConnection implements ConnectionHandler, BodyOwner {
  readonly #listener: HttpListener;
  readonly #connection: Connection;
  readonly #left = new AbortController();
  readonly #draining = new AbortController();
  #state: State = { kind: "idle" };
  /** Whether the client has yet to read earlier responses. */
  #isBehind = false;
  #release: (() => void) | undefined;

  constructor(listener: HttpListener, connection: Connection) {
    this.#listener = listener;
    this.#connection = connection;
    this.#setDeadline(httpIdleMsMax);
  }

  receive(bytes: Uint8Array): number {
    let at = 0;
    try {
      while (at < bytes.length && !this.#connection.isClosed) {
        const taken = this.#read(bytes.subarray(at));
        if (taken === 0) break;
        at += taken;
      }
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      this.#reject(error.status, error.message);
      this.#connection.close(error.message, error.status === 413 || error.status === 431 ? "too-large" : "malformed");
    }
    return at;
  }

  writable(): void {
    this.#isBehind = false;
    this.#resume();
  }

  /**
   * Handles the client's half-close. TCP does not tell a client that left from one that still reads, so it gets
   * the response anyway.
   */
  inputEnded(): void {
    this.#leave();
    if (this.#state.kind !== "handling") this.#connection.close();
  }

  drain(): void {
    this.#draining.abort(new Error("the node is shutting down"));
    if (this.#state.kind === "idle") this.#connection.close();
  }

  closing({ kind, message }: CloseReason): void {
    // A pool would take a response on an idle connection for that of its next request.
    if (this.#state.kind !== "idle" || kind === "overloaded") this.#reject(statuses[kind], message);
  }

  closed(): void {
    this.#stop();
    this.#leave();
  }

  evict(): void {
    const message = "the node has no memory for this request; try again";
    this.#reject(503, message);
    this.#connection.close(message, "overloaded");
  }

  /**
   * Parses the next part of a request.
   * @returns how many bytes it took.
   */
  #read(bytes: Uint8Array): number {
    const state = this.#state;
    if (state.kind === "body") return this.#readBody(state, bytes);
    if (state.kind === "head") return this.#readHead(state, bytes);
    if (state.kind !== "idle" || this.#isBehind) {
      // Only for pipelined input: during a hold the host does not report that the client has left.
      this.#release ??= this.#connection.hold();
      return 0;
    }
    // Some clients end a body with a line break that its length does not count.
    if (bytes[0] === cr && (bytes.length === 1 || bytes[1] === lf)) return bytes.length === 1 ? 0 : 2;
    this.#state = { kind: "head", searchedBytes: 0 };
    const taken = this.#readHead(this.#state, bytes);
    if (taken === 0) this.#setDeadline(httpHeadMsMax);
    return taken;
  }

  #readHead(state: State & { kind: "head" }, bytes: Uint8Array): number {
    const end = findHeadEnd(bytes, state.searchedBytes);
    state.searchedBytes = bytes.length;
    if (end < 0) return 0;
    const connection = this.#connection;
    const { service, allowedHosts, bodies, anonymousBodies } = this.#listener;
    const head = parseHead(bytes.subarray(0, end));
    // So that an error takes the form that the request asks for.
    this.#state = { kind: "handling", head };
    const problem = siteProblem(head, connection.needsCredentials ? undefined : allowedHosts);
    if (problem !== undefined) {
      this.#reject(403, problem);
      connection.close(problem, "denied");
      return end;
    }
    const body = new RequestBody(head.bodyBytes, service.bodyBytesMax);
    const memory = connection.hasAuthenticated ? bodies : anonymousBodies;
    this.#state = { kind: "body", head, body, memory };
    if (head.expectsContinue && !body.isComplete) connection.send(continueResponse);
    const bodyBytes = head.bodyBytes === "chunked" ? service.bodyBytesMax : head.bodyBytes;
    this.#setDeadline(httpHeadMsMax + Math.ceil(bodyBytes / transferBytesPerMsMin));
    return end + this.#readBody(this.#state, bytes.subarray(end));
  }

  #readBody({ head, body, memory }: State & { kind: "body" }, bytes: Uint8Array): number {
    const taken = body.read(bytes);
    if (body.heldBytes > 0) memory.keep(this, body.heldBytes);
    if (body.isComplete && !this.#connection.isClosed) void this.#handle(head, body.bytes, memory);
    return taken;
  }

  async #handle(head: RequestHead, body: Uint8Array, memory: BodyMemory): Promise<void> {
    const connection = this.#connection;
    const { method, target, headers } = head;
    const { signal } = this.#left;
    this.#state = { kind: "handling", head };
    memory.pin(this);
    connection.setIdleTimeout(0);
    try {
      const request = { method, target, headers, body, connection, signal, draining: this.#draining.signal };
      this.#respond(head, await this.#listener.service.handle(request));
    } catch (error) {
      if (signal.aborted && error === signal.reason) connection.close();
      else connection.crash(error);
    } finally {
      memory.release(this);
    }
  }

  #respond(head: RequestHead, response: HttpResponse): void {
    const connection = this.#connection;
    if (connection.isClosed) return;
    const keepsAlive = head.keepsAlive && !this.#draining.signal.aborted;
    for (const part of encodeResponse(response, { isHead: head.method === "HEAD", keepsAlive }))
      this.#isBehind = !connection.send(part);
    this.#state = { kind: "idle" };
    if (!keepsAlive) return connection.close();
    this.#setDeadline(httpIdleMsMax);
    this.#resume();
  }

  #reject(status: number, message: string): void {
    const head = "head" in this.#state ? this.#state.head : undefined;
    this.#stop();
    const response = this.#listener.service.reject(status, message, head?.headers);
    for (const part of encodeResponse(response, { isHead: head?.method === "HEAD", keepsAlive: false }))
      this.#connection.send(part);
  }

  #leave(): void {
    this.#left.abort(clientLeft);
    this.#draining.abort(clientLeft);
  }

  #stop(): void {
    if (this.#state.kind === "body") this.#state.memory.release(this);
    this.#state = { kind: "closed" };
  }

  #resume(): void {
    this.#release?.();
    this.#release = undefined;
  }

  /** Sets the connection's deadline. Input does not restart it, so a byte now and then keeps nothing open. */
  #setDeadline(timeoutMs: number): void {
    this.#connection.setIdleTimeout(0, { isHandshake: true });
    this.#connection.setIdleTimeout(timeoutMs, { isHandshake: true });
  }
}
