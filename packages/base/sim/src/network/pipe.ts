// One direction of a connection: a minimal TCP. It splits frames into packets, retransmits lost
// ones, and delivers whole frames in order. Keepalive is left to the endpoints.

import { quiet, type ScheduledEvent } from "../scheduler.ts";
import type { Links } from "./links.ts";

const ackBytes = 40;
/** The retransmission timeout doubles between these bounds. Source: Linux, TCP_RTO_MIN. */
const resendMsMin = 200;
const resendMsMax = 3_000;
/** Retransmissions before the sender silently gives up. Source: Linux, tcp_retries2. */
const resendsMax = 15;
/** Duplicate acks that trigger a fast retransmit. Source: RFC 5681. */
const duplicateAcksMax = 3;
/**
 * From this many retransmission timeouts in a row, the cause is taken to be an outage, and not a queue on a slow
 * link.
 */
const outageResendsMin = 4;
const smallPacketBytesMax = 1_000;

/** The sender and the receiver of one direction of a simulated TCP connection. */
export interface PipeEnds<Frame> {
  readonly from: string;
  readonly to: string;
  /** The listener's port, if the sending end is the one that accepted the connection. */
  readonly fromPort: number | undefined;
  readonly toPort: number | undefined;
  /** Supplies the next frame when the send window has space. */
  next(): Frame | undefined;
  /**
   * Receives complete frames in order.
   * @returns the scheduler event's result; see `quiet`.
   */
  received(frames: readonly Frame[]): unknown;
  /**
   * Called for every arriving packet.
   * @returns false to drop it because the receiver is gone.
   */
  arrived(): boolean;
}

interface Packet {
  readonly start: number;
  readonly end: number;
}

export class Pipe<Frame extends { readonly bytes: number }> {
  readonly #links: Links;
  readonly #ends: PipeEnds<Frame>;
  /** The undelivered frames, each with its exclusive end position in the byte stream. */
  readonly #frames: { readonly end: number; readonly frame: Frame }[] = [];
  #framesEnd = 0;
  #sentEnd = 0;
  #ackedEnd = 0;
  readonly #unacked: Packet[] = [];
  #duplicateAcks = 0;
  /** The position in the byte stream up to which data was unacknowledged in the last outage. */
  #recoveryEnd = 0;
  #resendMs = resendMsMin;
  #resends = 0;
  #resend: ScheduledEvent | undefined;
  #receivedEnd = 0;
  readonly #outOfOrder: Packet[] = [];
  #isOpen = true;
  #isSending = true;
  #breakAt = Number.POSITIVE_INFINITY;
  #onBreak: () => void = () => {};

  constructor(links: Links, ends: PipeEnds<Frame>) {
    this.#links = links;
    this.#ends = ends;
  }

  /** Stops sending and drops packets in flight. */
  close(): void {
    this.#isOpen = false;
    this.#resend?.cancel();
    this.#frames.length = 0;
    this.#unacked.length = 0;
  }

  /** Stops sending and retransmitting. Packets in flight still arrive. */
  abandon(): void {
    this.#isSending = false;
    this.#resend?.cancel();
  }

  /** Calls `onBreak` once `bytes` more have arrived, and delivers nothing further. */
  breakAfter(bytes: number, onBreak: () => void): void {
    this.#breakAt = this.#receivedEnd + bytes;
    this.#onBreak = onBreak;
  }

  /** Pulls and sends frames until the send window is full. */
  pump(): void {
    if (!this.#isOpen || !this.#isSending) return;
    const { windowBytes } = this.#links.faults;
    while (this.#framesEnd - this.#ackedEnd < windowBytes) {
      const frame = this.#ends.next();
      if (frame === undefined) break;
      this.#framesEnd += frame.bytes;
      this.#frames.push({ end: this.#framesEnd, frame });
    }
    while (this.#sentEnd < this.#framesEnd) {
      const start = this.#sentEnd;
      this.#sentEnd = Math.min(this.#framesEnd, start + this.#drawPacketBytes());
      const sent = { start, end: this.#sentEnd };
      this.#unacked.push(sent);
      this.#send(sent);
    }
    if (this.#unacked.length > 0 && this.#resend === undefined) this.#scheduleResend();
  }

  #drawPacketBytes(): number {
    const { packetBytesMax } = this.#links.faults;
    const random = this.#links.randomOf(this.#ends.from, this.#ends.to);
    return random.chance(0.5) ? packetBytesMax : random.integer(1, packetBytesMax);
  }

  #send({ start, end }: Packet): void {
    const { from, to, toPort } = this.#ends;
    this.#links.send(from, to, ackBytes + end - start, () => this.#arrive(start, end), toPort);
  }

  #scheduleResend(): void {
    this.#resend = this.#links.scheduler.after(this.#resendMs, () => {
      this.#resend = undefined;
      const first = this.#unacked[0];
      if (first === undefined) return quiet;
      if (++this.#resends > resendsMax) {
        this.abandon();
        return quiet;
      }
      this.#links.scheduler.trace.count("network.resent");
      this.#resendMs = Math.min(resendMsMax, 2 * this.#resendMs);
      if (this.#resends >= outageResendsMin) this.#recoveryEnd = (this.#unacked.at(-1) as Packet).end;
      this.#send(first);
      this.#scheduleResend();
      return quiet;
    });
  }

  #arrive(start: number, end: number): unknown {
    const { scheduler } = this.#links;
    if (!this.#isOpen) return quiet;
    scheduler.trace.event(scheduler.nowMs, "network.packet", this.#ends.to, this.#ends.from, end);
    if (!this.#ends.arrived()) return quiet;
    if (end <= this.#receivedEnd) scheduler.trace.count("network.fault.repeat-discarded");
    else if (start > this.#receivedEnd) {
      scheduler.trace.count("network.fault.reordered");
      this.#outOfOrder.push({ start, end });
    } else this.#advance(end);
    if (this.#receivedEnd >= this.#breakAt) {
      this.#onBreak();
      return quiet;
    }
    const acked = this.#receivedEnd;
    this.#links.send(this.#ends.to, this.#ends.from, ackBytes, () => this.#acknowledge(acked), this.#ends.fromPort);
    return this.#deliver();
  }

  #advance(end: number): void {
    this.#receivedEnd = Math.min(end, this.#breakAt);
    for (let at = 0; at < this.#outOfOrder.length;) {
      const packet = this.#outOfOrder[at] as Packet;
      if (packet.start > this.#receivedEnd) {
        at++;
        continue;
      }
      this.#receivedEnd = Math.min(this.#breakAt, Math.max(this.#receivedEnd, packet.end));
      this.#outOfOrder.splice(at, 1);
      at = 0;
    }
  }

  #deliver(): unknown {
    let count = 0;
    while (count < this.#frames.length && (this.#frames[count] as { end: number }).end <= this.#receivedEnd) count++;
    if (count === 0) return quiet;
    return this.#ends.received(this.#frames.splice(0, count).map(({ frame }) => frame));
  }

  #acknowledge(end: number): typeof quiet {
    if (!this.#isOpen || !this.#isSending) return quiet;
    if (end > this.#ackedEnd) {
      this.#ackedEnd = end;
      this.#duplicateAcks = 0;
      this.#resends = 0;
      this.#resendMs = resendMsMin;
      while (this.#unacked.length > 0 && (this.#unacked[0] as Packet).end <= end) this.#unacked.shift();
      this.#resend?.cancel();
      this.#resend = undefined;
      // After an outage, each lost packet costs a round trip and not a timeout. Source: RFC 6582, 3.2.
      // A timeout on a slow link is spurious, so large packets are not repeated this way.
      const [next] = this.#unacked;
      if (next !== undefined && end < this.#recoveryEnd && next.end - next.start <= smallPacketBytesMax)
        this.#send(next);
      this.pump();
    } else if (this.#unacked.length > 0 && ++this.#duplicateAcks === duplicateAcksMax) {
      this.#links.scheduler.trace.count("network.resent");
      this.#send(this.#unacked[0] as Packet);
    }
    return quiet;
  }
}
