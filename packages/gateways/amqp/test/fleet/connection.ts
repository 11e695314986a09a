// An AMQP 0-9-1 connection with one channel, on the runtime's ports. Its frames are amqplib's.

import { createRequire } from "node:module";
import { sleep, type TcpSocket, type Timer } from "@varve/runtime";
import { connectToAnyNode, type FleetPorts } from "../../../../../test/support/protocols/fleet.ts";

type Fields = Readonly<Record<string, unknown>>;

export interface Delivered {
  readonly deliveryTag: number;
  readonly redelivered: boolean;
  readonly headers: Fields;
  readonly body: string;
}

/** The connection has ended, so the outcome of its last call is unknown. */
export class Disconnected extends Error {}

/** The node has closed the channel. The next call opens it again. */
export class ChannelError extends Error {
  readonly code: number;

  constructor({ replyCode, replyText }: Fields) {
    super(String(replyText));
    this.code = replyCode as number;
  }
}

interface Frame {
  readonly id?: number;
  readonly fields?: Fields;
  readonly content?: Buffer;
}

// The package exports only its clients, which use real sockets and timers.
const amqplib = createRequire(createRequire(import.meta.url).resolve("amqplib"));
const methods: Readonly<Record<string, number>> & {
  encodeMethod(id: number, channel: number, fields: Fields): Buffer;
  encodeProperties(id: number, channel: number, size: number, fields: Fields): Buffer;
  info(id: number): { readonly name: string };
} = amqplib("./lib/defs.js");
const frames: {
  readonly PROTOCOL_HEADER: string;
  readonly HEARTBEAT_BUF: Buffer;
  makeBodyFrame(channel: number, payload: Buffer): Buffer;
  parseFrame(bytes: Buffer): { readonly rest: Buffer } | false;
  decodeFrame(frame: object): Frame;
} = amqplib("./lib/frame.js");

const heartbeatSeconds = 3;
/** Without a frame for this long, the client tries another node. */
const silenceMs = 7_000;
const reconnectMs = 300;
/** CONNECTION_FORCED and INTERNAL_ERROR, which a fault can explain. */
const transientCodes = [320, 541];
const clientProperties = { capabilities: { consumer_cancel_notify: true } };

export class Connection {
  delivered: (delivery: Delivered) => void = () => {};
  confirmed: (tag: number, isMultiple: boolean, isAck: boolean) => void = () => {};
  readonly #ports: FleetPorts;
  #socket: TcpSocket | undefined;
  #input: Buffer = Buffer.alloc(0);
  #isChannelOpen = false;
  /** What the current and the next call or `rest` throws. */
  #failure: Error | undefined;
  #waiter: PromiseWithResolvers<Fields> | undefined;
  #partial: Fields | undefined;
  #heardMs = 0;
  #heartbeat: Timer | undefined;

  constructor(ports: FleetPorts) {
    this.#ports = ports;
  }

  /** Runs `work` on a connection to a random node, and again on a new one if that fails, until `isOver`. */
  static async retrying<Result>(
    ports: FleetPorts,
    isOver: () => boolean,
    work: (connection: Connection) => Promise<Result>,
  ): Promise<Result | undefined> {
    for (; !isOver(); await sleep(ports.clock, reconnectMs)) {
      const connection = new Connection(ports);
      try {
        await connection.#open();
        return await work(connection);
      } catch (error) {
        if (!(error instanceof Disconnected)) throw error;
      } finally {
        connection.#end(new Disconnected());
      }
    }
    return undefined;
  }

  /** @param method as amqplib names it, such as "QueueDeclare". @returns the response's fields. */
  async call(method: string, fields: Fields = {}): Promise<Fields> {
    this.#throwFailure();
    if (!this.#isChannelOpen && /^(?!Connection|Channel)/.test(method)) await this.call("ChannelOpen");
    this.send(method, fields);
    return this.#response();
  }

  /** @returns false if the node responds with that channel error. */
  async succeeds(code: number, method: string, fields: Fields): Promise<boolean> {
    try {
      await this.call(method, fields);
      return true;
    } catch (error) {
      if (error instanceof ChannelError && error.code === code) return false;
      throw error;
    }
  }

  send(method: string, fields: Fields = {}): void {
    this.#write(methods.encodeMethod(methods[method]!, method.startsWith("Connection") ? 0 : 1, fields));
  }

  publish(exchange: string, routingKey: string, text: string): void {
    const body = Buffer.from(text);
    this.#write(
      methods.encodeMethod(methods.BasicPublish!, 1, { exchange, routingKey }),
      methods.encodeProperties(methods.BasicProperties!, 1, body.length, { deliveryMode: 2 }),
      frames.makeBodyFrame(1, body),
    );
  }

  /** Waits, and throws as a call does if the node has closed the connection or the channel, or cancelled a consumer. */
  async rest(delayMs: number): Promise<void> {
    await sleep(this.#ports.clock, delayMs);
    this.#throwFailure();
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await this.rest(200);
  }

  async close(): Promise<void> {
    await this.call("ConnectionClose", { replyCode: 200, classId: 0, methodId: 0 });
  }

  async #open(): Promise<void> {
    const events = { data: (chunk: Uint8Array) => this.#read(chunk), closed: () => this.#end(new Disconnected()) };
    this.#socket = await connectToAnyNode(this.#ports, "amqp", events);
    if (this.#socket === undefined) throw new Disconnected();
    this.#heardMs = this.#ports.clock.monotonicMs();
    this.#beatLater();
    this.#write(Buffer.from(frames.PROTOCOL_HEADER));
    await this.#response();
    const response = Buffer.from("\0guest\0guest");
    await this.call("ConnectionStartOk", { clientProperties, mechanism: "PLAIN", response });
    this.send("ConnectionTuneOk", { channelMax: 1, frameMax: 131_072, heartbeat: heartbeatSeconds });
    await this.call("ConnectionOpen", { virtualHost: "/" });
  }

  async #response(): Promise<Fields> {
    this.#throwFailure();
    this.#waiter = Promise.withResolvers();
    const fields = await this.#waiter.promise;
    this.#waiter = undefined;
    if (fields === interrupted) this.#throwFailure();
    return fields;
  }

  #throwFailure(): void {
    const failure = this.#failure;
    if (failure instanceof ChannelError) this.#failure = undefined;
    if (failure !== undefined) throw failure;
  }

  #beatLater(): void {
    const { clock } = this.#ports;
    this.#heartbeat = clock.setTimer(heartbeatSeconds * 500, () => {
      if (clock.monotonicMs() - this.#heardMs > silenceMs) return this.#end(new Disconnected());
      this.#write(frames.HEARTBEAT_BUF);
      this.#beatLater();
    });
  }

  #read(chunk: Uint8Array): void {
    this.#heardMs = this.#ports.clock.monotonicMs();
    this.#input = Buffer.concat([this.#input, chunk]);
    for (let frame = frames.parseFrame(this.#input); frame && this.#socket; frame = frames.parseFrame(this.#input)) {
      this.#input = frame.rest;
      const { id, fields = {}, content } = frames.decodeFrame(frame);
      // Every body is short, and none is empty.
      if (content !== undefined) this.delivered({ headers: {}, ...this.#partial, body: String(content) } as Delivered);
      else if (id !== undefined) this.#handle(methods.info(id).name, fields);
    }
  }

  #handle(method: string, fields: Fields): void {
    if (method === "BasicDeliver") this.#partial = fields;
    else if (method === "BasicProperties") this.#partial = { ...this.#partial, headers: fields.headers ?? {} };
    else if (method === "BasicAck" || method === "BasicNack")
      this.confirmed(fields.deliveryTag as number, fields.multiple as boolean, method === "BasicAck");
    else if (method === "BasicCancel") this.#fail(new ChannelError({ replyCode: 404, replyText: "basic.cancel" }));
    else if (method === "ChannelClose") {
      this.#isChannelOpen = false;
      this.send("ChannelCloseOk");
      this.#fail(new ChannelError(fields));
    } else if (method === "ConnectionClose") {
      const Failure = transientCodes.includes(fields.replyCode as number) ? Disconnected : Error;
      this.#end(new Failure(String(fields.replyText)));
    } else {
      this.#isChannelOpen ||= method === "ChannelOpenOk";
      this.#waiter?.resolve(fields);
    }
  }

  #fail(error: Error): void {
    this.#failure = error;
    this.#waiter?.resolve(interrupted);
  }

  #end(error: Error): void {
    const socket = this.#socket;
    if (socket === undefined) return;
    this.#socket = undefined;
    this.#heartbeat?.cancel();
    socket.destroy();
    this.#fail(error);
  }

  #write(...buffers: Buffer[]): void {
    this.#socket?.write(buffers, () => {});
  }
}

const interrupted: Fields = {};
