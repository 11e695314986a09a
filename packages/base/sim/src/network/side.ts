// One side of a message connection. It multiplexes streams round-robin over a pipe in each
// direction, and pings to detect a dead peer.

import { type StreamEvents, type StreamStatus, splitAddress } from "@varve/runtime";
import type { Incarnation } from "../incarnation.ts";
import type { Random } from "../random.ts";
import { quiet, type ScheduledEvent } from "../scheduler.ts";
import { type Frame, frameHeaderBytes } from "./frame.ts";
import type { Links } from "./links.ts";
import { Pipe } from "./pipe.ts";
import { type Carrier, SimStream } from "./stream.ts";

/**
 * The default keepalive timeout. A ping is sent after half this time, and the connection fails if no frame arrives
 * for all of it.
 */
const silenceMsMaxDefault = 20_000;
export const resetBytes = 40;
/** The probability that one in-flight message is delivered although its stream has been paused. */
const slipRate = 0.25;
/** The mean delay before an endpoint notices a broken connection. */
export const breakNoticeMsMean = 5;

/** The listener or client connection that owns one end of a simulated connection. */
export interface SideOwner {
  readonly messageBytesMax: number;
  /** The keepalive timeout: the connection fails if no frame arrives for this long. */
  readonly silenceMsMax?: number | undefined;
  /**
   * The peer opened a stream.
   * @returns its event handlers, or a status to reject it.
   */
  accept(stream: SimStream, side: Side): StreamEvents | StreamStatus;
  /** The peer sent GOAWAY. */
  receivedGoAway(): void;
  streamEnded(): void;
  /** The connection and all its streams have closed. */
  lost(side: Side): void;
}

/** A simulated machine as the simulated network sees it. */
export interface Host {
  readonly name: string;
  readonly isPowered: boolean;
  readonly sides: Set<Side>;
}

export interface SideOptions {
  readonly role: "client" | "server";
  readonly incarnation: Incarnation;
  readonly host: Host;
  readonly owner: SideOwner;
  readonly peer: string;
  /** The peer's limit on concurrent streams. */
  readonly streamsMax: number;
}

export class Side implements Carrier {
  readonly incarnation: Incarnation;
  readonly role: "client" | "server";
  /** The remote address. */
  readonly peer: string;
  readonly #links: Links;
  readonly #host: Host;
  readonly #owner: SideOwner;
  readonly #streamsMax: number;
  /**
   * The flow control window of each stream. It is fixed at connect time, because ends with different windows could
   * deadlock.
   */
  readonly streamWindowBytes: number;
  readonly #streams = new Map<number, SimStream>();
  /** The streams that wait to open because the connection is at the peer's stream limit. */
  readonly #queued: SimStream[] = [];
  readonly #controlFrames: Frame[] = [];
  readonly #ready: SimStream[] = [];
  #lastNumber = 0;
  #isUp = true;
  #isBroken = false;
  #out: Pipe<Frame> | undefined;
  #in: Pipe<Frame> | undefined;
  #other: Side | undefined;
  #keepalive: ScheduledEvent | undefined;
  #awaitsPong = false;
  #lastReceivedMs = Number.NEGATIVE_INFINITY;
  receivedBytes = 0;

  constructor(links: Links, options: SideOptions) {
    this.#links = links;
    this.incarnation = options.incarnation;
    this.#host = options.host;
    this.peer = options.peer;
    this.#owner = options.owner;
    this.role = options.role;
    this.#streamsMax = options.streamsMax;
    this.streamWindowBytes = links.faults.streamWindowBytes;
  }

  get isUp(): boolean {
    return this.#isUp;
  }

  get streams(): number {
    return this.#streams.size + this.#queued.length;
  }

  get messageBytesMax(): number {
    return this.#owner.messageBytesMax;
  }

  get streamBufferBytes(): number {
    return this.#links.faults.streamBufferBytes;
  }

  /** Connects the client's and the server's end of a simulated connection. */
  static join(links: Links, client: Side, server: Side): void {
    const pipe = (from: Side, to: Side) =>
      new Pipe<Frame>(links, {
        from: from.#host.name,
        to: to.#host.name,
        fromPort: to.#dialledPort,
        toPort: from.#dialledPort,
        next: () => from.#next(),
        arrived: () => to.#arrived(),
        received: (frames) => to.#received(frames),
      });
    const up = pipe(client, server);
    const down = pipe(server, client);
    for (const [side, other, out, incoming] of [
      [client, server, up, down],
      [server, client, down, up],
    ] as const) {
      side.#other = other;
      side.#out = out;
      side.#in = incoming;
      side.#host.sides.add(side);
      side.#scheduleKeepalive();
      out.pump();
    }
  }

  /** Opens a stream, or queues it if the connection is at its stream limit. */
  open(stream: SimStream): void {
    if (this.#streams.size >= this.#streamsMax) {
      this.#queued.push(stream);
      return;
    }
    stream.number = ++this.#lastNumber;
    this.#streams.set(stream.number, stream);
    const { method, authorization } = stream;
    this.send({ kind: "open", stream: stream.number, method, authorization, bytes: frameHeaderBytes + method.length });
    stream.attach(this);
  }

  wake(stream: SimStream): void {
    if (!stream.isWaiting) {
      stream.isWaiting = true;
      this.#ready.push(stream);
    }
    this.#out?.pump();
  }

  send(frame: Frame): void {
    this.#controlFrames.push(frame);
    this.#out?.pump();
  }

  removeStream(stream: SimStream): void {
    this.#streams.delete(stream.number);
    while (this.#isUp && this.#streams.size < this.#streamsMax) {
      const next = this.#queued.shift();
      if (next === undefined) break;
      if (next.isOpen) this.open(next);
    }
    this.#owner.streamEnded();
  }

  deliversDespitePause(): boolean {
    return this.#random.chance(slipRate);
  }

  goAway(): void {
    this.send({ kind: "go-away", bytes: frameHeaderBytes });
  }

  /** Closes gracefully: frames already sent arrive first. */
  close(status: StreamStatus): void {
    if (!this.#isUp) return;
    for (const stream of [...this.#streams.values()]) {
      const number = stream.number;
      this.send(
        this.role === "client"
          ? { kind: "cancel", stream: number, bytes: frameHeaderBytes }
          : { kind: "status", stream: number, status: stream.failure ?? status, bytes: frameHeaderBytes },
      );
    }
    this.send({ kind: "close", bytes: frameHeaderBytes });
    this.#tearDown(status);
  }

  /** Breaks the connection. Both ends notice shortly or, with "silent", only at their ping timeout. */
  break(how: "heard" | "silent"): void {
    const other = this.#other;
    if (other === undefined || this.#isBroken) return;
    this.#isBroken = true;
    other.#isBroken = true;
    this.#links.scheduler.trace.count(`network.fault.break-${how}`);
    this.#out?.close();
    this.#in?.close();
    if (how === "silent") return;
    for (const side of [this, other]) {
      const delayMs = side.#random.exponential(breakNoticeMsMean);
      this.#links.scheduler.after(delayMs, () => side.incarnation.deliver(() => side.#fail("the connection broke")));
    }
  }

  /** Breaks the connection once `bytes` more have arrived at this side. */
  breakAfter(bytes: number): void {
    this.#in?.breakAfter(bytes, () => this.break("heard"));
  }

  /** Handles the death of this end's process. If the machine is still up, its kernel resets the connection. */
  died(death: "process" | "power"): void {
    this.#isUp = false;
    this.#keepalive?.cancel();
    this.#out?.abandon();
    if (death === "process") this.#reset();
  }

  get #random(): Random {
    return this.#links.randomOf(this.#host.name, this.#otherHost?.name ?? "");
  }

  get #dialledPort(): number | undefined {
    return this.role === "client" ? splitAddress(this.peer).port : undefined;
  }

  get #otherHost(): Host | undefined {
    return this.#other === undefined ? undefined : this.#other.#host;
  }

  #next(): Frame | undefined {
    const urgent = this.#controlFrames.shift();
    if (urgent !== undefined) return urgent;
    for (let stream = this.#ready.shift(); stream !== undefined; stream = this.#ready.shift()) {
      const frame = stream.next();
      if (frame === undefined) {
        stream.isWaiting = false;
        continue;
      }
      this.#ready.push(stream);
      return frame;
    }
    return undefined;
  }

  #arrived(): boolean {
    if (this.#otherHost !== this.#host && this.#random.chance(this.#links.faults.breakRate)) {
      this.break(this.#random.chance(0.7) ? "heard" : "silent");
      return false;
    }
    // The kernel responds with a reset on behalf of a dead process.
    if (!this.incarnation.alive && this.#host.isPowered) this.#reset();
    return this.incarnation.alive;
  }

  #received(frames: readonly Frame[]): unknown {
    return this.incarnation.deliver(() => {
      for (const frame of frames) if (this.incarnation.alive && this.#isUp) this.#handleFrame(frame);
    });
  }

  #handleFrame(frame: Frame): void {
    this.receivedBytes += frame.bytes;
    this.#lastReceivedMs = this.#links.scheduler.nowMs;
    switch (frame.kind) {
      case "open":
        return this.#accept(frame.stream, frame.method, frame.authorization);
      case "ping":
        return this.send({ kind: "pong", bytes: frameHeaderBytes });
      case "pong":
        this.#awaitsPong = false;
        return;
      case "go-away":
        return this.#owner.receivedGoAway();
      case "close":
        return this.#fail("closed by the other side");
      default:
        this.#streams.get(frame.stream)?.receive(frame);
    }
  }

  #accept(number: number, method: string, authorization: string | undefined): void {
    const stream = new SimStream(this.incarnation, method, this.peer, false, authorization);
    stream.number = number;
    this.#streams.set(number, stream);
    const result = this.#owner.accept(stream, this);
    if (!("closed" in result)) {
      this.#streams.delete(number);
      this.send({ kind: "status", stream: number, status: result, bytes: frameHeaderBytes + result.message.length });
      return;
    }
    this.#links.scheduler.trace.count(`network.call.${method}`);
    stream.setEvents(result);
    stream.attach(this);
  }

  get #silenceMsMax(): number {
    return this.#owner.silenceMsMax ?? silenceMsMaxDefault;
  }

  #scheduleKeepalive(delayMs = this.#silenceMsMax / 2): void {
    this.#keepalive = this.#links.scheduler.after(delayMs, () => {
      if (!this.#isUp || !this.incarnation.alive) return quiet;
      return this.incarnation.deliver(() => {
        if (!this.#isUp) return;
        if (this.#awaitsPong) {
          const leftMs = this.#lastReceivedMs + this.#silenceMsMax - this.#links.scheduler.nowMs;
          if (leftMs >= 1) return this.#scheduleKeepalive(Math.min(leftMs, this.#silenceMsMax / 2));
          this.#links.scheduler.trace.count("network.keepalive-lost");
          this.#reset();
          return this.#fail("keepalive ping timed out");
        }
        this.#awaitsPong = true;
        this.send({ kind: "ping", bytes: frameHeaderBytes });
        this.#scheduleKeepalive();
        for (const stream of [...this.#streams.values()]) stream.resetIfUnread();
      });
    });
  }

  /** Sends a connection reset to the peer. The packet may be lost. */
  #reset(): void {
    const other = this.#other;
    if (other === undefined) return;
    const arrive = () => other.incarnation.deliver(() => other.#fail("reset by the other side"));
    this.#links.send(this.#host.name, other.#host.name, resetBytes, arrive, this.#dialledPort);
  }

  #fail(reason: string): void {
    if (!this.#isUp) return;
    this.#out?.close();
    this.#in?.close();
    this.#tearDown({
      status: this.role === "client" ? "UNAVAILABLE" : "CANCELLED",
      message: `connection with ${this.#otherHost?.name} lost: ${reason}`,
    });
  }

  #tearDown(status: StreamStatus): void {
    this.#isUp = false;
    this.#host.sides.delete(this);
    this.#keepalive?.cancel();
    for (const stream of [...this.#streams.values(), ...this.#queued.splice(0)]) stream.close(status);
    this.#owner.lost(this);
  }
}
