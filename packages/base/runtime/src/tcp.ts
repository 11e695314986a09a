// The TCP port: ordered byte streams, for protocols that do their own framing.

import type { ClientTls, ConnectionSecurity, ServerTls } from "./tls.ts";

export interface TcpEvents {
  /**
   * Called with each chunk of input. It belongs to the receiver, unless it lies in a reference-counted buffer from
   * `nextBuffer`: then it is borrowed. Chunk boundaries are unrelated to those of the writes.
   */
  data(chunk: Uint8Array): void;
  /**
   * Offers the socket a non-empty buffer for its next read, which saves a copy. A socket may ask after each `data`
   * event. If it does, the next chunk is the start of this buffer or a chunk of its own.
   */
  nextBuffer?(): Uint8Array | undefined;
  /**
   * Called at the peer's FIN, after its data. A socket that calls this stays open for writing; any other just
   * closes.
   */
  ended?(): void;
  /** `startTls` has finished, and `security` is final. */
  secured?(): void;
  /**
   * Called once when the socket has closed, for any cause. Without `ended`, a peer's FIN closes the socket after
   * its data has been delivered.
   */
  closed(): void;
}

export interface TcpSocket {
  /** This end's `host:port`, with an IPv6 host in brackets. `remoteAddress` has the same form. */
  readonly localAddress: string;
  readonly remoteAddress: string;
  readonly security: ConnectionSecurity;
  /**
   * Sends the chunks with one vectored write, without copying them. It retains reference-counted ones, which may
   * map a file.
   * @param done called once, asynchronously, when the kernel has taken them or the socket has closed.
   */
  write(chunks: readonly Uint8Array[], done: () => void): void;
  /**
   * Sends a few small chunks at once if that needs no waiting, which costs less than `write`.
   * @returns how many bytes the kernel has taken, perhaps none. Pass the rest to `write`.
   */
  tryWrite?(chunks: readonly Uint8Array[]): number;
  /** Stops `data` events, so that TCP flow control slows the peer down. */
  pause(): void;
  resume(): void;
  /**
   * Starts the TLS handshake on a plaintext connection. It exists only on a listener with `ServerTls.isUpgrade`,
   * where no input arrives before it. Pending writes leave in plaintext; write no more until `secured`. A failed
   * handshake closes the socket.
   */
  startTls?(): void;
  /**
   * Closes after pending writes. No further `data` is delivered.
   * @param options `waitsForPeer` discards input until the peer closes too, so that no reset overtakes the
   * last writes. The caller must bound that wait with `destroy`.
   */
  end(options?: { readonly waitsForPeer: boolean }): void;
  /** Closes now and drops pending writes. */
  destroy(): void;
  /** Closes now with a TCP reset, so that the peer sees a connection error and not a normal close. */
  reset(): void;
}

export interface TcpListener {
  /** The listener's `host:port`, with the port that was actually bound. */
  readonly address: string;
  /** Stops accepting. Open sockets stay open. */
  close(): void;
}

/** Opens TCP listeners and connections. A socket's events are never delivered from inside a call to it. */
export interface TcpNetwork {
  /**
   * Listens for TCP connections.
   * @param address `host:port`; port 0 picks a free one.
   * @param accept with `tls`, called after the handshake.
   * @param rejectPlaintext gets a connection that lacks required TLS, until the handshake deadline, to tell the
   * client why.
   * @param options `reusePort` shares the port with other processes that set it too.
   * @throws if the address cannot be bound.
   */
  listen(
    address: string,
    accept: (socket: TcpSocket) => TcpEvents,
    tls?: ServerTls,
    rejectPlaintext?: (socket: TcpSocket) => TcpEvents,
    options?: { readonly reusePort: boolean },
  ): Promise<TcpListener>;
  /**
   * Opens a TCP connection. No event precedes the result, and the signal cancels only the attempt.
   * @param tls if given, the call resolves after the handshake, once the server's certificate has been verified.
   */
  connect(
    address: string,
    events: TcpEvents,
    signal: AbortSignal,
    tls?: Omit<ClientTls, "allowPlaintext">,
  ): Promise<TcpSocket>;
}
