// Client connection for control calls: one grpc-js channel, with at most one TCP connection.

import { isIP, type Socket } from "node:net";
import { type ChannelCredentials, Client, credentials as channelCredentials, connectivityState, Metadata } from "@grpc/grpc-js";
import type { ConnectOptions, MessageConnection, OutgoingStream, StreamEvents } from "@varve/runtime";
import { failedStream } from "../failed-stream.ts";
import { watchLiveness } from "../liveness.ts";
import { silenceMsMaxDefault } from "../settings.ts";
import { channelOptions } from "./channel-options.ts";
import { toBuffer, toBytes } from "./codec.ts";
import { GrpcOutgoingStream } from "./outgoing-stream.ts";

/**
 * Builds a grpc-js target that skips DNS for IP addresses.
 * @param address `host:port`, with an IPv6 host in brackets.
 */
function target(address: string): string {
  const host = address.slice(0, address.lastIndexOf(":"));
  if (isIP(host) === 4) return `ipv4:${address}`;
  return host.startsWith("[") ? `ipv6:${address}` : `dns:${address}`;
}

/** Plaintext credentials that report each new socket: grpc-js shows a channel's sockets nowhere else. */
function observingCredentials(onSocket: (socket: Socket) => void): ChannelCredentials {
  const plain = channelCredentials.createInsecure();
  const createConnector = plain._createSecureConnector.bind(plain);
  plain._createSecureConnector = (...args) => {
    const connector = createConnector(...args);
    const connect = connector.connect.bind(connector);
    connector.connect = (socket) => {
      onSocket(socket);
      return connect(socket);
    };
    return connector;
  };
  return plain;
}

export class GrpcConnection implements MessageConnection {
  readonly address: string;
  readonly #connectMsMax: number;
  readonly #newClient: () => Client;
  #client: Client;
  #socket: Socket | undefined;
  #isConnecting = false;
  readonly #open = new Set<GrpcOutgoingStream>();
  #isClosed = false;
  #whenEmpty: (() => void) | undefined;

  constructor(address: string, options: ConnectOptions, receiveWindowBytes: number, connectMsMax: number) {
    this.address = address;
    this.#connectMsMax = connectMsMax;
    const credentials = observingCredentials((socket) => {
      this.#socket = socket;
      const watched = {
        socket: () => (socket.destroyed ? undefined : socket),
        isPinged: () => this.#open.size > 0,
        drop: () => socket.destroy(),
      };
      watchLiveness(watched, options.silenceMsMax ?? silenceMsMaxDefault);
    });
    this.#newClient = () => new Client(target(address), credentials, channelOptions(options, receiveWindowBytes));
    this.#client = this.#newClient();
  }

  get receivedBytes(): number {
    return this.#socket?.bytesRead ?? 0;
  }

  open(method: string, events: StreamEvents, authorization?: string): OutgoingStream {
    if (this.#isClosed) return failedStream(`the connection to ${this.address} is closed`, events);
    const metadata = new Metadata();
    if (authorization !== undefined) metadata.set("authorization", authorization);
    const call = this.#client.makeBidiStreamRequest(method, toBuffer, toBytes, metadata);
    const stream = new GrpcOutgoingStream(call, events, (closed) => {
      this.#open.delete(closed);
      if (this.#open.size === 0) this.#whenEmpty?.();
    });
    this.#open.add(stream);
    this.#watchConnecting();
    return stream;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const empty = this.#open.size === 0 ? undefined : new Promise<void>((resolve) => (this.#whenEmpty = resolve));
    for (const stream of this.#open) stream.cancel();
    await empty;
    this.#client.close();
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
      if (isSettled || this.#isClosed) return;
      this.#client = this.#newClient();
      client.close();
    };
    checkState();
  }
}
