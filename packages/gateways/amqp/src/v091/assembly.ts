// Joins the method, header and body frames of a channel's `basic.publish`.

import type { Buffers } from "./buffers.ts";
import { AmqpError, preconditionFailed } from "./errors.ts";
import { commandOverheadBytes } from "./limits.ts";
import type { Publication } from "./mapping.ts";
import { basicClassId } from "./output.ts";
import type { Reader } from "./wire.ts";

const empty = new Uint8Array(0);
/**
 * The encoded properties of the last message on any channel. Messages with equal properties share this array, so
 * it is decoded and routed once.
 */
let lastProperties: Uint8Array = empty;

/** Assembles a published message from its method, header and body frames. Throws `AmqpError` or `PoolError`. */
export class Assembly {
  expects: "method" | "header" | "body" = "method";
  readonly #buffers: Buffers;
  readonly #bodyBytesMax: number;
  #exchange = "";
  #routingKey = "";
  #isMandatory = false;
  #properties: Uint8Array = empty;
  #body: Uint8Array = empty;
  #bodyBytes = 0;
  #filledBytes = 0;
  #pooledBytes = 0;

  constructor(buffers: Buffers, bodyBytesMax: number) {
    this.#buffers = buffers;
    this.#bodyBytesMax = bodyBytesMax;
  }

  /**
   * Starts a message at its `basic.publish` frame.
   * @param reader is positioned at the method's fields.
   */
  start(reader: Reader): void {
    reader.advance(2);
    this.#exchange = reader.shortString(this.#exchange);
    this.#routingKey = reader.shortString(this.#routingKey);
    const bits = reader.uint8();
    if (bits & 2) throw new AmqpError("NOT_IMPLEMENTED", "immediate=true");
    this.#isMandatory = (bits & 1) === 1;
    this.expects = "header";
  }

  /**
   * Reads a message's content header frame.
   * @param nextBodyBytes the size of the next frame, if it is a body frame of this channel that has arrived.
   */
  header(reader: Reader, nextBodyBytes: number): Publication | undefined {
    if (this.expects !== "header" || reader.uint16() !== basicClassId) throw this.unexpected("content header");
    reader.advance(2);
    const bodyBytes = reader.longLong();
    this.#bodyBytes = bodyBytes;
    this.expects = "body";
    if (bodyBytes > this.#bodyBytesMax) return undefined;
    lastProperties = reader.rest(lastProperties);
    this.#properties = lastProperties;
    if (bodyBytes === 0) return this.#finish(empty);
    if (nextBodyBytes === bodyBytes) return undefined;
    const pooledBytes = bodyBytes + this.#properties.length + commandOverheadBytes;
    this.#buffers.take(pooledBytes);
    this.#pooledBytes = pooledBytes;
    // A view would keep the whole read in memory.
    lastProperties = own(lastProperties);
    this.#properties = lastProperties;
    return undefined;
  }

  body(part: Uint8Array): Publication | undefined {
    if (this.expects !== "body") throw this.unexpected("content body");
    if (this.#filledBytes + part.length > this.#bodyBytes)
      throw new AmqpError("FRAME_ERROR", `a body is longer than the ${this.#bodyBytes} bytes that its header states`);
    if (this.#bodyBytes > this.#bodyBytesMax) return void this.#skip(part);
    if (part.length === this.#bodyBytes) return this.#finish(part);
    if (this.#body === empty) this.#body = new Uint8Array(this.#bodyBytes);
    this.#body.set(part, this.#filledBytes);
    this.#filledBytes += part.length;
    return this.#filledBytes === this.#bodyBytes ? this.#finish(this.#body) : undefined;
  }

  unexpected(frame: string): AmqpError {
    const expected = this.expects === "method" ? "method frame" : `content ${this.expects} for class 60`;
    return new AmqpError("UNEXPECTED_FRAME", `expected ${expected}, got ${frame} frame instead`);
  }

  discard(): void {
    this.#buffers.release(this.#pooledBytes);
    this.#pooledBytes = 0;
    this.#filledBytes = 0;
    this.#properties = empty;
    this.#body = empty;
    this.expects = "method";
  }

  /**
   * Discards a body frame of a rejected message. The error is raised only at the body's end, since amqplib would
   * reuse the channel's number while it is still sending.
   */
  #skip(part: Uint8Array): void {
    this.#filledBytes += part.length;
    if (this.#filledBytes < this.#bodyBytes) return;
    throw preconditionFailed(
      `message size ${this.#bodyBytes} is larger than configured max size ${this.#bodyBytesMax}`,
    );
  }

  #finish(body: Uint8Array): Publication {
    const properties = this.#properties;
    this.discard();
    return {
      name: "basic.publish",
      exchange: this.#exchange,
      routingKey: this.#routingKey,
      isMandatory: this.#isMandatory,
      properties,
      body,
    };
  }
}

export function bufferedBytesOf({ properties, body }: Publication): number {
  return properties.length + body.length + commandOverheadBytes;
}

/** Copies a published message, so that it keeps no socket read buffer in memory. */
export function detached(publication: Publication): Publication {
  return { ...publication, properties: own(publication.properties), body: own(publication.body) };
}

function own(bytes: Uint8Array): Uint8Array {
  return bytes.length === bytes.buffer.byteLength ? bytes : new Uint8Array(bytes);
}
