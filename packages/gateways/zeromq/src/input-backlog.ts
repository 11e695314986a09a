// Writes to a sender only once its input has left the kernels. The client may have closed long ago: its
// kernel then responds to any byte with a reset, and drops the messages that it still holds. A live client
// needs its PONG, though, so the node reads ahead of what it can store.

import type { Connection } from "@varve/listener";
import type { Clock, Timer } from "@varve/runtime";
import { readAheadBytesMax, readAheadSendersMax } from "./limits.ts";

/**
 * The node-wide state that limits how many ZeroMQ senders have their sockets read faster than their messages are
 * stored.
 */
export interface BacklogNode {
  readonly gateway: { readonly ports: { readonly clock: Clock } };
  readingAhead: number;
}

/** The size from which a socket read has probably left more input in the kernel's buffer. */
const fullReadBytes = 60_000;
/**
 * The most input that the client's and the node's kernels can buffer together: the sum of Linux's default maxima
 * in tcp_wmem and tcp_rmem.
 */
const kernelBytesMax = 10_485_760;
const checkMs = 15;
/**
 * How many periodic checks in a row must find no sign of unread input before the node may write to a sending
 * client. Counting checks, and not time, keeps a blocked event loop from looking like an idle client.
 */
const calmChecksMin = 3;
/**
 * How many periodic checks in a row must find no new input before the node may write to a sending client whose
 * input stopped within a frame. The rest probably waits for a retransmission, which takes Linux 200 ms or more.
 */
const calmChecksInFrameMin = 20;
/**
 * The number of periodic checks in 20 s, after which a sender that never pauses gets its PONG anyway. If it has
 * already closed, that write resets the connection and may lose its buffered messages.
 */
const saturatedChecksMin = 20_000 / checkMs;
/**
 * The largest socket read that is assumed to hold only a few PINGs, and so is no sign that the client is sending
 * messages.
 */
const idleReadBytes = 64;

export class InputBacklog {
  readonly #node: BacklogNode;
  readonly #connection: Connection;
  /** The number of periodic checks since the last sign that the kernels hold unread input from the client. */
  #calmChecks = calmChecksMin;
  /** The number of periodic checks since an outgoing command began to wait for the client's input to be read. */
  #checks = 0;
  /** Whether a large read has arrived since the last check. */
  #hasFullRead = false;
  #release: (() => void) | undefined;
  #isInFrame = false;
  #command: Uint8Array | undefined;
  #timer: Timer | undefined;
  /**
   * The bytes that were read from the socket ahead of being handled, since such reading started or a command was
   * sent. Undefined while the node is not reading ahead.
   */
  #readBytes: number | undefined;
  /**
   * Whether this connection is one of the few on the node (`node.readingAhead`) that may buffer input ahead of
   * handling it. That lasts until the buffered input is handled.
   */
  #hasMemory = false;
  #isHandled = true;
  /** The number of consecutive periodic checks at which the input so far ended with a complete frame. */
  #boundaryChecks = 0;

  constructor(node: BacklogNode, connection: Connection) {
    this.#node = node;
    this.#connection = connection;
  }

  /**
   * Sends a ZMTP command once no input from the client is left in the kernels' buffers. Writing earlier to a
   * client that has closed would reset the connection and lose that input. A later command replaces one that still
   * waits.
   */
  send(command: Uint8Array): void {
    const isWaiting = this.#command !== undefined;
    this.#command = command;
    if (isWaiting) return;
    this.#checks = this.#boundaryChecks = 0;
    if (this.#connection.isPaused) this.#calmChecks = 0;
    if (this.#calmChecks >= calmChecksMin) this.#flush();
    else this.#schedule();
  }

  arrived(readBytes: number, waitingBytes: number, isInFrame: boolean): void {
    const { isHeld } = this.#connection;
    this.#isHandled = false;
    this.#isInFrame = isInFrame;
    this.#hasFullRead ||= readBytes >= fullReadBytes;
    if (readBytes >= fullReadBytes || (isHeld && readBytes > idleReadBytes)) this.#calmChecks = 0;
    if (this.#readBytes === undefined) return;
    this.#readBytes += readBytes;
    if (waitingBytes >= readAheadBytesMax) this.#stopReadingAhead();
  }

  /**
   * Reports that the node has handled some input.
   * @param waitingBytes undefined if no whole message is left in its memory.
   */
  handled(waitingBytes: number | undefined): void {
    this.#isHandled = waitingBytes === undefined;
    if (waitingBytes === undefined) {
      if (this.#command === undefined || this.#readBytes === undefined) this.#releaseMemory();
    } else if (this.#readBytes === undefined) {
      this.#calmChecks = 0;
      if (this.#hasMemory && waitingBytes <= readAheadBytesMax / 2) this.#readAhead();
    }
  }

  close(): void {
    this.#timer?.cancel();
    this.#readBytes = undefined;
    this.#releaseMemory();
  }

  #schedule(): void {
    this.#timer = this.#node.gateway.ports.clock.setTimer(checkMs, () => this.#check());
  }

  #check(): void {
    this.#checks += 1;
    this.#takeMemory();
    // Handling each read at once would empty the kernels no faster than the node can store.
    if (this.#hasFullRead && this.#readBytes !== undefined) this.#release ??= this.#connection.hold();
    else this.#endHold();
    this.#hasFullRead = false;
    const { isPaused } = this.#connection;
    this.#calmChecks = isPaused ? 0 : this.#calmChecks + 1;
    this.#boundaryChecks = isPaused || this.#isInFrame ? 0 : this.#boundaryChecks + 1;
    const isCalm = this.#calmChecks >= (this.#isInFrame ? calmChecksInFrameMin : calmChecksMin);
    // A client that never pauses is never calm. The size of a read does not show that the node has caught
    // up, since any buffer can cut one short. Input that keeps ending with a frame does.
    const isCaughtUp = this.#boundaryChecks >= calmChecksMin || this.#checks >= saturatedChecksMin;
    if (isCalm || (isCaughtUp && (this.#readBytes ?? 0) > kernelBytesMax)) this.#flush();
    else this.#schedule();
  }

  #flush(): void {
    this.#connection.send(this.#command!);
    this.#command = undefined;
    this.#endHold();
    if (this.#isHandled) this.#releaseMemory();
    else if (this.#readBytes !== undefined) this.#readBytes = 0;
  }

  #takeMemory(): void {
    if (this.#hasMemory || this.#node.readingAhead >= readAheadSendersMax) return;
    this.#hasMemory = true;
    this.#node.readingAhead += 1;
    this.#readAhead();
  }

  #readAhead(): void {
    this.#readBytes = 0;
    this.#connection.readAhead(readAheadBytesMax);
  }

  #stopReadingAhead(): void {
    if (this.#readBytes === undefined) return;
    this.#readBytes = undefined;
    this.#connection.readAhead(0);
    this.#endHold();
  }

  #endHold(): void {
    this.#release?.();
    this.#release = undefined;
  }

  #releaseMemory(): void {
    this.#stopReadingAhead();
    if (this.#hasMemory) this.#node.readingAhead -= 1;
    this.#hasMemory = false;
  }
}
