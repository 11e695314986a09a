// The fixture of the scenarios that use the model of AMQP and STOMP directly, as their protocols would.

import {
  type BindingSpec,
  type Consumer,
  type ConsumerOptions,
  type Delivery,
  type ExchangeError,
  type Exchanges,
  exchangeApiOf,
  exchangesOf,
  type HeaderTable,
  type HeaderValue,
  type HostSession,
  type Message,
  type PublishResult,
  type QueueCounts,
  type QueueSpec,
  reapExchanges,
  type Sender,
} from "@varve/gateway-exchanges";
import {
  type CallerOptions,
  callerOf,
  type GatewayWorld,
  type GatewayWorldOptions,
  inGatewayWorld,
} from "../../../../../test/sim/scenarios/gateway-world.ts";

export interface ExchangesWorld extends GatewayWorld {
  exchanges(nodeId: number): Exchanges;
  open(nodeId: number, options?: CallerOptions & { readonly virtualHost?: string }): Promise<TestClient>;
}

export function inExchangesWorld(
  options: GatewayWorldOptions,
  scenario: (fixture: ExchangesWorld) => Promise<void>,
): Promise<void> {
  return inGatewayWorld(
    { ...options, modules: { exchanges: { exchangeApiOf, reapExchanges } }, onStart: exchangesOf },
    (fixture) => {
      const exchanges = (nodeId: number) => exchangesOf(fixture.context(nodeId));
      return scenario({
        ...fixture,
        exchanges,
        async open(nodeId, { virtualHost = "/", ...caller } = {}) {
          const losses: ExchangeError[] = [];
          const hooks = { hold: () => () => {}, lost: (error: ExchangeError) => void losses.push(error) };
          const opened = exchanges(nodeId).open(callerOf({ protocol: "amqp", ...caller }), virtualHost, hooks);
          return new TestClient(await fixture.run(opened), losses);
        },
      });
    },
  );
}

type Arguments = Readonly<Record<string, HeaderValue>>;

export function tableOf(values: Arguments = {}): HeaderTable {
  return Object.entries(values);
}

export function messageOf(exchange: string, routingKey: string, text: string, more: Partial<Message> = {}): Message {
  return { body: new TextEncoder().encode(text), exchange, routingKey, properties: {}, headers: [], ...more };
}

/** Takes messages without limit and, unless told otherwise, accepts them. */
export class TestConsumer {
  readonly received: { readonly message: Message; readonly delivery: Delivery }[] = [];
  readonly cancels: ExchangeError[] = [];
  handle!: Consumer;
  accepts = true;

  get texts(): string[] {
    return this.received.map(({ message }) => new TextDecoder().decode(message.body));
  }

  credit(): number {
    return 1_000;
  }

  deliver(message: Message, delivery: Delivery): void {
    this.received.push({ message, delivery });
    if (this.accepts) delivery.settle("accept");
  }

  cancelled(error: ExchangeError): void {
    this.cancels.push(error);
  }
}

/** A session with defaults for its calls. Pass each promise to `run`. */
export class TestClient {
  readonly session: HostSession;
  readonly sender: Sender;
  /** The calls of `SessionOptions.lost`. */
  readonly losses: readonly ExchangeError[];

  constructor(session: HostSession, losses: readonly ExchangeError[]) {
    this.session = session;
    this.sender = session.sender();
    this.losses = losses;
  }

  exchange(name: string, type: string, values?: Arguments, isAutoDelete = false): Promise<void> {
    const flags = { isDurable: true, isAutoDelete, isInternal: false };
    return this.session.declareExchange({ name, type, ...flags, arguments: tableOf(values) });
  }

  queue(name: string, flags: Partial<QueueSpec> = {}, values?: Arguments): Promise<QueueCounts> {
    const defaults = { isDurable: true, isExclusive: false, isAutoDelete: false };
    return this.session.declareQueue({ name, ...defaults, arguments: tableOf(values), ...flags });
  }

  bind(source: string, destination: string, routingKey = "", more: Partial<BindingSpec> = {}): Promise<void> {
    return this.session.bind({ source, destination, destinationKind: "queue", routingKey, arguments: [], ...more });
  }

  unbind(source: string, destination: string, routingKey = ""): Promise<void> {
    return this.session.unbind({ source, destination, destinationKind: "queue", routingKey, arguments: [] });
  }

  deleteQueue(name: string, conditions: { ifUnused?: boolean; ifEmpty?: boolean } = {}): Promise<number> {
    return this.session.deleteQueue(name, { ifUnused: false, ifEmpty: false, ...conditions });
  }

  publish(exchange: string, routingKey: string, text: string, more?: Partial<Message>): Promise<PublishResult> {
    return new Promise((resolve) => this.sender.publish(messageOf(exchange, routingKey, text, more), resolve));
  }

  async consume(queue: string, options: ConsumerOptions & { readonly accepts?: boolean } = {}): Promise<TestConsumer> {
    const consumer = new TestConsumer();
    consumer.accepts = options.accepts ?? true;
    consumer.handle = await this.session.consume(queue, consumer, options);
    consumer.handle.wake();
    return consumer;
  }
}
