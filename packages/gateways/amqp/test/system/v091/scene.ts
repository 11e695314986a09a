// One amqplib scenario's connections and names. Scenarios run side by side, so none shares a name.

import { setTimeout as sleep } from "node:timers/promises";
import { type Channel, type ChannelModel, type ConfirmChannel, connect, type Message, type Options } from "amqplib";
import { expect, test, vi } from "vitest";
import type { Server } from "./servers.ts";

export interface Collected {
  readonly messages: Message[];
  readonly texts: string[];
  readonly consumerTag: string;
  isCancelled: boolean;
}

export interface CloseError {
  readonly code: number;
  readonly message: string;
  readonly classId: number;
  readonly methodId: number;
}

let lastScene = 0;

export class Scene {
  readonly isVarve: boolean;
  readonly #urls: readonly string[];
  readonly #prefix = `s${++lastScene}`;
  readonly #connections: ChannelModel[] = [];
  /** On the first node. */
  publisher!: ConfirmChannel;
  /** On the second node. */
  consumer!: Channel;

  constructor({ isVarve, urls }: Server) {
    this.isVarve = isVarve;
    this.#urls = urls;
  }

  name(suffix: string): string {
    return `${this.#prefix}-${suffix}`;
  }

  /** @param node from 0. */
  async connect(node: number, query = ""): Promise<ChannelModel> {
    const connection = await connect(this.#urls[node] + query, { noDelay: true });
    this.#connections.push(connection.on("error", () => {}));
    return connection;
  }

  async channel(node: number): Promise<ConfirmChannel> {
    return (await (await this.connect(node)).createConfirmChannel()).on("error", () => {});
  }

  /** Declares a durable queue. */
  async queue(suffix = "q", args: object = {}): Promise<string> {
    return (await this.publisher.assertQueue(this.name(suffix), { arguments: args })).queue;
  }

  /** Declares a queue of the consumer's connection. */
  async exclusiveQueue(): Promise<string> {
    return (await this.consumer.assertQueue("", { exclusive: true, durable: false })).queue;
  }

  async exchange(type: string, options: Options.AssertExchange = {}, suffix = type): Promise<string> {
    await this.publisher.assertExchange(this.name(suffix), type, options);
    return this.name(suffix);
  }

  /** Resolves once all are confirmed. */
  send(queue: string, texts: readonly string[], options?: Options.Publish): Promise<void> {
    for (const text of texts) this.publisher.sendToQueue(queue, Buffer.from(text), options);
    return this.publisher.waitForConfirms();
  }

  /** The body is the routing key. */
  publish(exchange: string, keys: readonly string[], options?: Options.Publish): Promise<void> {
    for (const key of keys) this.publisher.publish(exchange, key, Buffer.from(key), options);
    return this.publisher.waitForConfirms();
  }

  async collect(queue: string, options: Options.Consume = {}, channel = this.consumer): Promise<Collected> {
    const collected = { messages: [] as Message[], texts: [] as string[], consumerTag: "", isCancelled: false };
    const consume = (message: Message | null) => {
      if (message === null) collected.isCancelled = true;
      else if (collected.messages.push(message)) collected.texts.push(message.content.toString());
    };
    return Object.assign(collected, await channel.consume(queue, consume, options));
  }

  /** Takes all ready messages. */
  async takeAll(queue: string): Promise<string[]> {
    const texts = [];
    for (;;) {
      const next = await this.consumer.get(queue, { noAck: true });
      if (next === false) return texts;
      texts.push(next.content.toString());
    }
  }

  /** Runs `act` on a new channel, which the server must close. Its connection must stay usable. */
  async channelError(act: (channel: ConfirmChannel) => unknown): Promise<CloseError> {
    const connection = await this.connect(2);
    const channel = await connection.createConfirmChannel();
    const failed = new Promise<CloseError>((resolve) => channel.on("error", resolve));
    await Promise.resolve(act(channel)).catch(() => {});
    const { code, message, classId, methodId } = await failed;
    await (await connection.createChannel()).checkExchange("amq.direct");
    return { code, message, classId, methodId };
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#connections.map((connection) => connection.close()));
  }
}

export type Scenario = (name: string, run: (scene: Scene) => Promise<void>) => void;

export function scenariosOf(server: Server): Scenario {
  return (name, run) =>
    test.concurrent(name, { timeout: 60_000 }, async ({ onTestFinished }) => {
      const scene = new Scene(server);
      onTestFinished(() => scene.close());
      [scene.publisher, scene.consumer] = await Promise.all([scene.channel(0), scene.channel(1)]);
      await run(scene);
    });
}

/** Waits until the value is the expected one. */
export function eventually(read: () => unknown, expected: unknown): Promise<void> {
  return vi.waitFor(async () => expect(await read()).toEqual(expected), { timeout: 30_000, interval: 10 });
}

/** As `eventually`, and nothing more arrives just after. */
export async function exactly(read: () => unknown, expected: unknown): Promise<void> {
  await eventually(read, expected);
  await sleep(150);
  expect(await read()).toEqual(expected);
}

export function numbers(count: number): string[] {
  return Array.from({ length: count }, (_, at) => String(at));
}
