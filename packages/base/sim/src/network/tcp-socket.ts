// One end of a simulated TCP connection: socket buffers, flow control, keepalive and resets.
// Like a kernel, it keeps working while its process is paused. Retransmission is in pipe.ts.

import { joinBytes } from "@varve/model";
import {
  byteLengthOf,
  type ConnectionSecurity,
  isMapped,
  loadMapped,
  plaintextConnection,
  splitAddress,
  type TcpEvents,
  type TcpSocket,
} from "@varve/runtime";
import type { Death, Incarnation } from "../incarnation.ts";
import type { Random } from "../random.ts";
import { quiet, type ScheduledEvent } from "../scheduler.ts";
import { hashBytes } from "../trace.ts";
import type { Links } from "./links.ts";
import { Pipe } from "./pipe.ts";
import { breakNoticeMsMean, resetBytes } from "./side.ts";

const keepaliveIntervalMs = 30_000;
/** A longer stall stands for a suspended machine, whose kernel sends no keepalives either. */
const suspendedMs = 86_400_000;
const keepaliveTimeoutMs = 60_000;
const tryWriteBytesMax = 16_384;
/** One `tryWrite` call in this many accepts only part of its bytes. */
const partialWriteOdds = 4;

type Segment = { readonly bytes: number } & (
  | { readonly kind: "data"; readonly data: Uint8Array }
  | { readonly kind: "window-update"; readonly credit: number }
  | { readonly kind: "keepalive" | "fin" }
);

interface SocketHost {
  readonly name: string;
  readonly isPowered: boolean;
  readonly sockets: Set<SimSocket>;
}

interface Endpoint {
  readonly host: SocketHost;
  readonly incarnation: Incarnation;
  readonly address: string;
}

export class SimSocket implements TcpSocket {
  readonly localAddress: string;
  readonly remoteAddress: string;
  readonly security: ConnectionSecurity = plaintextConnection;
  readonly isServer: boolean;
  readonly peer: SimSocket;
  readonly #links: Links;
  readonly #host: SocketHost;
  readonly #incarnation: Incarnation;
  readonly #random: Random;
  readonly #out: Pipe<Segment>;
  readonly #control: Segment[] = [];
  readonly #writes: { unsent: Uint8Array; readonly done: () => void }[] = [];
  readonly #unread: Uint8Array[] = [];
  #state: "open" | "ending" | "ended" | "aborted" = "open";
  #events: TcpEvents | undefined;
  /** Free bytes in the peer's receive buffer. */
  #credit: number;
  /**
   * The bytes that a partial `tryWrite` has accepted. They are sent with the rest, so that the split changes no
   * packet.
   */
  #writtenPart: Uint8Array | undefined;
  #isPaused = false;
  #isReadScheduled = false;
  #hasReceivedFin = false;
  #isBroken = false;
  #lastReceivedMs: number;
  #keepalive: ScheduledEvent | undefined;

  /** Without `client`, creates the client's socket and, as its `peer`, the server's. */
  constructor(links: Links, local: Endpoint, remote: Endpoint, client?: SimSocket) {
    this.localAddress = local.address;
    this.remoteAddress = remote.address;
    this.isServer = client !== undefined;
    this.#links = links;
    this.#host = local.host;
    this.#incarnation = local.incarnation;
    this.#random = links.randomOf(local.host.name, remote.host.name);
    this.#credit = links.faults.streamWindowBytes;
    this.#lastReceivedMs = links.scheduler.nowMs;
    this.peer = client ?? new SimSocket(links, remote, local, this);
    this.#out = new Pipe<Segment>(links, {
      from: local.host.name,
      to: remote.host.name,
      fromPort: this.peer.#dialledPort,
      toPort: this.#dialledPort,
      next: () => this.#nextSegment(),
      arrived: () => this.peer.#acceptsPacket(),
      received: (segments) => this.peer.#receive(segments),
    });
    local.host.sockets.add(this);
    this.#scheduleKeepalive();
  }

  /** Hands the connected socket to its process, before any of the socket's events. */
  start(accept: (socket: TcpSocket) => TcpEvents | undefined): void {
    this.#notify(() => {
      this.#events = accept(this);
    });
  }

  write(chunks: readonly Uint8Array[], done: () => void): void {
    for (const chunk of chunks) loadMapped(chunk);
    const unsent = joinBytes(this.#writtenPart === undefined ? chunks : [this.#writtenPart, ...chunks]);
    this.#writtenPart = undefined;
    if (this.#state !== "open" || unsent.length === 0) return this.#notify(done);
    const { scheduler, node } = this.#incarnation;
    scheduler.trace.event(scheduler.nowMs, "network.tcp-write", node, this.remoteAddress, hashBytes(unsent));
    this.#writes.push({ unsent, done });
    this.#out.pump();
  }

  /**
   * Simulates a non-blocking write, which may accept only some bytes. Their content decides how many, so that a
   * seed's random draws do not depend on this call.
   */
  tryWrite(chunks: readonly Uint8Array[]): number {
    const length = byteLengthOf(chunks);
    const isIdle = this.#state === "open" && this.#writes.length === 0 && this.#writtenPart === undefined;
    if (!isIdle || length === 0 || length > tryWriteBytesMax || chunks.some(isMapped)) return 0;
    const bytes = joinBytes(chunks);
    const draw = (hashBytes(bytes) >>> 0) % (partialWriteOdds * length);
    const taken = Math.min(draw, length, this.#credit);
    if (taken === length) this.write([bytes], () => {});
    else this.#writtenPart = bytes.subarray(0, taken);
    return taken;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#scheduleRead();
  }

  end(): void {
    if (this.#state !== "open") return;
    this.#state = "ending";
    this.#out.pump();
    this.resume();
  }

  destroy(): void {
    if (this.#isClosed) return;
    this.#close("aborted");
    this.#sendReset();
  }

  reset(): void {
    this.destroy();
  }

  /** Handles the death of the socket's process. If the machine is still up, its kernel resets the connection. */
  died(death: Death): void {
    if (death === "process") this.destroy();
    else this.#close("aborted");
  }

  /** Breaks the connection. Only keepalive detects a silent break. */
  break(how: "heard" | "silent"): void {
    if (this.#isBroken) return;
    const { scheduler } = this.#links;
    scheduler.trace.count(`network.fault.break-${how}`);
    for (const socket of [this, this.peer]) {
      socket.#isBroken = true;
      socket.#out.close();
      if (how === "heard")
        scheduler.after(socket.#random.exponential(breakNoticeMsMean), () => socket.#close("aborted"));
    }
  }

  /** Breaks the connection once `bytes` more have arrived at this end. */
  breakAfter(bytes: number): void {
    this.peer.#out.breakAfter(bytes, () => this.break("heard"));
  }

  get #dialledPort(): number | undefined {
    return this.isServer ? undefined : splitAddress(this.remoteAddress).port;
  }

  get #isClosed(): boolean {
    return this.#state === "ended" || this.#state === "aborted";
  }

  #nextSegment(): Segment | undefined {
    if (this.#isClosed) return undefined;
    if (this.#control.length > 0) return this.#control.shift();
    const write = this.#writes[0];
    if (write === undefined) {
      if (this.#state === "open") return undefined;
      this.#close("ended");
      return { kind: "fin", bytes: 1 };
    }
    if (this.#credit === 0) return undefined;
    const data = write.unsent.subarray(0, Math.min(this.#credit, this.#links.faults.packetBytesMax));
    this.#credit -= data.length;
    write.unsent = write.unsent.subarray(data.length);
    if (write.unsent.length === 0) {
      this.#writes.shift();
      this.#notify(write.done);
    }
    return { kind: "data", data, bytes: data.length };
  }

  #acceptsPacket(): boolean {
    if (this.peer.#host !== this.#host && this.#random.chance(this.#links.faults.breakRate)) {
      this.break(this.#random.chance(0.7) ? "heard" : "silent");
      return false;
    }
    if (this.#state === "aborted" && this.#host.isPowered) this.#sendReset();
    this.#lastReceivedMs = this.#links.scheduler.nowMs;
    return this.#state !== "aborted";
  }

  #receive(segments: readonly Segment[]): typeof quiet {
    if (this.#isClosed) return quiet;
    for (const segment of segments) {
      if (segment.kind === "data") this.#unread.push(segment.data);
      else if (segment.kind === "window-update") this.#credit += segment.credit;
      else if (segment.kind === "fin") this.#hasReceivedFin = true;
    }
    this.#out.pump();
    this.#scheduleRead();
    return quiet;
  }

  #scheduleRead(): void {
    if (this.#isReadScheduled || (this.#unread.length === 0 && !this.#hasReceivedFin)) return;
    this.#isReadScheduled = true;
    this.#notify(() => {
      this.#isReadScheduled = false;
      if (this.#isClosed) return;
      if (this.#unread.length === 0) this.#close("ended");
      else if (!this.#isPaused) this.#read();
    });
  }

  /**
   * Delivers received bytes, merging and splitting segments at random. Tiny chunks are common, to split length
   * prefixes.
   */
  #read(): void {
    const random = this.#random;
    const buffered = joinBytes(this.#unread.splice(0, random.integer(1, 4)));
    const wanted = random.chance(0.6) ? buffered.length : random.integer(1, random.pick([4, buffered.length]));
    const target = this.#state === "open" ? this.#events?.nextBuffer?.() : undefined;
    const length = Math.min(wanted, buffered.length, target?.length ?? wanted);
    target?.set(buffered.subarray(0, length));
    const chunk = target?.subarray(0, length) ?? (length === buffered.length ? buffered : buffered.slice(0, length));
    if (length < buffered.length) this.#unread.unshift(buffered.subarray(length));
    this.#sendControl({ kind: "window-update", credit: length, bytes: 1 });
    this.#scheduleRead();
    if (this.#state === "open") this.#events?.data(chunk);
  }

  #scheduleKeepalive(): void {
    const { scheduler } = this.#links;
    const { stallLeftMs } = this.#incarnation;
    this.#keepalive = scheduler.after(stallLeftMs > suspendedMs ? stallLeftMs : keepaliveIntervalMs, () => {
      if (this.#hasReceivedFin) return quiet;
      this.#scheduleKeepalive();
      if (scheduler.nowMs - this.#lastReceivedMs > keepaliveTimeoutMs) this.destroy();
      else this.#sendControl({ kind: "keepalive", bytes: 1 });
      return quiet;
    });
  }

  #sendControl(segment: Segment): void {
    this.#control.push(segment);
    this.#out.pump();
  }

  #sendReset(): void {
    const arrive = () => this.peer.#close("aborted");
    this.#links.send(this.#host.name, this.peer.#host.name, resetBytes, arrive, this.#dialledPort);
  }

  /** Closes the socket. After a graceful end ("ended"), segments already sent are still retransmitted. */
  #close(state: "ended" | "aborted"): void {
    if (this.#isClosed) return;
    this.#state = state;
    if (state === "aborted") this.#out.abandon();
    this.#host.sockets.delete(this);
    this.#keepalive?.cancel();
    this.#unread.length = 0;
    for (const { done } of this.#writes.splice(0)) this.#notify(done);
    this.#notify(() => this.#events?.closed());
  }

  #notify(callback: () => void): void {
    this.#incarnation.scheduler.afterInOrder(0, () => this.#incarnation.deliver(callback));
  }
}
