// What both ends of a connection with Varve's own HTTP/2 framing do: settings, pings, flow control
// and the passing of frames to their streams. See docs/decisions/0021-grpc-on-http2.md.

import type { Socket } from "node:net";
import { readInt16, readInt32, readUint32 } from "@varve/model";
import { SocketReader } from "@varve/runtime/node";
import { errorCodes, type Headers, initialWindowBytes } from "../session.ts";
import { repliesMax, settingsPerFrameMax, wastedFrames } from "../settings.ts";
import { FrameBudget } from "./frame-budget.ts";
import { type FrameEvents, FrameReader } from "./frame-reader.ts";
import {
  frameFlags,
  frameTypes,
  int31Max,
  int32Payload,
  malformed,
  ProtocolError,
  payloadBytesDefault,
  payloadBytesMax,
  type Settings,
  settingBytes,
  settingIds,
  settingsPayload,
} from "./frames.ts";
import { ConnectionOutput } from "./output.ts";
import type { FramedStream, StreamHost } from "./stream.ts";

/**
 * The fewest outstanding bytes of a DATA frame for which the socket reads straight into the message's buffer.
 * Fewer are copied, since the same read can then take the next frames too.
 */
const directBytesMin = 32_768;
const pingPayload = new Uint8Array(8);

export abstract class FramedSession implements StreamHost, FrameEvents {
  streamWindowBytes: number = initialWindowBytes;
  /** The bytes that the peer may still send within the connection's HTTP/2 receive window. */
  creditBytes: number = initialWindowBytes;
  /** Why this end has dropped the connection, if the peer was at fault. */
  error: Error | undefined;
  protected readonly streams: Map<number, FramedStream> = new Map();
  protected readonly output: ConnectionOutput;
  /** The highest stream id that the client has used. */
  protected lastStreamId = 0;
  /** The size up to which the connection's receive window is refilled. 0 stops the refills. */
  protected connectionWindowBytes: number = initialWindowBytes;
  /** The window that the peer gives a new stream. */
  protected peerWindowBytes: number = initialWindowBytes;
  /**
   * The highest stream that this end has reset or left unprocessed. Up to it, frames may have crossed the
   * close. A closed stream above it was closed by the peer.
   */
  protected lastAbandonedId = 0;
  readonly #budget = new FrameBudget();
  readonly #socket: Socket;
  readonly #input: SocketReader;
  readonly #reader = new FrameReader(this);
  /** A callback, or none, for each SETTINGS frame that the peer has not acked. */
  readonly #unacked: ((() => void) | undefined)[] = [];
  /** The stream of the DATA frame that is arriving, unless it is closed. */
  #receiving: FramedStream | undefined;
  #isReceivingEmpty = false;
  #isGoingAway = false;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.output = new ConnectionOutput(socket);
    this.#input = new SocketReader(socket);
    const read = () =>
      this.#input.start({
        borrowsChunks: true,
        data: (chunk) => this.#read(chunk),
        nextBuffer: () => this.#nextBuffer(),
        // Pending writes are dropped, since the peer may never read them.
        ended: () => socket.destroy(),
      });
    if (socket.connecting) socket.once("connect", read);
    else read();
    // "close" follows every error.
    socket.on("error", () => {}).on("close", () => this.closeStreams(0));
  }

  get isClosing(): boolean {
    return this.#isGoingAway || this.#socket.destroyed;
  }

  ping(): void {
    // Pays for the ack.
    this.#budget.earn(1);
    this.sendControl(frameTypes.ping, 0, 0, pingPayload);
  }

  goAway(): void {
    if (this.#isGoingAway) return;
    this.#isGoingAway = true;
    this.sendControl(frameTypes.goAway, 0, 0, int32Payload(this.lastPeerStreamId, errorCodes.none));
    if (this.streams.size === 0) this.output.end();
  }

  grantCredit(bytes: number): void {
    this.creditBytes += bytes;
    this.sendControl(frameTypes.windowUpdate, 0, 0, int32Payload(bytes));
  }

  inputDropped(stream: FramedStream): void {
    if (stream === this.#receiving) this.#input.renewBuffer();
  }

  wake(stream: FramedStream): void {
    this.output.wake(stream);
  }

  sendControl(type: number, flags: number, streamId: number, payload?: Uint8Array): void {
    if (type === frameTypes.reset) this.lastAbandonedId = Math.max(this.lastAbandonedId, streamId);
    this.output.frames.frame(type, flags, streamId, payload);
    this.output.schedule();
  }

  remove(stream: FramedStream): void {
    this.streams.delete(stream.id);
    this.#budget.earn(wastedFrames.perStream);
    this.output.remove(stream);
    if (this.#isGoingAway && this.streams.size === 0) this.output.end();
  }

  dataStarted(streamId: number, length: number): void {
    if (length > this.creditBytes)
      throw new ProtocolError(errorCodes.flowControl, "the peer has exceeded the connection's window");
    this.#receiving = this.find(streamId);
    this.#isReceivingEmpty = length === 0;
    if (this.#receiving === undefined) return this.closedStreamFrame?.(frameTypes.data, streamId);
    this.#receiving.checkData(length);
    if (length > 0) this.#budget.earn(1);
  }

  data(chunk: Uint8Array, length: number): void {
    this.creditBytes -= length;
    if (!this.#socket.destroyed) this.#receiving?.receiveData(chunk, length);
    if (this.creditBytes >= this.connectionWindowBytes / 2) return;
    this.countReply();
    this.renewCredit();
  }

  dataEnded(isEndOfStream: boolean): void {
    if (this.#isReceivingEmpty && (!isEndOfStream || this.#receiving === undefined)) this.ignored();
    if (isEndOfStream && !this.#socket.destroyed) this.#receiving?.receiveEnd();
    this.#receiving = undefined;
  }

  abstract headers(streamId: number, headers: Headers, isEndOfStream: boolean): void;

  /**
   * Counts a frame that does no work against the peer's budget of such frames.
   * @throws {ProtocolError} if the budget is spent.
   */
  ignored(): void {
    this.#budget.spend();
  }

  control(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    const isAck = (flags & frameFlags.ack) !== 0;
    switch (type) {
      case frameTypes.windowUpdate:
        return this.#addSendCredit(streamId, readInt32(payload, 0) & int31Max);
      case frameTypes.reset: {
        const stream = this.find(streamId);
        return stream === undefined ? this.closedStreamFrame?.(type, streamId) : stream.close(readUint32(payload, 0));
      }
      case frameTypes.settings:
        if (isAck && this.#unacked.length === 0) return this.ignored();
        return isAck ? this.#unacked.shift()?.() : this.#applySettings(payload);
      case frameTypes.goAway:
        this.ignored();
        return this.peerWentAway(readInt32(payload, 0) & int31Max, readUint32(payload, 4));
      case frameTypes.ping:
        if (isAck) return this.ignored();
        this.countReply();
        return this.sendControl(frameTypes.ping, frameFlags.ack, 0, payload);
    }
  }

  /** The last stream that the peer has opened and this end has accepted. */
  protected abstract get lastPeerStreamId(): number;

  /**
   * Called for DATA, HEADERS or RST_STREAM on a closed stream. A client tolerates them, since some proxies
   * respond to each late DATA frame with another reset.
   */
  protected closedStreamFrame?(type: number, streamId: number): void;

  /** Called after each SETTINGS frame. @param streamsMax undefined if that frame does not set it. */
  protected settingsApplied?(streamsMax: number | undefined): void;

  protected peerWentAway(_lastStreamId: number, errorCode: number): void {
    if (errorCode !== errorCodes.none) this.#drop(new Error(`the peer sent GOAWAY with error code ${errorCode}`));
    else this.goAway();
  }

  /** Closes the streams above an id. */
  protected closeStreams(lastKeptId: number, resetCode?: number): void {
    for (const stream of this.streams.values()) if (stream.id > lastKeptId) stream.close(resetCode);
  }

  protected sendSettings(settings: Settings, onAcked?: () => void): void {
    this.#unacked.push(onAcked);
    this.sendControl(frameTypes.settings, 0, 0, settingsPayload(settings));
  }

  protected renewCredit(): void {
    if (this.creditBytes < this.connectionWindowBytes) this.grantCredit(this.connectionWindowBytes - this.creditBytes);
  }

  /**
   * Looks up a stream by id.
   * @returns undefined if it is closed.
   * @throws {ProtocolError} if it was never opened.
   */
  protected find(streamId: number): FramedStream | undefined {
    if (streamId > this.lastStreamId || streamId % 2 === 0) throw malformed(`stream ${streamId} was never opened`);
    return this.streams.get(streamId);
  }

  /**
   * Counts a reply that the peer has caused, such as an ack or a reset; call it before sending one.
   * @throws {ProtocolError} for a flood.
   */
  protected countReply(): void {
    if (++this.output.replyCount > repliesMax)
      throw new ProtocolError(errorCodes.enhanceYourCalm, "the peer asks for replies faster than it reads them");
  }

  #read(chunk: Uint8Array): void {
    if (this.error !== undefined) return;
    try {
      this.#reader.read(chunk);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.sendControl(frameTypes.goAway, 0, 0, int32Payload(this.lastPeerStreamId, error.errorCode));
      this.#drop(error);
    }
  }

  /** Drops the connection after an error. The frames so far get one attempt to leave. */
  #drop(error: Error): void {
    this.error ??= error;
    this.#isGoingAway = true;
    this.closeStreams(0);
    setImmediate(() => this.#socket.destroy());
  }

  #nextBuffer(): Uint8Array | undefined {
    const aheadBytes = this.#reader.dataBytesAhead;
    const buffer = aheadBytes < directBytesMin ? undefined : this.#receiving?.nextBuffer();
    if (buffer === undefined || buffer.length < directBytesMin) return undefined;
    return buffer.length > aheadBytes ? buffer.subarray(0, aheadBytes) : buffer;
  }

  #addSendCredit(streamId: number, bytes: number): void {
    if (bytes === 0) throw malformed("a window update is empty");
    if (streamId === 0) {
      this.output.creditBytes = checkedWindow(this.output.creditBytes + bytes);
      return this.output.schedule();
    }
    const stream = this.find(streamId);
    if (stream === undefined) return;
    stream.sendCreditBytes += bytes;
    if (stream.sendCreditBytes > int31Max) return stream.reset(errorCodes.flowControl);
    this.output.wake(stream);
  }

  #applySettings(payload: Uint8Array): void {
    if (payload.length > settingsPerFrameMax * settingBytes)
      throw new ProtocolError(errorCodes.enhanceYourCalm, "a frame has too many settings");
    let [windowBytes, streamsMax] = [this.peerWindowBytes, undefined as number | undefined];
    for (let at = 0; at < payload.length; at += settingBytes) {
      const [id, value] = [readInt16(payload, at), readUint32(payload, at + 2)];
      if (id === settingIds.enablePush && value > 1) throw malformed(`SETTINGS_ENABLE_PUSH cannot be ${value}`);
      if (id === settingIds.streamsMax) streamsMax = value;
      else if (id === settingIds.initialWindow) windowBytes = checkedWindow(value);
      else if (id === settingIds.payloadBytesMax) {
        if (value < payloadBytesDefault || value > payloadBytesMax)
          throw malformed(`frames cannot have ${value} bytes`);
        this.output.payloadBytesMax = value;
      }
    }
    this.countReply();
    this.sendControl(frameTypes.settings, frameFlags.ack, 0);
    // The setting also applies to streams that are already open (RFC 9113, 6.9.2).
    const growthBytes = windowBytes - this.peerWindowBytes;
    this.peerWindowBytes = windowBytes;
    for (const stream of growthBytes === 0 ? [] : this.streams.values()) {
      stream.sendCreditBytes = checkedWindow(stream.sendCreditBytes + growthBytes);
      this.output.wake(stream);
    }
    this.settingsApplied?.(streamsMax);
  }
}

function checkedWindow(bytes: number): number {
  if (bytes > int31Max) throw new ProtocolError(errorCodes.flowControl, "a window is too large");
  return bytes;
}
