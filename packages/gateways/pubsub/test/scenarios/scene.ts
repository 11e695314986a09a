// Three simulated nodes that serve Pub/Sub with access control, and calls that run the simulation.

import { afterEach } from "vitest";
import { superUser } from "../../../../../test/sim/security/plan.ts";
import { password, Stage } from "../../../../../test/support/protocols/stage.ts";
import { type Fields, PubSubClient, type Received, type RpcError, subscriptionOf, topicOf } from "../driver.ts";

export class Scene {
  readonly stage: Stage;
  readonly #clients: PubSubClient[] = [];
  readonly #roots = new Map<number, PubSubClient>();

  private constructor(stage: Stage) {
    this.stage = stage;
  }

  static async start(): Promise<Scene> {
    const config = {
      "access.control": "enforce",
      "pubsub.push.allowed.hosts": ["hooks.test"],
      "log.retention.check.interval.ms": 2_000,
    } as const;
    const scene = new Scene(await Stage.start(3, config, ["pubsub"]));
    afterEach(() => {
      scene.#roots.clear();
      for (const client of scene.#clients.splice(0)) void client.close();
    });
    return scene;
  }

  /** The super user's client of a node. */
  root(node = 1): PubSubClient {
    const client = this.#roots.get(node) ?? this.connect(superUser.username, node, superUser.password);
    this.#roots.set(node, client);
    return client;
  }

  connect(user: string, node = 1, secret: string = password): PubSubClient {
    const { network } = this.stage.world.node(this.stage.name("client")).ports;
    this.#clients.push(new PubSubClient(network, `n${node}:8085`, { id: user, secret }));
    return this.#clients.at(-1)!;
  }

  call(method: string, request: Fields | Uint8Array, client: PubSubClient = this.root()): Promise<Fields> {
    return this.stage.run(client.call(method, request));
  }

  /** "OK", or the status and its message. */
  outcome(method: string, request: Fields | Uint8Array, client: PubSubClient = this.root()): Promise<string> {
    const failed = ({ message }: RpcError) => message;
    return this.stage.run(client.call(method, request).then(() => "OK", failed));
  }

  async topic(fields: Fields = {}): Promise<string> {
    return (await this.call("CreateTopic", { name: topicOf(this.stage.name("topic")), ...fields })).name;
  }

  async subscribe(topic: string, fields: Fields = {}): Promise<string> {
    const name = subscriptionOf(this.stage.name("sub"));
    return (await this.call("CreateSubscription", { name, topic, ...fields })).name;
  }

  /** A new topic with one subscription, to which `texts` were published. */
  async backlog(texts: readonly string[], fields: Fields = {}, message: Fields = {}) {
    const topic = await this.topic();
    const subscription = await this.subscribe(topic, fields);
    if (texts.length > 0) await this.publish(topic, texts, message);
    return { topic, subscription };
  }

  publish(topic: string, texts: readonly string[], fields?: Fields): Promise<string[]> {
    return this.stage.run(this.root(2).publish(topic, texts, fields));
  }

  /** What is ready now. */
  pull(subscription: string, maxMessages = 100): Promise<Received[]> {
    return this.stage.run(this.root().pull(subscription, maxMessages, true));
  }

  /** Through another node than `pull`, as is `modifyDeadline`. */
  ack(subscription: string, messages: readonly Received[]): Promise<void> {
    return this.stage.run(this.root(3).ack(subscription, messages));
  }

  modifyDeadline(subscription: string, messages: readonly Received[], seconds: number): Promise<void> {
    return this.stage.run(this.root(3).modifyDeadline(subscription, messages, seconds));
  }

  /** Pulls what is ready, and acks it. */
  async take(subscription: string): Promise<string[]> {
    const messages = await this.pull(subscription);
    if (messages.length > 0) await this.ack(subscription, messages);
    return textsOf(messages);
  }

  pass(ms: number): Promise<void> {
    return this.stage.world.runFor(ms);
  }
}

export function textsOf(messages: readonly Received[]): string[] {
  return messages.map(({ text }) => text);
}

export function idOf(name: string): string {
  return name.split("/").at(-1)!;
}
