// The frames that a connection sends: methods, messages and heartbeats.

import type { Message } from "@varve/gateway-exchanges";
import type { Connection } from "@varve/listener";
import type { Clock, Timer } from "@varve/runtime";
import { type AmqpError, preconditionFailed } from "./errors.ts";
import { frameBytesMax } from "./limits.ts";
import { type Fields, type MethodName, methodFrame, methodId } from "./methods.ts";
import { frameEnd, frameOverheadBytes, frameTypes, Writer } from "./wire.ts";

export const basicClassId = 60;
/** The size of the class, weight and body size fields that start a content header. */
const contentHeaderStartBytes = 12;
const deliverId = methodId("basic.deliver");
const heartbeatFrame = Uint8Array.of(frameTypes.heartbeat, 0, 0, 0, 0, 0, 0, frameEnd);
const frameEndByte = Uint8Array.of(frameEnd);
const writer = new Writer();

export class Output {
  /** The largest frame size, as negotiated with the client. */
  frameBytesMax: number = frameBytesMax;
  /** Whether the socket is full because the client has yet to read earlier frames. The session clears this flag. */
  isBehind = false;
  readonly #connection: Connection;
  #isEnded = false;
  #hasSent = false;
  #heartbeat: Timer | undefined;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  method<Name extends MethodName>(channel: number, name: Name, fields: Fields<Name>): void {
    this.#send(methodFrame(channel, name, fields));
  }

  /** Writes a `basic.deliver` and its content directly, without going through the table of methods. */
  deliver(
    channel: number,
    consumerTag: string,
    deliveryTag: number,
    isRedelivered: boolean,
    message: Message,
    properties: Uint8Array,
  ): void {
    const mark = writer.startFrame(frameTypes.method, channel);
    writer.long(deliverId);
    writer.shortString(consumerTag);
    writer.longLong(deliveryTag);
    writer.octet(isRedelivered ? 1 : 0);
    writer.shortString(message.exchange);
    writer.shortString(message.routingKey);
    writer.endFrame(mark);
    this.content(channel, properties, message.body);
  }

  /**
   * Returns an error if a message's properties exceed the client's frame size, since a content header cannot be
   * split. A client with the largest `frame_max` gets every header, since it could not ask for more.
   */
  checkProperties(properties: Uint8Array): AmqpError | undefined {
    const bytes = frameOverheadBytes + contentHeaderStartBytes + properties.length;
    if (bytes <= this.frameBytesMax || this.frameBytesMax === frameBytesMax) return undefined;
    const need = `a message's properties and headers need a frame of ${bytes} bytes`;
    return preconditionFailed(`${need}, but frame_max is ${this.frameBytesMax}; connect with ${frameBytesMax}`);
  }

  /**
   * Writes a message's content header and body frames.
   * @param body must not change afterwards.
   */
  content(channel: number, properties: Uint8Array, body: Uint8Array): void {
    const mark = writer.startFrame(frameTypes.header, channel);
    writer.short(basicClassId);
    writer.short(0);
    writer.longLong(body.length);
    writer.raw(properties);
    writer.endFrame(mark);
    if (body.length === 0) return this.#send(writer.take());
    const partBytesMax = this.frameBytesMax - frameOverheadBytes;
    for (let at = 0; at < body.length; at += partBytesMax) {
      const part = body.length <= partBytesMax ? body : body.subarray(at, at + partBytesMax);
      writer.octet(frameTypes.body);
      writer.short(channel);
      writer.long(part.length);
      this.#send(writer.take());
      this.#send(part);
      this.#send(frameEndByte);
    }
  }

  /** Sends a heartbeat after each interval without another frame. */
  startHeartbeats(clock: Clock, intervalMs: number): void {
    this.#hasSent = false;
    this.#heartbeat = clock.setTimer(intervalMs, () => {
      if (!this.#hasSent) this.#send(heartbeatFrame);
      this.startHeartbeats(clock, intervalMs);
    });
  }

  /** Writes the queued frames now instead of at the end of the turn. */
  flush(): void {
    this.#connection.flush();
  }

  /** Ends the output, so that all later frames are dropped. */
  end(): void {
    this.#isEnded = true;
    this.#heartbeat?.cancel();
  }

  #send(bytes: Uint8Array): void {
    this.#hasSent = true;
    if (!this.#isEnded && !this.#connection.send(bytes)) this.isBehind = true;
  }
}
