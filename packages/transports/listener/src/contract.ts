// What the connection host offers to a protocol, and what it asks of it.

import type { RequestSignature, Session } from "@varve/security";

/** The server of one protocol on one node, which handles the connections that the listener accepts. */
export interface ProtocolServer {
  /**
   * When TLS starts. "first" shakes hands before any byte of the protocol. "upgrade" starts in plaintext, and the
   * handler calls `startTls`. "none" is for a protocol without TLS.
   */
  readonly tls: "first" | "upgrade" | "none";
  /**
   * Whether each `send` over WebSocket is one message, which is text if it is valid UTF-8, and clients may send
   * text. If not, all messages are binary, and end anywhere.
   */
  readonly hasTextFrames?: boolean;
  /** Called once for each listener, with the address that it has bound. */
  listening?(address: string, listenerName: string): void;
  accept(connection: Connection): ConnectionHandler;
  /** Called once all connections have closed. Finishes storing their state, until `signal` aborts. */
  close(signal: AbortSignal): Promise<void>;
}

export type Credentials =
  | { readonly kind: "password"; readonly user: string; readonly password: string }
  /** A login with a JWT. */
  | { readonly kind: "token"; readonly token: string }
  /** One request's SigV4 signature. Log in for each request; see `Gate.signatureSession`. */
  | ({ readonly kind: "signature" } & RequestSignature)
  /** The client certificate's user, or the anonymous one where that is allowed. */
  | { readonly kind: "none" };

export interface CloseReason {
  readonly kind:
    | "malformed" // `receive` threw a `FrameError`
    | "too-large"
    | "login-timeout"
    | "login-ended" // the user was removed, or its password or token is no longer valid
    | "idle"
    | "slow-reader"
    | "overloaded" // too many connections, or no memory
    | "shutdown"
    | "internal"; // the handler threw another error
  /** A description of the reason, which may be sent to the client. */
  readonly message: string;
  /** Set with the kind "shutdown" if the node keeps running, but has lost touch with its cluster. */
  readonly isUnavailable?: true;
}

/** Why a handler closes its connection, in logs and metrics. */
export type CloseLabel =
  | CloseReason["kind"]
  | "protocol" // the client broke a rule
  | "denied" // a login or an ACL
  | "quota"
  | "takeover"
  | "unavailable"; // the node is fenced, or the cluster does not respond

/** A protocol's state for one connection. No method is called from inside a call to the `Connection`. */
export interface ConnectionHandler {
  /**
   * Whether the client's frames are so large that `receive` can handle several times the usual bytes in one call.
   * The listener checks this after each read of a client that has logged in.
   */
  readonly prefersLargeReads?: boolean;
  /**
   * Handles the whole frames at the start of `bytes`, and stops early once the handler has paused input with
   * `Connection.hold`. The listener passes the rest again, with any later bytes. Bytes that arrived before the
   * peer closed are still passed. They never change, but a view keeps the whole read in memory.
   * @returns how many bytes were handled.
   * @throws {FrameError} to close the connection.
   */
  receive(bytes: Uint8Array): number;
  /** Called when the socket has read `chunk`, even while `receive` is paused. `waitingBytes` is all unhandled input. */
  arrived?(chunk: Uint8Array, waitingBytes: number): void;
  /** Called when the client has caught up, after `send` returned false. */
  writable?(): void;
  /**
   * Called when the client has shut down its sending side, as `nc` does, and `receive` has had all its bytes. Send
   * the outstanding responses, then close. Without this method the listener closes as soon as `Connection.hold` no
   * longer pauses input.
   */
  inputEnded?(): void;
  /** The node is stopping. Finish what was received, then close; "shutdown" follows after the grace period. */
  drain(): void;
  /** Called when the listener is about to close the connection. Send the protocol's own error, if it has one. */
  closing(reason: CloseReason): void;
  /** Called once when the connection has closed, for any cause. It is the handler's last call. */
  closed(): void;
}

/** A TCP, TLS or WebSocket connection. */
export interface Connection {
  /** The connection's id, which is unique in this process and counts from 1. */
  readonly id: number;
  readonly remoteAddress: string;
  readonly isTls: boolean;
  /** The server name that the client sent in its TLS handshake (SNI). */
  readonly serverName: string | undefined;
  /** The name of the protocol's listener through which the connection came. Empty for the main one. */
  readonly listenerName: string;
  /** Whether an "upgrade" protocol can call `startTls`, and whether it must before a login. */
  readonly tlsOffer: "none" | "optional" | "required";
  /** Whether `login` with no credentials would fail. */
  readonly needsCredentials: boolean;
  /** Whether the connection needs no credentials, or a login has succeeded. */
  readonly hasAuthenticated: boolean;
  readonly isClosed: boolean;
  /** Output that the kernel has not taken yet. It also drops to 0 when a write fails, just before the close. */
  readonly queuedBytes: number;
  /** Whether `receive` is paused by `hold`. */
  readonly isHeld: boolean;
  /** Whether the socket is not being read, so that input may wait in the kernel. */
  readonly isPaused: boolean;
  /** What the protocol reports about this connection, for connection listings and log lines. */
  readonly labels: { clientId: string; subscriptions: number; reader?: { lag(): number } };
  /**
   * Logs the client in. With `access.control=off` any credentials pass. A later login replaces the earlier one.
   * @throws {ClusterError} with a message for the client; the failure is already audited and delayed.
   * BROKER_NOT_AVAILABLE means that the cluster cannot serve the protocol yet, and the client should retry.
   */
  login(credentials: Credentials): Promise<Session<unknown>>;
  /**
   * Upgrades the connection to TLS. Calls to `send` so far leave in plaintext. All later bytes are encrypted,
   * unless TLS is optional and the client declines. With a `tlsOffer`, call it once: no input arrives before it.
   */
  startTls(): void;
  /**
   * Announces the least size of the incomplete frame. Call it from `receive` as soon as a length field is read.
   * The listener checks it, reserves the memory, and calls `receive` only when that much has arrived.
   */
  expect(frameBytes: number): void;
  /** Sets the largest frame after a login. Before one, the limit is `unauthenticatedBytesMax`. */
  limitFrames(frameBytesMax: number): void;
  /**
   * Pauses `receive` until the returned function is called. After several calls, it resumes when all their
   * functions have been called.
   */
  hold(): () => void;
  /** Keeps reading until this much input waits for `receive`; 0 by default. The caller bounds the node's total. */
  readAhead(bytesMax: number): void;
  /**
   * Queues bytes, which must not change afterwards. Those of one event loop turn leave in one write. A pooled
   * buffer of at least `slabBytesMin` is retained, so the caller may release it on return.
   * @returns false if the client is behind. A caller that goes on may lose it as a "slow-reader".
   */
  send(bytes: Uint8Array): boolean;
  /** Writes the queued bytes now instead of at the end of the turn, at the cost of one more system call. */
  flush(): void;
  /**
   * Closes the connection as "idle" after this long without input, not counting the time for which `hold` pauses
   * it. 0 never does. With `isHandshake`, input does not restart the time, until the next call.
   */
  setIdleTimeout(timeoutMs: number, options?: { readonly isHandshake: boolean }): void;
  /**
   * Closes after the queued bytes have left, or a short deadline.
   * @param cause is logged, at a limited rate, and counted under `reason`, by default "protocol".
   */
  close(cause?: string, reason?: CloseLabel): void;
  /** Handles an error of asynchronous work as if `receive` had thrown it. Calls `closing` and `closed` at once. */
  crash(error: unknown): void;
}
