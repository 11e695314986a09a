// Client connection for control calls: one grpc-js channel, with at most one TCP connection.

import { isIP, type Socket } from "node:net";
import {
  type ChannelCredentials,
  Client,
  credentials as channelCredentials,
  connectivityState,
  Metadata,
} from "@grpc/grpc-js";
import { plainView } from "@varve/model";
import type { ClientTls, ConnectOptions, MessageConnection, OutgoingStream, StreamEvents } from "@varve/runtime";
import { TlsHandshakeError, tcpSocketOf } from "@varve/runtime/node";
import { failedStream } from "../failed-stream.ts";
import { watchLiveness } from "../liveness.ts";
import { lingerMsMax, silenceMsMaxDefault } from "../settings.ts";
import { secureSocket } from "../tls-dial.ts";
import { channelOptions } from "./channel-options.ts";
import { sessionOf } from "./channel-session.ts";
import { toBuffer } from "./codec.ts";
import { GrpcOutgoingStream } from "./outgoing-stream.ts";
import { namedTarget } from "./resolver.ts";
import { StreamSlots } from "./stream-slots.ts";

/**
 * Builds a grpc-js target that skips DNS for IP addresses.
 * @param address `host:port`, with an IPv6 host in brackets.
 */
function target(address: string): string {
  const host = address.slice(0, address.lastIndexOf(":"));
  if (isIP(host) === 4) return `ipv4:${address}`;
  return host.startsWith("[") ? `ipv6:${address}` : namedTarget(address);
}

/**
 * Credentials that pass each new TCP socket through `prepare`. grpc-js shows a channel's sockets
 * nowhere else, and its own TLS can neither name a failure nor fall back to plaintext.
 */
function customCredentials(prepare: (raw: Socket) => Promise<Socket>): ChannelCredentials {
  const credentials = channelCredentials.createInsecure();
  const createConnector = credentials._createSecureConnector.bind(credentials);
  credentials._createSecureConnector = (...args) => {
    const connector = createConnector(...args);
    connector.connect = async (raw) => {
      const socket = await prepare(raw);
      return { socket, secure: "encrypted" in socket };
    };
    return connector;
  };
  return credentials;
}

export class GrpcConnection implements MessageConnection {
  readonly address: string;
  readonly #connectMsMax: number;
  readonly #newClient: () => Client;
  #client: Client;
  #socket: Socket | undefined;
  #isConnecting = false;
  /** The sessions with a pending ping. */
  readonly #pinged = new WeakSet<object>();
  readonly #open = new Set<GrpcOutgoingStream>();
  readonly #slots = new StreamSlots(() => sessionOf(this.#client.getChannel()));
  readonly #closing = new AbortController();
  #lastTlsFailure: TlsHandshakeError | undefined;
  #whenEmpty: (() => void) | undefined;

  constructor(address: string, options: ConnectOptions, receiveWindowBytes: number, connectMsMax: number) {
    this.address = address;
    this.#connectMsMax = connectMsMax;
    const { tls } = options;
    const credentials = customCredentials(async (raw) => {
      const socket = tls === undefined ? raw : await this.#secure(raw, tls);
      this.#socket = socket;
      const watched = {
        socket: () => (socket.destroyed ? undefined : socket),
        isPinged: () => this.#open.size > 0 || this.#slots.hasWaiting,
        drop: () => socket.destroy(),
      };
      watchLiveness(watched, options.silenceMsMax ?? silenceMsMaxDefault);
      return socket;
    });
    this.#newClient = () => new Client(target(address), credentials, channelOptions(options, receiveWindowBytes));
    this.#client = this.#newClient();
  }

  get receivedBytes(): number {
    return this.#socket === undefined ? 0 : tcpSocketOf(this.#socket).bytesRead;
  }

  ping(): boolean {
    const session = sessionOf(this.#client.getChannel());
    if (session === undefined) return this.#isConnecting;
    // node:http2 allows ten pending pings, and grpc-js disconnects if its own is rejected.
    if (this.#pinged.has(session)) return true;
    this.#pinged.add(session);
    session.ping(() => this.#pinged.delete(session));
    return true;
  }

  open(method: string, events: StreamEvents, authorization?: string): OutgoingStream {
    if (this.#closing.signal.aborted) return failedStream(`the connection to ${this.address} is closed`, events);
    return this.#slots.open(events, () => this.#start(method, events, authorization));
  }

  #start(method: string, events: StreamEvents, authorization: string | undefined): OutgoingStream {
    const metadata = new Metadata();
    if (authorization !== undefined) metadata.set("authorization", authorization);
    const call = this.#client.makeBidiStreamRequest(method, toBuffer, plainView, metadata);
    const stream = new GrpcOutgoingStream(call, events, {
      lastTlsFailure: () => this.#lastTlsFailure,
      onClosed: (closed, isClosedByClient) => {
        this.#open.delete(closed);
        this.#slots.release(isClosedByClient);
        if (this.#open.size === 0) this.#whenEmpty?.();
      },
    });
    this.#open.add(stream);
    this.#watchConnecting();
    return stream;
  }

  async close(): Promise<void> {
    this.#slots.cancelWaiting();
    const empty = this.#open.size === 0 ? undefined : new Promise<void>((resolve) => (this.#whenEmpty = resolve));
    for (const stream of this.#open) stream.cancel();
    this.#closing.abort();
    await empty;
    this.#client.close();
    // grpc-js waits for the server to close its end, which a dead connection never does.
    setTimeout(() => this.#socket?.destroy(), lingerMsMax).unref();
  }

  async #secure(raw: Socket, tls: ClientTls): Promise<Socket> {
    try {
      return await secureSocket(raw, {
        address: this.address,
        tls,
        connectMsMax: this.#connectMsMax,
        closing: this.#closing.signal,
      });
    } catch (error) {
      if (error instanceof TlsHandshakeError) this.#lastTlsFailure = error;
      throw error;
    }
  }

  /**
   * Enforces the connect timeout. On expiry, waiting streams fail with UNAVAILABLE and the next
   * stream reconnects.
   */
  #watchConnecting(): void {
    const client = this.#client;
    const channel = client.getChannel();
    if (this.#isConnecting || channel.getConnectivityState(false) === connectivityState.READY) return;
    this.#isConnecting = true;
    const untilMs = Date.now() + this.#connectMsMax;
    const checkState = (timeout?: Error): void => {
      const state = channel.getConnectivityState(false);
      const isSettled = state === connectivityState.READY || state === connectivityState.SHUTDOWN;
      if (!isSettled && timeout === undefined) {
        channel.watchConnectivityState(state, untilMs, checkState);
        return;
      }
      this.#isConnecting = false;
      if (isSettled) this.#slots.startWaiting();
      if (isSettled || this.#closing.signal.aborted) return;
      this.#client = this.#newClient();
      client.close();
    };
    checkState();
  }
}
