// What the AMQP clients share: the lasting exchanges and queues, the checker, and the phase of the run.

import { sleep } from "@varve/runtime";
import type { FleetPace, FleetPorts } from "../../../../../test/support/protocols/fleet.ts";
import { AmqpChecker, type AmqpInvariant, type Route, type Tenure } from "./checker.ts";
import { Connection, type Delivered } from "./connection.ts";

/** A queue with its consumers, or another client. */
export const amqpParts = ["competing", "single", "serverNamed", "expiring", "lock", "declarer", "committer"] as const;
export type AmqpPart = (typeof amqpParts)[number];

export interface AmqpFleetOptions extends FleetPace {
  /** A consumer that stays holds some messages for at least this long. */
  readonly holdMs?: number;
  /** What runs beside the publishers. */
  readonly parts: readonly AmqpPart[];
  /** The time of all nodes. Undefined if their clocks may disagree. */
  readonly trueMs: (() => number) | undefined;
  report(invariant: AmqpInvariant, what: string): void;
}

/** Every message goes through it, and every queue but `deadLetters` is bound to it. */
export const exchange = "events";
export const ttlMs = 1_500;
/** Its consumers reject it. */
export const isPoison = (id: number): boolean => id % 7 === 0;

const deadLettering = { "x-dead-letter-exchange": "dead" };
const lastingQueues = {
  competing: { queue: "competing", arguments: deadLettering },
  single: { queue: "single", arguments: { "x-single-active-consumer": true } },
  expiring: { queue: "expiring", arguments: { ...deadLettering, "x-message-ttl": ttlMs } },
  /** It has no topic of its own. */
  serverNamed: { queue: "" },
  deadLetters: { queue: "dead-letters" },
};

export type LastingQueue = keyof typeof lastingQueues;

export class Scene {
  isBusy = true;
  isStopped = false;
  isSetUp = false;
  readonly options: AmqpFleetOptions;
  readonly checker: AmqpChecker;
  readonly counts = { commits: 0, "dead-letters": 0, locks: 0, "locked-out": 0, rebindings: 0 };
  /** As the node has them. */
  readonly names: Map<LastingQueue, string> = new Map();
  readonly routes: Readonly<Record<"competing" | "single" | "serverNamed" | "expired" | "rejected", Route>>;
  /** By message, in `trueMs`. */
  readonly sentMs: Map<number, number> = new Map();

  constructor(options: AmqpFleetOptions) {
    const checker = new AmqpChecker(options.report);
    const bindingIf = (part: AmqpPart, ...binding: Parameters<AmqpChecker["binding"]>) => {
      const route = checker.binding(...binding);
      if (!options.parts.includes(part)) checker.routes.delete(route);
      return route;
    };
    this.options = options;
    this.checker = checker;
    this.routes = {
      competing: bindingIf("competing", "the queue with competing consumers"),
      single: bindingIf("single", "the queue with a single active consumer"),
      serverNamed: bindingIf("serverNamed", "the server-named queue"),
      expired: bindingIf("expiring", "the queue of expired messages", () => true, true),
      rejected: bindingIf("competing", "the queue of rejected messages", isPoison, true),
    };
  }

  has(part: AmqpPart | LastingQueue): boolean {
    return part === "deadLetters" ? this.has("competing") || this.has("expiring") : this.options.parts.includes(part);
  }

  /** Declares each thing once, so every later use shows that it has lasted. */
  async setUp(ports: FleetPorts): Promise<void> {
    const call = (method: string, fields: Record<string, unknown>) => (connection: Connection) =>
      connection.call(method, fields);
    const steps = [
      call("ExchangeDeclare", { exchange, type: "fanout", durable: true }),
      call("ExchangeDeclare", { exchange: "dead", type: "fanout", durable: true }),
      call("ExchangeBind", { source: "amq.topic", destination: exchange, routingKey: "events.#" }),
      ...(Object.keys(lastingQueues) as LastingQueue[])
        .filter((name) => this.has(name))
        .flatMap((name) => [
          async (connection: Connection) => {
            const { queue } = await connection.call("QueueDeclare", { ...lastingQueues[name], durable: true });
            this.names.set(name, queue as string);
          },
          (connection: Connection) =>
            connection.call("QueueBind", {
              queue: this.names.get(name),
              exchange: name === "deadLetters" ? "dead" : exchange,
            }),
        ]),
    ];
    await this.connected(ports, async (connection) => {
      for (; steps.length > 0; steps.shift()) await steps[0]!(connection);
    });
    for (const route of Object.values(this.routes)) route.boundAt = this.checker.now();
    this.isSetUp = true;
  }

  async whenSetUp({ clock }: FleetPorts): Promise<void> {
    while (!this.isSetUp && !this.isStopped) await sleep(clock, 100);
  }

  /** Repeats `work` on other nodes until it succeeds or the fleet stops. */
  connected<Result>(ports: FleetPorts, work: (connection: Connection) => Promise<Result>): Promise<Result | undefined> {
    return Connection.retrying(ports, () => this.isStopped, work);
  }

  /** Whether a connection that begins now has lasted its time. */
  roamer({ clock, random }: FleetPorts): () => boolean {
    const dueMs = clock.monotonicMs() + this.options.roamMs * 2 * random();
    return () => this.isStopped || (this.isBusy && clock.monotonicMs() >= dueMs);
  }

  /** Acks every message until the queue's route lacks none. */
  async drain(connection: Connection, queue: string, route: Route): Promise<void> {
    await this.consume(connection, queue, route);
    await connection.until(() => this.isStopped || this.checker.missing(route) === undefined);
  }

  async consume(connection: Connection, queue: string, route: Route): Promise<void> {
    const consumer = {};
    connection.delivered = ({ body, redelivered, deliveryTag }: Delivered) => {
      this.checker.received(route, consumer, Number(body), redelivered);
      connection.send("BasicAck", { deliveryTag });
      route.finished.add(Number(body));
    };
    await connection.call("BasicConsume", { queue });
  }

  /**
   * Shows that the connection had its claims when this call began. A node that has stored a change knows
   * whether it was fenced before, and then closes the connection ahead of the second response.
   */
  async prove(connection: Connection, tenure: Tenure): Promise<void> {
    const startAt = this.checker.now();
    const { queue } = await connection.call("QueueDeclare", { queue: "", exclusive: true });
    await connection.call("QueueDelete", { queue });
    tenure.untilAt = startAt;
  }
}
