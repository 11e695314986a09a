// Promises around rhea, an AMQP 1.0 client.

import rhea, {
  type AmqpError,
  type Connection,
  type ConnectionOptions,
  type Delivery,
  type EventContext,
  type Message,
  type Receiver,
  type ReceiverOptions,
  type Sender,
  type SenderOptions,
  type Source,
} from "rhea";
import { expect, onTestFinished } from "vitest";

export const patience = { timeout: 15_000, interval: 5 };

/** Its message is the error's condition. */
function failureOf(error: unknown): Error {
  const { condition, description } = (error ?? {}) as AmqpError;
  return new Error(`${condition}: ${description}`);
}

abstract class RheaLink<Link extends Sender | Receiver> {
  readonly link: Link;
  /** Resolves when the server detaches, with its error. */
  readonly detached: Promise<Error | undefined>;
  readonly #opened: Promise<unknown>;

  constructor(link: Link) {
    const role = link.is_receiver() ? "receiver" : "sender";
    this.link = link;
    link.on(`${role}_error`, () => {});
    this.#opened = new Promise((resolve) => link.once(`${role}_open`, resolve));
    this.detached = new Promise((resolve) =>
      link.once(`${role}_close`, () => resolve(link.error && failureOf(link.error))),
    );
  }

  async open(): Promise<this> {
    await this.#opened;
    const terminus = this.link.is_receiver() ? this.link.source : this.link.target;
    // rhea wraps the null terminus of a rejected link.
    if (!terminus || (terminus as { value?: unknown }).value === null) throw await this.detached;
    return this;
  }

  /** For good, which ends a durable subscription. */
  close(): Promise<Error | undefined> {
    this.link.close();
    return this.detached;
  }

  detach(): Promise<Error | undefined> {
    this.link.detach();
    return this.detached;
  }
}

export class RheaSender extends RheaLink<Sender> {
  readonly #waiting = new Map<Delivery, (state: Record<string, unknown>) => void>();

  constructor(link: Sender) {
    super(link);
    link.on("settled", ({ delivery }: EventContext) => this.#waiting.get(delivery!)?.(delivery!.remote_state!));
  }

  /** @param message bytes are sent as they are. @returns the outcome's name, or the condition of a rejection. */
  async send(message: Message | Buffer): Promise<string> {
    const state = await this.exchange(message);
    const { composite_type } = state.constructor as { composite_type?: string };
    return (state.error as AmqpError | undefined)?.condition ?? composite_type!;
  }

  async sendAll(bodies: readonly string[], fields: Partial<Message> = {}): Promise<void> {
    const outcomes = await Promise.all(bodies.map((body) => this.send({ durable: true, ...fields, body })));
    expect(outcomes).toEqual(bodies.map(() => "accepted"));
  }

  /** @returns the delivery's final state. */
  async exchange(message: Message | Buffer): Promise<Record<string, unknown>> {
    const delivery = Buffer.isBuffer(message) ? this.link.send(message, undefined, 0) : this.link.send(message);
    const failed = this.detached.then((error) => Promise.reject(error));
    return Promise.race([
      new Promise<Record<string, unknown>>((resolve) => this.#waiting.set(delivery, resolve)),
      failed,
    ]);
  }
}

export class RheaReceiver extends RheaLink<Receiver> {
  readonly received: { readonly message: Message; readonly delivery: Delivery }[] = [];
  #taken = 0;

  constructor(link: Receiver) {
    super(link);
    link.on("message", ({ message, delivery }: EventContext) =>
      this.received.push({ message: message!, delivery: delivery! }),
    );
  }

  get bodies(): unknown[] {
    return this.received.map(({ message }) => message.body);
  }

  async next(): Promise<{ readonly message: Message; readonly delivery: Delivery }> {
    await expect.poll(() => this.received.length, patience).toBeGreaterThan(this.#taken);
    return this.received[this.#taken++]!;
  }

  async expectBodies(bodies: readonly unknown[]): Promise<void> {
    await expect.poll(() => this.bodies, patience).toEqual(bodies);
  }

  /** Adds credit that exceeds what the queue has, and resolves once the server has given back the rest. */
  async drain(credit: number): Promise<void> {
    const drained = new Promise((resolve) => this.link.once("receiver_drained", resolve));
    this.link.drain = true;
    this.link.add_credit(credit);
    await drained;
    this.link.drain = false;
  }
}

export class RheaClient {
  readonly connection: Connection;
  /** Resolves when the connection ends, with the server's error. */
  readonly closed: Promise<Error | undefined>;

  private constructor(connection: Connection) {
    this.connection = connection;
    connection.on("connection_error", () => {});
    this.closed = new Promise((resolve) => {
      connection.once("connection_close", () => resolve(connection.error && failureOf(connection.error)));
      connection.on("disconnected", () => resolve(new Error("disconnected")));
    });
  }

  /** It closes when the test ends. */
  static async connect(port: number, options: Partial<ConnectionOptions> = {}): Promise<RheaClient> {
    const container = rhea.create_container();
    const all = { host: "127.0.0.1", port, reconnect: false, tcp_no_delay: true, ...options } as ConnectionOptions;
    const client = new RheaClient(container.connect(all));
    onTestFinished(() => client.close());
    const failed = client.closed.then((error) => Promise.reject(error));
    await Promise.race([new Promise((resolve) => client.connection.once("connection_open", resolve)), failed]);
    return client;
  }

  sender(options: SenderOptions | string = { target: {} as Source }): Promise<RheaSender> {
    return new RheaSender(this.connection.open_sender(options)).open();
  }

  receiver(options: ReceiverOptions | string): Promise<RheaReceiver> {
    return new RheaReceiver(this.connection.open_receiver(options)).open();
  }

  async close(): Promise<void> {
    this.connection.close();
    await this.closed;
  }

  /** Without a close frame. */
  destroy(): void {
    this.connection.socket.destroy(new Error("destroyed by the test"));
  }
}
