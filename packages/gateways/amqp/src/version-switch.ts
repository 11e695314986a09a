// Reads a connection's protocol header, and passes everything on to the session of that version.

import type { CloseReason, Connection, ConnectionHandler } from "@varve/listener";
import { subjectOfBytes } from "@varve/model";
import { handshakeMsMax } from "./limits.ts";
import type { AmqpNode } from "./node.ts";
import { Amqp10Session } from "./v10/connection.ts";
import { Amqp091Session } from "./v091/session.ts";

const headerBytes = 8;
const header091 = Uint8Array.of(0x41, 0x4d, 0x51, 0x50, 0, 0, 9, 1);
/** The protocol headers that select AMQP 0-9-1. The second is that of 0-9, which older clients send for 0-9-1 too. */
const headers091 = ["AMQP\x00\x00\x09\x01", "AMQP\x01\x01\x00\x09"];

export class VersionSwitch implements ConnectionHandler {
  readonly #node: AmqpNode;
  readonly #connection: Connection;
  #session: ConnectionHandler | undefined;

  constructor(node: AmqpNode, connection: Connection) {
    this.#node = node;
    this.#connection = connection;
    connection.setIdleTimeout(handshakeMsMax, { isHandshake: true });
  }

  get prefersLargeReads(): boolean {
    return this.#session?.prefersLargeReads === true;
  }

  receive(bytes: Uint8Array): number {
    if (this.#session !== undefined) return this.#session.receive(bytes);
    const header = subjectOfBytes(bytes.subarray(0, headerBytes));
    if (header.length < headerBytes && "AMQP".startsWith(header.slice(0, 4))) return 0;
    if (headers091.includes(header)) {
      this.#session = new Amqp091Session(this.#node, this.#connection);
      return headerBytes + this.#session.receive(bytes.subarray(headerBytes));
    }
    // The byte after the name chooses between AMQP itself, TLS and SASL.
    if (header.startsWith("AMQP") && header.slice(5) === "\x01\x00\x00") {
      this.#session = new Amqp10Session(this.#node, this.#connection);
      return this.#session.receive(bytes);
    }
    this.#connection.send(header091);
    this.#connection.close("the client did not start with the protocol header of AMQP 0-9-1 or 1.0");
    return bytes.length;
  }

  arrived(chunk: Uint8Array, waitingBytes: number): void {
    this.#session?.arrived?.(chunk, waitingBytes);
  }

  writable(): void {
    this.#session?.writable?.();
  }

  inputEnded(): void {
    if (this.#session?.inputEnded === undefined) this.#connection.close();
    else this.#session.inputEnded();
  }

  drain(): void {
    if (this.#session === undefined) this.#connection.close();
    else this.#session.drain();
  }

  closing(reason: CloseReason): void {
    this.#session?.closing(reason);
  }

  closed(): void {
    this.#session?.closed();
  }
}
