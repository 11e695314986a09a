// The server's end of a connection with Varve's own HTTP/2 framing.

import type { Socket } from "node:net";
import {
  errorCodes,
  type Headers,
  initialWindowBytes,
  type ServerSession,
  type ServerSessionOptions,
} from "../session.ts";
import { frameTypes, int32Payload, malformed, ProtocolError, payloadBytesMax, settingIds } from "./frames.ts";
import { checkRequestHeaders } from "./request-headers.ts";
import { FramedSession } from "./session.ts";
import { FramedStream } from "./stream.ts";

export class FramedServerSession extends FramedSession implements ServerSession {
  readonly #options: ServerSessionOptions;
  #streamsMax: number;
  #lastAcceptedId = 0;

  /**
   * Starts a server's HTTP/2 session.
   * @param socket its next byte follows the client's preface.
   */
  constructor(socket: Socket, options: ServerSessionOptions) {
    super(socket);
    this.#options = options;
    this.#streamsMax = options.streamsMax;
    this.sendSettings([
      [settingIds.streamsMax, options.streamsMax],
      [settingIds.payloadBytesMax, payloadBytesMax],
    ]);
  }

  holdCredit(): void {
    this.connectionWindowBytes = 0;
  }

  releaseCredit(): void {
    this.connectionWindowBytes = initialWindowBytes;
    this.renewCredit();
  }

  limitStreams(streamsMax: number): void {
    this.#streamsMax = streamsMax;
    this.sendSettings([[settingIds.streamsMax, streamsMax]]);
  }

  widen(streamBytes: number, connectionBytes: number, onAcked: () => void): void {
    // A smaller window would have to wait for the peer's ack.
    this.streamWindowBytes = Math.max(streamBytes, initialWindowBytes);
    this.connectionWindowBytes = Math.max(connectionBytes, initialWindowBytes);
    this.renewCredit();
    this.sendSettings([[settingIds.initialWindow, this.streamWindowBytes]], onAcked);
  }

  headers(streamId: number, headers: Headers, isEndOfStream: boolean): void {
    const isNew = streamId > this.lastStreamId && streamId % 2 === 1;
    const stream = isNew ? this.#accept(streamId, headers) : this.find(streamId);
    if (stream === undefined) return this.closedStreamFrame(frameTypes.headers, streamId);
    if (stream.hasInputEnded)
      throw new ProtocolError(errorCodes.streamClosed, "headers follow the end of their stream");
    // gRPC has no use for a request's trailers.
    if (!isNew && (!isEndOfStream || Object.keys(headers).some((name) => name.startsWith(":"))))
      throw malformed("a stream has repeated headers");
    if (isEndOfStream) stream.receiveEnd();
  }

  override remove(stream: FramedStream): void {
    super.remove(stream);
    if (stream.resetCode !== undefined) this.#options.onReset();
  }

  protected get lastPeerStreamId(): number {
    return this.#lastAcceptedId;
  }

  protected override closedStreamFrame(type: number, streamId: number): void {
    if (type !== frameTypes.reset && streamId > this.lastAbandonedId)
      throw new ProtocolError(errorCodes.streamClosed, `the peer has used stream ${streamId} after closing it`);
    // Flow control covers data.
    if (type !== frameTypes.data) this.ignored();
  }

  #accept(streamId: number, headers: Headers): FramedStream | undefined {
    checkRequestHeaders(headers);
    this.lastStreamId = streamId;
    // The GOAWAY tells the client that this stream was not processed.
    if (this.isClosing) {
      this.lastAbandonedId = streamId;
      return undefined;
    }
    if (this.streams.size >= this.#streamsMax) {
      this.countReply();
      this.sendControl(frameTypes.reset, 0, streamId, int32Payload(errorCodes.refusedStream));
      this.#options.onReset();
      return undefined;
    }
    const stream = new FramedStream(this);
    stream.id = streamId;
    stream.sendCreditBytes = this.peerWindowBytes;
    this.#lastAcceptedId = streamId;
    this.streams.set(streamId, stream);
    this.#options.onStream(stream, headers);
    return stream;
  }
}
