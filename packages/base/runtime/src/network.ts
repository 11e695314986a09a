// The message network port, modelled on gRPC: bidirectional streams of whole, ordered messages with
// half-close and a final status. A unary call has one message in each direction.

import type { ErrorReason } from "@varve/model";
import type { Allowance } from "./allowance.ts";
import type { OutgoingMessage } from "./outgoing-message.ts";
import type { TcpEvents, TcpSocket } from "./tcp.ts";
import type { ClientTls, ConnectionSecurity, ServerTls } from "./tls.ts";

/** gRPC's status codes, by name. Source: grpc/doc/statuscodes.md. */
export const statusNumbers = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;
export type StatusName = keyof typeof statusNumbers;

/** How a stream ended. */
export interface StreamStatus {
  readonly status: StatusName;
  readonly message: string;
  /** The Varve error name from the `varve-error` trailer, if any. */
  readonly error?: string;
  /** The error's detailed reason, from the `varve-reason` trailer, or from the local end if that failed the stream. */
  readonly reason?: ErrorReason;
  /** An encoded `google.rpc.Status`, for the `grpc-status-details-bin` trailer. Only servers set it. */
  readonly details?: Uint8Array;
  /** One end rejected the other's certificate, or only one end uses TLS. `message` names the cause. */
  readonly isTlsFailure?: true;
}

/** The events of one end of a stream. They never fire from inside a call to the stream. */
export interface StreamEvents {
  /**
   * Lets the transport deliver messages in pooled, reference-counted buffers, which the receiver must retain or
   * copy to use them after `message` has returned. Once true, it must stay true.
   */
  readonly borrowsMessages?: boolean | undefined;
  /** Whether the stream awaits nothing until its next write, so that its connection need not be watched. */
  awaitsNothing?(): boolean;
  /**
   * Called with each received message. The receiver may modify the bytes, and owns them unless it has set
   * `borrowsMessages`.
   */
  message(bytes: Uint8Array): void;
  /** The stream is writable again after `write` returned false, like Node's "drain". */
  room(): void;
  /** The peer half-closed the stream. */
  ended(): void;
  /** Called when the stream has closed. It is always the last event, and fires exactly once. */
  closed(status: StreamStatus): void;
}

export * from "./outgoing-message.ts";

interface StreamEnd {
  /**
   * Queues a message; ignored once closed. Reference-counted parts are retained or copied, so the caller may
   * release them on return. The transport may read any part late, so the bytes must not change: reference-counted
   * ones until their last release, others on a client until the peer responds or the stream closes, and on a
   * server ever.
   * @returns false on backpressure. The message is still queued, but wait for the `room` event to write more.
   */
  write(message: OutgoingMessage): boolean;
  /** Stops `message` events until `resume`. One in-flight message may still arrive. */
  pause(): void;
  resume(): void;
}

/** The client's end of a gRPC stream. */
export interface OutgoingStream extends StreamEnd {
  /** Half-closes the stream. */
  end(): void;
  /** Closes both ends; `closed` fires with CANCELLED. */
  cancel(): void;
}

/** A connection that a listener has accepted. */
export interface IncomingConnection extends ConnectionSecurity {
  /** The client's `host:port`, with an IPv6 host in brackets. */
  readonly address: string;
  /** Ends open streams with UNAVAILABLE and disconnects. Statuses already sent with `finish` go out first. */
  close(): void;
}

/** The state that a listener's owner keeps for a connection. */
export interface ConnectionOwner {
  /**
   * Whether the connection has logged in. It is read when a stream opens, resumes, writes or finishes. The first
   * true lifts `unauthenticatedBytesMax` for good.
   */
  readonly isAuthenticated: boolean;
  /**
   * The connection has cancelled calls faster than `limit` allows. It takes no new streams, and its
   * open ones continue.
   */
  exceededResetLimit?(limit: string): void;
  /**
   * Suspends the connection's login deadline while a request is with `onHttp1`, which has its own login and
   * deadlines.
   * @returns a function to call when that request has ended.
   */
  suspendLoginDeadline?(): () => void;
  /** Called once when the connection has closed, and never from inside a call to it. */
  closed(): void;
}

/** The server's end of a gRPC stream. */
export interface IncomingStream extends StreamEnd {
  /** The gRPC method that is called, as `/package.Service/Method`. */
  readonly method: string;
  /** Identifies the stream's connection, for limits and logs. */
  readonly peer: string;
  /** The stream's connection, which is the same object for all of its streams. */
  readonly connection: IncomingConnection;
  /** The request's `authorization` header. */
  readonly authorization: string | undefined;
  /** The request's `traceparent` header, if it has the length of one. */
  readonly traceparent?: string | undefined;
  /** Whether the large parts of a message written to this stream may be views of a memory-mapped file. */
  readonly acceptsMappings?: boolean;
  /**
   * Sends the status after pending messages. If the client reads nothing for a minute, the stream
   * is reset: `closed` fires here with this status, and the client gets RESOURCE_EXHAUSTED.
   */
  finish(status: StreamStatus): void;
  /** Makes `write` return false from this many unsent bytes. Absent on a network whose buffers are fixed. */
  limitUnsentBytes?(bytesMax: number): void;
}

export interface MessageListener {
  /** The listener's `host:port`, with the port that was actually bound. */
  readonly address: string;
  /** Stops accepting streams and waits for open ones, aborting them after `graceMs`. */
  close(graceMs: number): Promise<void>;
}

export interface ListenOptions {
  /** The `host:port` to listen on; port 0 takes a free one. */
  readonly address: string;
  /** Shares the port with other processes that set this too. */
  readonly reusePort?: boolean;
  /** The largest message that is accepted. A longer one ends its stream with RESOURCE_EXHAUSTED. */
  readonly messageBytesMax: number;
  readonly streamsPerConnectionMax: number;
  /** The methods to serve, as `/package.Service/Method`. Others fail with UNIMPLEMENTED without reaching `accept`. */
  readonly methods: readonly string[];
  /** The methods that receive bulk data. Their connections get a large receive window. */
  readonly bulkMethods: readonly string[];
  readonly tls?: ServerTls | undefined;
  /** The listener serves other nodes, so the limit on clients' sockets does not apply. */
  readonly isForPeers?: boolean;
  /** Replaces the network's own limits on partly received messages, and on the input of paused streams. */
  readonly input?: { readonly partial: Allowance; readonly paused: Allowance } | undefined;
  /** Called once per connection, before its first stream. */
  readonly onConnection?: ((connection: IncomingConnection) => ConnectionOwner) | undefined;
  /**
   * Serves HTTP/1.1 on the gRPC port. It takes over a connection whose first bytes are HTTP/1.1, after the
   * `ConnectionOwner` was told that the connection has closed. It also gets each HTTP/2 request that is not gRPC,
   * as a connection of its own. The simulator ignores it.
   */
  readonly onHttp1?: ((socket: TcpSocket) => TcpEvents) | undefined;
  /**
   * Limits the message bytes held for a connection until its owner reports it authenticated. Headers
   * get half as much again. HTTP/2's initial window makes 64 KiB the only exact value. The simulator ignores it.
   */
  readonly unauthenticatedBytesMax?: number | undefined;
}

export interface ConnectOptions {
  readonly messageBytesMax: number;
  /**
   * The keepalive timeout while streams are open; default 20 s. The peer is pinged after half of it
   * and must send any byte within the other half, so a stall shorter than half is harmless.
   */
  readonly silenceMsMax?: number;
  /**
   * Selects the connection for produce, fetch and replication streams. It costs less per message, and
   * has no reconnect backoff: a stream dials at once if there is no connection.
   */
  readonly isData?: boolean;
  readonly tls?: ClientTls | undefined;
}

/** A connection to one address. It connects on first use and reconnects on demand. */
export interface MessageConnection {
  readonly address: string;
  /** Bytes read on the current connection, including parts of messages. A change shows that the peer is alive. */
  readonly receivedBytes?: number;
  /**
   * Opens a stream. If the peer cannot be reached, the stream closes with UNAVAILABLE.
   * @param method `/package.Service/Method`.
   * @param authorization the request's `authorization` header, in printable ASCII.
   */
  open(method: string, events: StreamEvents, authorization?: string): OutgoingStream;
  /**
   * Makes a live peer send something, which changes `receivedBytes`. It never dials.
   * @returns false if no input is due, because the connection is neither open nor being dialled.
   */
  ping?(): boolean;
  /** Closes the connection, and cancels its streams. */
  close(): Promise<void>;
}

export interface MessageNetwork {
  /**
   * Listens for gRPC streams.
   * @param accept returns each new stream's event handlers, or a status to reject it.
   * @throws if the address is in use.
   */
  listen(
    options: ListenOptions,
    accept: (stream: IncomingStream) => StreamEvents | StreamStatus,
  ): Promise<MessageListener>;
  connect(address: string, options: ConnectOptions): MessageConnection;
}
