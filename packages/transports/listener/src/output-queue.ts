// A connection's output: collects the frames of one event loop turn for one write, and tracks how far behind the
// reader is.

import { copyParts, release, retain, slabBytesMin } from "@varve/runtime";
import { behindBytes, connectionOutputBytesMax, contendedBehindBytes, outputStallMsMax } from "./limits.ts";
import { writeOverheadBytes } from "./output-memory.ts";
import type { ConnectionOwner, ConnectionServices, HostSocket } from "./services.ts";

interface Write {
  readonly chunks: readonly Uint8Array[];
  readonly bytes: number;
  next: Write | undefined;
}

export class OutputQueue {
  readonly #services: ConnectionServices<never>;
  readonly #owner: ConnectionOwner;
  #frames: Uint8Array[] | undefined;
  #frameBytes = 0;
  /** The oldest write that was given to the socket, but not yet taken by the kernel. */
  #firstWrite: Write | undefined;
  #lastWrite: Write | undefined;
  #writingBytes = 0;
  #progressMs = 0;
  #isBehind = false;

  /**
   * Creates a connection's queue of output.
   * @param owner is woken when `takeCaughtUp` may return true.
   */
  constructor(services: ConnectionServices<never>, owner: ConnectionOwner) {
    this.#services = services;
    this.#owner = owner;
  }

  get queuedBytes(): number {
    return this.#frameBytes + this.#writingBytes;
  }

  get hasFrames(): boolean {
    return this.#frames !== undefined;
  }

  get isOverLimit(): boolean {
    return this.queuedBytes > connectionOutputBytesMax;
  }

  /** How long the oldest unfinished write has waited; 0 without one. */
  delayMs(nowMs: number): number {
    return this.#writingBytes === 0 ? 0 : nowMs - this.#progressMs;
  }

  isStalled(nowMs: number): boolean {
    return this.delayMs(nowMs) > outputStallMsMax;
  }

  /**
   * Queues a frame.
   * @returns false if the reader is behind.
   */
  add(frame: Uint8Array): boolean {
    if (frame.length >= slabBytesMin) retain(frame);
    if (this.#frames === undefined) this.#frames = [frame];
    else this.#frames.push(frame);
    this.#frameBytes += frame.length;
    if (this.queuedBytes <= contendedBehindBytes && !this.#isBehind) return true;
    const isContended = this.#services.outputMemory.heldBytes > this.#services.outputMemory.bytesMax / 2;
    this.#isBehind ||= isContended || this.queuedBytes > behindBytes;
    return !this.#isBehind;
  }

  /** Whether the reader has caught up since `add` returned false. It returns true only once each time. */
  takeCaughtUp(): boolean {
    if (!this.#isBehind || this.queuedBytes > contendedBehindBytes) return false;
    this.#isBehind = false;
    return true;
  }

  flush(socket: HostSocket): void {
    const frames = this.#frames;
    if (frames === undefined) return;
    const bytes = this.#frameBytes;
    this.#frames = undefined;
    this.#frameBytes = 0;
    this.#owner.labels.sentBytes += bytes;
    this.#services.totals.sentBytes += bytes;
    const taken = this.#writingBytes > 0 || this.#isBehind ? 0 : (socket.tryWrite?.(frames) ?? 0);
    if (taken < bytes) this.#write(socket, taken === 0 ? frames : [copyParts(frames).subarray(taken)], bytes - taken);
    // The socket retains what it still needs.
    if (bytes >= slabBytesMin) for (const frame of frames) if (frame.length >= slabBytesMin) release(frame);
  }

  #write(socket: HostSocket, frames: readonly Uint8Array[], bytes: number): void {
    const { outputMemory, clock } = this.#services;
    const chunks = outputMemory.join(frames, this.#writingBytes > 0);
    if (this.#writingBytes === 0) this.#progressMs = clock.monotonicMs();
    this.#writingBytes += bytes + writeOverheadBytes;
    const write: Write = { chunks, bytes: bytes + writeOverheadBytes, next: undefined };
    if (this.#lastWrite === undefined) this.#firstWrite = write;
    else this.#lastWrite.next = write;
    this.#lastWrite = write;
    socket.write(chunks, () => {
      this.#finishWrite();
      if (this.#writingBytes > 0) this.#progressMs = clock.monotonicMs();
      if (this.#isBehind) this.#owner.wake();
    });
  }

  /** Gives back the memory of a destroyed socket's writes, ahead of their callbacks. */
  discard(): void {
    while (this.#firstWrite !== undefined) this.#finishWrite();
  }

  #finishWrite(): void {
    const write = this.#firstWrite;
    if (write === undefined) return;
    this.#firstWrite = write.next;
    if (write.next === undefined) this.#lastWrite = undefined;
    this.#writingBytes -= write.bytes;
    this.#services.outputMemory.release(write.chunks);
  }
}
