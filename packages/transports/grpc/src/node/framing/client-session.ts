// The client's end of a connection with Varve's own HTTP/2 framing. It works with any HTTP/2 server.

import type { Socket } from "node:net";
import { errorCodes, type Headers } from "../session.ts";
import { dataWindowBytes, streamsPerConnectionWindow } from "../settings.ts";
import { clientPreface, int31Max, payloadBytesMax, settingIds } from "./frames.ts";
import { FramedSession } from "./session.ts";
import { FramedStream } from "./stream.ts";

/** The limit on concurrent streams that is assumed until the server's settings arrive. Source: RFC 9113, 6.5.2. */
const streamsMaxAtFirst = 100;

export class FramedClientSession extends FramedSession {
  /** The streams that exceed the server's limit, oldest first, with their headers. */
  readonly #waiting = new Map<FramedStream, Headers>();
  #streamsMax = streamsMaxAtFirst;
  #onSettings: (() => void) | undefined;

  /**
   * Starts a client's HTTP/2 session.
   * @param socket may still be connecting.
   * @param onSettings called when the server has first spoken.
   */
  constructor(socket: Socket, onSettings: () => void) {
    super(socket);
    this.#onSettings = onSettings;
    this.streamWindowBytes = dataWindowBytes;
    this.connectionWindowBytes = dataWindowBytes * streamsPerConnectionWindow;
    this.output.frames.bytes(clientPreface);
    this.sendSettings([
      [settingIds.ownFraming, 1],
      [settingIds.enablePush, 0],
      [settingIds.initialWindow, dataWindowBytes],
      [settingIds.payloadBytesMax, payloadBytesMax],
    ]);
    this.renewCredit();
  }

  /** Opens a stream with these request headers. The session must not be closing. */
  request(headers: Headers): FramedStream {
    const stream = new FramedStream(this);
    this.#waiting.set(stream, headers);
    this.#openWaiting();
    return stream;
  }

  headers(streamId: number, headers: Headers, isEndOfStream: boolean): void {
    const stream = this.find(streamId);
    if (stream === undefined || stream.hasInputEnded) return;
    stream.receiveHeaders(headers);
    if (isEndOfStream) stream.receiveEnd();
  }

  override goAway(): void {
    super.goAway();
    this.closeStreams(int31Max, errorCodes.refusedStream);
  }

  override remove(stream: FramedStream): void {
    super.remove(stream);
    this.#waiting.delete(stream);
    this.#openWaiting();
  }

  protected get lastPeerStreamId(): number {
    return 0;
  }

  protected override settingsApplied(streamsMax: number | undefined): void {
    this.#streamsMax = streamsMax ?? (this.#onSettings === undefined ? this.#streamsMax : Number.POSITIVE_INFINITY);
    this.#onSettings?.();
    this.#onSettings = undefined;
    this.#openWaiting();
  }

  protected override peerWentAway(lastStreamId: number, errorCode: number): void {
    super.peerWentAway(lastStreamId, errorCode);
    this.closeStreams(lastStreamId, errorCodes.refusedStream);
  }

  protected override closeStreams(lastKeptId: number, resetCode?: number): void {
    for (const stream of this.#waiting.keys()) stream.close(resetCode);
    super.closeStreams(lastKeptId, resetCode);
  }

  #openWaiting(): void {
    for (const [stream, headers] of this.#waiting) {
      if (this.streams.size >= this.#streamsMax || this.isClosing) return;
      this.#waiting.delete(stream);
      this.lastStreamId += this.lastStreamId === 0 ? 1 : 2;
      stream.id = this.lastStreamId;
      stream.sendCreditBytes = this.peerWindowBytes;
      this.streams.set(stream.id, stream);
      this.output.frames.headers(stream.id, headers, false);
      this.output.schedule();
      this.output.wake(stream);
      if (stream.id === int31Max) this.goAway();
    }
  }
}
