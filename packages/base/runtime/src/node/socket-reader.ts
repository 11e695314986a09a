// The input of a TCP or TLS socket. It reads into its receiver's memory, where Node would allocate
// a buffer for each read.

import type { Socket } from "node:net";
import { plainView } from "@varve/model";
import { release, retain } from "../leases.ts";
import type { TcpEvents } from "../tcp.ts";
import { directReads } from "./unsupported/socket-handle.ts";

export interface SocketInput extends Pick<TcpEvents, "data" | "nextBuffer"> {
  /** Whether `data` only borrows each chunk, which saves a copy. */
  readonly borrowsChunks?: boolean;
  /** Called at the peer's FIN, after its data. The socket stays open for writing. */
  ended(): void;
}

/** The buffer into which all sockets read whose receiver offers none of its own. */
let scratch: Uint8Array | undefined;
/** The reader that changed its read buffer last. */
let switched: SocketReader | undefined;
/**
 * The open sockets that have read into a receiver's buffer. While there are any, the process's uncaught exceptions
 * are monitored, since one can keep Node from switching to the next buffer.
 */
const direct = new Set<SocketReader>();

export class SocketReader {
  readonly #socket: Socket;
  #input: SocketInput | undefined;
  /**
   * The receiver's buffer that the socket reads into. It is retained until Node has been given another, since the
   * kernel may write to it until then.
   */
  #target: Uint8Array | undefined;
  /** The chunks that were read while paused. Until one arrives the socket is still read, so that a close is noticed. */
  readonly #waiting: Uint8Array[] = [];
  /** Sets the buffer for the socket's next read. Undefined if the socket is read through Node's "data" events. */
  #readInto: ((buffer: Uint8Array) => void) | undefined;
  #isPaused = false;
  /** Whether the input has ended while chunks still await delivery, as can happen with TLS and with "data" events. */
  #isEndWaiting = false;

  /**
   * Starts reading a socket.
   * @param socket is connected, and has no other reader. What it has buffered is delivered first.
   */
  constructor(socket: Socket) {
    this.#socket = socket;
    socket.on("close", () => {
      this.#input = undefined;
      this.#waiting.length = 0;
      this.#nextTarget();
      if (switched === this) switched = undefined;
      if (direct.delete(this) && direct.size === 0) process.off("uncaughtExceptionMonitor", SocketReader.#repeatSwitch);
    });
  }

  start(input: SocketInput): void {
    const socket = this.#socket;
    this.#input = input;
    socket.allowHalfOpen = true;
    socket.on("end", () => {
      this.#isEndWaiting = this.#waiting.length > 0;
      if (!this.#isEndWaiting) input.ended();
    });
    while (socket.readableLength > 0) this.#waiting.push(plainView(socket.read()));
    const onRead = (length: number) => this.#read((this.#target ?? scratch!).subarray(0, length));
    this.#readInto = directReads(socket, () => this.#nextTarget(), onRead);
    if (this.#readInto !== undefined) this.#readInto(this.#nextTarget());
    else socket.on("data", (chunk: Buffer) => this.#read(plainView(chunk)) || socket.pause());
    if (this.#waiting.length === 0) socket.resume();
    else process.nextTick(() => this.#deliverWaiting());
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#waiting.length > 0) process.nextTick(() => this.#deliverWaiting());
  }

  /** Asks the receiver for a new read buffer, so that one that it has dropped is not kept until the next read. */
  renewBuffer(): void {
    if (this.#target === undefined) return;
    // Never during a read, after which Node would take a buffer of its own accord.
    setImmediate(() => this.#target && this.#readInto?.(this.#nextTarget()));
  }

  #deliverWaiting(): void {
    while (!this.#isPaused && this.#waiting.length > 0) this.#deliver(this.#waiting.shift()!);
    if (this.#waiting.length > 0) return;
    if (!this.#isEndWaiting) return void this.#socket.resume();
    this.#isEndWaiting = false;
    this.#input?.ended();
  }

  #deliver(chunk: Uint8Array): void {
    try {
      this.#input?.data(chunk);
    } catch (error) {
      // The process may survive, but the receiver has lost its place in the input.
      this.#socket.destroy();
      throw error;
    }
  }

  /**
   * Delivers a chunk, or keeps it while the socket is paused.
   * @returns false to stop reading.
   */
  #read(chunk: Uint8Array): boolean {
    if (this.#isPaused || this.#waiting.length > 0) {
      this.#waiting.push(chunk.slice());
      return false;
    }
    const mustCopy = this.#input?.borrowsChunks !== true && chunk.buffer === scratch?.buffer;
    this.#deliver(mustCopy ? chunk.slice() : chunk);
    return true;
  }

  #nextTarget(): Uint8Array {
    const previous = this.#target;
    this.#target = this.#waiting.length === 0 ? this.#input?.nextBuffer?.() : undefined;
    if (this.#target !== undefined) retain(this.#target);
    if (previous !== undefined) release(previous);
    scratch ??= new Uint8Array(65_536);
    if (this.#target !== previous) this.#noteSwitch();
    return this.#target ?? scratch;
  }

  #noteSwitch(): void {
    switched = this;
    if (direct.size === 0) process.on("uncaughtExceptionMonitor", SocketReader.#repeatSwitch);
    direct.add(this);
  }

  /**
   * Repeats the last change of a read buffer after an uncaught exception. Node adopts the next buffer only after
   * the ticks that follow a read, and not if one of them throws. In a process that survives this, the kernel would
   * go on writing to the previous buffer.
   */
  static #repeatSwitch(): void {
    if (switched !== undefined) switched.#readInto?.(switched.#target ?? scratch!);
    switched = undefined;
  }
}
