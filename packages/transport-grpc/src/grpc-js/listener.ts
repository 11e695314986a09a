// Adapts a grpc-js server to `MessageListener`. Unary methods are registered as bidirectional
// streams too, since the wire format is the same.

import type { Http2Session } from "node:http2";
import { Server, ServerCredentials, type ServerDuplexStream } from "@grpc/grpc-js";
import type { IncomingStream, ListenOptions, MessageListener, OutgoingMessage, StreamEvents, StreamStatus } from "@varve/runtime";
import { toBuffer, toBytes } from "./codec.ts";
import { GrpcIncomingStream } from "./incoming-stream.ts";
import { watchLiveness } from "./liveness.ts";
import { ReceiveWindow } from "./receive-window.ts";
import { serverOptions, silenceMsMaxDefault } from "./settings.ts";

type Accept = (stream: IncomingStream) => StreamEvents | StreamStatus;

const closing: StreamStatus = { status: "UNAVAILABLE", message: "the listener is closing" };

/** Both types have a `message`, but only a status has a string there. */
function isStatus(result: StreamEvents | StreamStatus): result is StreamStatus {
  return typeof result.message === "string";
}

/** Settings specific to the grpc-js adapter. */
export interface ListenerSettings {
  readonly receiveWindowBytes: number;
  /** Called when a connection's receive window has been enlarged. */
  readonly onWidened: () => void;
  readonly flushStallMsMax: number;
}

export class GrpcListener implements MessageListener {
  readonly address: string;
  readonly #server: Server;
  readonly #receiveWindow: ReceiveWindow;
  readonly #accept: Accept;
  readonly #flushStallMsMax: number;
  readonly #watched = new WeakSet<Http2Session>();
  #closed: Promise<void> | undefined;

  private constructor(server: Server, address: string, receiveWindow: ReceiveWindow, accept: Accept, flushStallMsMax: number) {
    this.#server = server;
    this.address = address;
    this.#receiveWindow = receiveWindow;
    this.#accept = accept;
    this.#flushStallMsMax = flushStallMsMax;
  }

  /** @throws if the address is in use. */
  static async bind(
    options: ListenOptions,
    accept: Accept,
    { receiveWindowBytes, onWidened, flushStallMsMax }: ListenerSettings,
  ): Promise<GrpcListener> {
    const server = new Server(serverOptions(options));
    const port = await new Promise<number>((resolve, reject) =>
      server.bindAsync(options.address, ServerCredentials.createInsecure(), (error, bound) =>
        error ? reject(new Error(`cannot listen on ${options.address}: ${error.message}`, { cause: error })) : resolve(bound),
      ),
    );
    const address = `${options.address.slice(0, options.address.lastIndexOf(":"))}:${port}`;
    const receiveWindow = new ReceiveWindow(port, options.bulkMethods, receiveWindowBytes, onWidened);
    const listener = new GrpcListener(server, address, receiveWindow, accept, flushStallMsMax);
    receiveWindow.open();
    const handle = (call: ServerDuplexStream<Uint8Array, OutgoingMessage>) => listener.#handleCall(call);
    for (const method of options.methods) server.register(method, handle, toBuffer, toBytes, "bidi");
    return listener;
  }

  close(graceMs: number): Promise<void> {
    this.#closed ??= new Promise<void>((resolve) => {
      // Sends GOAWAY and destroys connections still open after `graceMs`. It must precede
      // `tryShutdown`, because it ignores connections that are already closing.
      this.#server.drain(this.address, graceMs);
      this.#server.tryShutdown(() => {
        this.#receiveWindow.close();
        resolve();
      });
    });
    return this.#closed;
  }

  #watch(session: Http2Session | undefined): void {
    if (session === undefined || session.destroyed || this.#watched.has(session)) return;
    this.#watched.add(session);
    const watched = { socket: () => (session.destroyed ? undefined : session.socket), isPinged: () => true, drop: () => session.destroy() };
    watchLiveness(watched, silenceMsMaxDefault);
  }

  #handleCall(call: ServerDuplexStream<Uint8Array, OutgoingMessage>): void {
    const stream = new GrpcIncomingStream(call, this.#flushStallMsMax);
    this.#watch(stream.session);
    let result: StreamEvents | StreamStatus;
    try {
      result = this.#closed === undefined ? this.#accept(stream) : closing;
    } catch (error) {
      // `accept` rejects by returning a status, so a throw is a bug and must end the process.
      // Rethrow outside grpc-js, which would turn it into a status.
      process.nextTick(() => {
        throw error;
      });
      return;
    }
    if (isStatus(result)) stream.finish(result);
    else stream.start(result);
  }
}
