// One end of a message stream, client or server. It splits outgoing messages into frames under flow
// control, and reassembles incoming ones.

import {
  copyParts,
  lease,
  loadMapped,
  type OutgoingMessage,
  type OutgoingStream,
  partsOf,
  release,
  type StreamEvents,
  type StreamStatus,
} from "@varve/runtime";
import type { Incarnation } from "../incarnation.ts";
import { hashBytes } from "../trace.ts";
import { dataBytesMax, type Frame, frameHeaderBytes, messageHeaderBytes } from "./frame.ts";

/** The end of a simulated connection that carries a stream. */
export interface Carrier {
  readonly messageBytesMax: number;
  readonly streamWindowBytes: number;
  readonly streamBufferBytes: number;
  /** Tells the connection that the stream has frames to send. */
  wake(stream: SimStream): void;
  /** Sends a control frame ahead of queued data. */
  send(frame: Frame): void;
  /** Tells the connection that the stream has closed. */
  removeStream(stream: SimStream): void;
  /** Decides at random whether an in-flight message is delivered although the stream is paused. */
  deliversDespitePause(): boolean;
}

const cancelled: StreamStatus = { status: "CANCELLED", message: "cancelled by the caller" };
const unread: StreamStatus = { status: "RESOURCE_EXHAUSTED", message: "stream reset: the client stopped reading" };
/** A finished stream is reset if the peer reads none of its pending data for this long. */
const unreadMsMax = 60_000;
/** The write buffer limit before the stream has a connection. */
const unconnectedBufferBytes = 65_536;
/**
 * The byte with which a released message is overwritten, to expose later use. It is invalid as a batch length, a
 * magic byte and a protobuf tag.
 */
const poisonByte = 0xdf;

export class SimStream implements OutgoingStream {
  readonly method: string;
  readonly peer: string;
  readonly authorization: string | undefined;
  readonly acceptsMappings = true;
  readonly #incarnation: Incarnation;
  readonly #isCaller: boolean;
  /** The stream ID, assigned by the connection. */
  number = 0;
  isWaiting = false;
  #carrier: Carrier | undefined;
  #events: StreamEvents | undefined;
  #isOpen = true;

  readonly #outbox: Uint8Array[] = [];
  #outboxBytes = 0;
  #sentOfFirst = 0;
  #hasBegunFirst = false;
  /** When the stream's queue of outgoing frames last made progress. */
  #waitsSinceMs = 0;
  #credit = 0;
  #finalFrame: { readonly kind: "end" } | { readonly kind: "status"; readonly status: StreamStatus } | undefined;
  #isLastSent = false;
  #needsDrain = false;

  readonly #inbox: Uint8Array[] = [];
  #isPaused = false;
  #deliveriesWhilePaused = 0;
  #heldCredit = 0;
  #owedCredit = 0;
  #otherHasEnded = false;
  #otherStatus: StreamStatus | undefined;

  constructor(
    incarnation: Incarnation,
    method: string,
    peer: string,
    isCaller: boolean,
    authorization: string | undefined,
  ) {
    this.#incarnation = incarnation;
    this.method = method;
    this.peer = peer;
    this.authorization = authorization;
    this.#isCaller = isCaller;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** The error passed to `finish`, if any. */
  get failure(): StreamStatus | undefined {
    return this.#finalFrame?.kind === "status" && this.#finalFrame.status.status !== "OK"
      ? this.#finalFrame.status
      : undefined;
  }

  setEvents(events: StreamEvents): void {
    this.#events = events;
  }

  /** Attaches the stream to a connection. */
  attach(carrier: Carrier): void {
    this.#carrier = carrier;
    this.#credit = carrier.streamWindowBytes;
    carrier.wake(this);
  }

  write(message: OutgoingMessage): boolean {
    if (!this.#isOpen || this.#finalFrame !== undefined || !this.#incarnation.alive) return true;
    for (const part of partsOf(message)) loadMapped(part);
    const copy = copyParts(message);
    const { scheduler, node } = this.#incarnation;
    if (this.#outbox.length === 0) this.#waitsSinceMs = scheduler.nowMs;
    this.#outbox.push(copy);
    this.#outboxBytes += copy.length;
    scheduler.trace.event(scheduler.nowMs, "network.message", node, this.method, hashBytes(copy));
    this.#carrier?.wake(this);
    this.#needsDrain ||= this.#outboxBytes >= (this.#carrier?.streamBufferBytes ?? unconnectedBufferBytes);
    return !this.#needsDrain;
  }

  pause(): void {
    this.#isPaused = true;
    this.#deliveriesWhilePaused = this.#carrier?.deliversDespitePause() ? 1 : 0;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#notify(() => {
      this.#returnCredit(this.#heldCredit);
      this.#heldCredit = 0;
      this.#drain();
    });
  }

  end(): void {
    if (!this.#isOpen || this.#finalFrame !== undefined || !this.#incarnation.alive) return;
    this.#finalFrame = { kind: "end" };
    this.#carrier?.wake(this);
  }

  finish(status: StreamStatus): void {
    if (!this.#isOpen || this.#finalFrame !== undefined || !this.#incarnation.alive) return;
    this.#finalFrame = { kind: "status", status };
    this.#inbox.length = 0;
    this.#carrier?.wake(this);
  }

  cancel(): void {
    if (!this.#isOpen || !this.#incarnation.alive) return;
    this.#carrier?.send({ kind: "cancel", stream: this.number, bytes: frameHeaderBytes });
    this.close(cancelled);
  }

  /** Closes this end. The owner is notified in a later event. */
  close(status: StreamStatus): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#outbox.length = 0;
    this.#inbox.length = 0;
    this.#carrier?.removeStream(this);
    const { scheduler } = this.#incarnation;
    scheduler.afterInOrder(0, () => this.#incarnation.deliver(() => this.#events?.closed(status)));
  }

  /**
   * Resets a finished stream if the peer has left its data unread for too long. The keepalive timer calls it,
   * within an event of this process.
   */
  resetIfUnread(): void {
    if (this.#finalFrame?.kind !== "status" || this.#outbox.length === 0) return;
    if (this.#incarnation.scheduler.nowMs - this.#waitsSinceMs < unreadMsMax) return;
    this.#carrier?.send({ kind: "status", stream: this.number, status: unread, bytes: frameHeaderBytes });
    this.close(this.#finalFrame.status);
  }

  /** The next frame that may be sent, if any. */
  next(): Frame | undefined {
    if (!this.#isOpen) return undefined;
    const message = this.#outbox[0];
    if (message !== undefined) return this.#nextDataFrame(message);
    if (this.#finalFrame === undefined || this.#isLastSent) return undefined;
    this.#isLastSent = true;
    if (this.#finalFrame.kind === "end") return { kind: "end", stream: this.number, bytes: frameHeaderBytes };
    const { status } = this.#finalFrame;
    this.close(status);
    return { kind: "status", stream: this.number, status, bytes: frameHeaderBytes + status.message.length };
  }

  /** Handles a frame from the peer. Called within an event of this process. */
  receive(frame: Frame): void {
    if (!this.#isOpen) return;
    switch (frame.kind) {
      case "data":
        return this.#receiveData(frame);
      case "credit":
        this.#credit += frame.credit;
        this.#carrier?.wake(this);
        return;
      case "end":
        this.#otherHasEnded = true;
        return this.#drain();
      case "status":
        this.#otherHasEnded = true;
        this.#otherStatus = frame.status;
        // An error status may overtake messages that a paused owner has not read.
        if (frame.status.status !== "OK" && this.#isPaused && this.#carrier?.deliversDespitePause())
          return this.close(frame.status);
        return this.#drain();
      case "cancel":
        return this.close(cancelled);
    }
  }

  #nextDataFrame(message: Uint8Array): Frame | undefined {
    const length = Math.min(message.length - this.#sentOfFirst, this.#credit, dataBytesMax);
    if (length === 0 && message.length > 0) return undefined;
    const part = this.#hasBegunFirst ? "later" : "first";
    this.#hasBegunFirst = true;
    this.#sentOfFirst += length;
    this.#credit -= length;
    this.#outboxBytes -= length;
    this.#waitsSinceMs = this.#incarnation.scheduler.nowMs;
    const isLast = this.#sentOfFirst === message.length;
    if (isLast) {
      this.#outbox.shift();
      this.#sentOfFirst = 0;
      this.#hasBegunFirst = false;
    }
    this.#notifyIfWritable();
    const bytes = frameHeaderBytes + (part === "first" ? messageHeaderBytes : 0) + length;
    return { kind: "data", stream: this.number, message, length, part, isLast, bytes };
  }

  #notifyIfWritable(): void {
    const limit = this.#carrier?.streamBufferBytes ?? unconnectedBufferBytes;
    if (!this.#needsDrain || this.#outboxBytes > limit / 2) return;
    this.#needsDrain = false;
    this.#notify(() => this.#events?.room());
  }

  #receiveData(frame: Frame & { kind: "data" }): void {
    const { message } = frame;
    if (frame.part === "first" && message.length > (this.#carrier?.messageBytesMax ?? 0))
      return this.#rejectOversized(message.length);
    if (this.#isPaused) this.#heldCredit += frame.length;
    else this.#returnCredit(frame.length);
    if (!frame.isLast || this.#finalFrame?.kind === "status") return;
    this.#inbox.push(message);
    this.#drain();
  }

  #rejectOversized(length: number): void {
    const status: StreamStatus = {
      status: "RESOURCE_EXHAUSTED",
      message: `a message of ${length} bytes; at most ${this.#carrier?.messageBytesMax}`,
    };
    const stream = this.number;
    this.#carrier?.send(
      this.#isCaller
        ? { kind: "cancel", stream, bytes: frameHeaderBytes }
        : { kind: "status", stream, status, bytes: frameHeaderBytes },
    );
    this.close(status);
  }

  /** Delivers buffered messages in order until the owner pauses. */
  #drain(): void {
    while (this.#inbox.length > 0) {
      if (!this.#isOpen || !this.#incarnation.alive) return;
      if (this.#isPaused && this.#deliveriesWhilePaused-- <= 0) return;
      this.#deliver(this.#inbox.shift() as Uint8Array);
    }
    if (!this.#isOpen) return;
    if (this.#otherHasEnded) {
      this.#otherHasEnded = false;
      this.#events?.ended();
    }
    if (this.#otherStatus !== undefined) this.close(this.#otherStatus);
  }

  /**
   * Hands a message to the stream's owner. A borrowed message of any size is overwritten at its last release, so
   * that a missing retain shows.
   */
  #deliver(message: Uint8Array): void {
    if (this.#events?.borrowsMessages === true) lease(message.buffer, () => message.fill(poisonByte));
    this.#events?.message(message);
    release(message);
  }

  #returnCredit(bytes: number): void {
    this.#owedCredit += bytes;
    if (this.#carrier === undefined || 2 * this.#owedCredit < this.#carrier.streamWindowBytes) return;
    this.#carrier.send({ kind: "credit", stream: this.number, credit: this.#owedCredit, bytes: frameHeaderBytes });
    this.#owedCredit = 0;
  }

  /** Runs a callback in a separate event, unless the stream closes first. */
  #notify(run: () => void): void {
    this.#incarnation.scheduler.afterInOrder(0, () =>
      this.#incarnation.deliver(() => {
        if (this.#isOpen) run();
      }),
    );
  }
}
