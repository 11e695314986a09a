// Reads a plaintext socket straight into its receiver's memory. Node would allocate a buffer for each
// read of at most 64 KiB.

import { Socket, type SocketConstructorOpts } from "node:net";
import { release, retain } from "../leases.ts";
import type { TcpEvents } from "../tcp.ts";

/** Takes the reads of all sockets whose receiver offers no buffer. Each is copied out at once. */
let scratch: Uint8Array | undefined;

export class DirectInput {
  readonly socket: Socket;
  #events: Pick<TcpEvents, "data" | "nextBuffer"> | undefined;
  /** Retained until Node has been given another, since the kernel may write to it until then. */
  #target: Uint8Array | undefined;
  /** Read while paused. Until one arrives the socket is still read, so that a close is noticed. */
  readonly #waiting: Uint8Array[] = [];
  #isPaused = false;

  /**
   * Only a socket's constructor takes `onread`, and a server passes none, so this moves the handle
   * to a new socket.
   * @param accepted has not been read from, and is destroyed.
   * @returns undefined, leaving `accepted` alone, if this runtime's sockets have no such handle.
   */
  static takeOver(accepted: Socket): DirectInput | undefined {
    const owner = accepted as Socket & { _handle?: { useUserBuffer?: unknown } | null };
    const handle = owner._handle;
    if (typeof handle?.useUserBuffer !== "function") return undefined;
    owner._handle = null;
    accepted.destroy();
    return new DirectInput(handle);
  }

  private constructor(handle: unknown) {
    const onread = { buffer: () => this.#nextTarget(), callback: (length: number) => this.#read(length) };
    this.socket = new Socket({ handle, onread } as SocketConstructorOpts);
    this.socket.on("close", () => {
      this.#events = undefined;
      this.#waiting.length = 0;
      this.#nextTarget();
    });
  }

  /** Call in the turn of `takeOver`. */
  start(events: Pick<TcpEvents, "data" | "nextBuffer">): void {
    this.#events = events;
    this.socket.resume();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#waiting.length > 0) process.nextTick(() => this.#deliverWaiting());
  }

  #deliverWaiting(): void {
    while (!this.#isPaused && this.#waiting.length > 0) this.#events?.data(this.#waiting.shift()!);
    if (this.#waiting.length === 0) this.socket.resume();
  }

  /** @returns false to stop reading. */
  #read(length: number): boolean {
    if (this.#isPaused || this.#waiting.length > 0) {
      this.#waiting.push((this.#target ?? scratch!).slice(0, length));
      return false;
    }
    this.#events?.data(this.#target?.subarray(0, length) ?? scratch!.slice(0, length));
    return true;
  }

  #nextTarget(): Uint8Array {
    const previous = this.#target;
    this.#target = this.#waiting.length === 0 ? this.#events?.nextBuffer?.() : undefined;
    if (this.#target !== undefined) retain(this.#target);
    if (previous !== undefined) release(previous);
    scratch ??= new Uint8Array(65_536);
    return this.#target ?? scratch;
  }
}
