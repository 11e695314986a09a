// A client that declares, binds, unbinds and deletes while the others publish. Each step uses a random node.

import { type FleetPorts, pause, pick } from "../../../../../test/support/protocols/fleet.ts";
import type { Route } from "./checker.ts";
import type { Connection } from "./connection.ts";
import { exchange, type Scene } from "./scene.ts";

const notFound = 404;

export class Declarer {
  readonly #scene: Scene;
  /** Whether each must exist. A call with an unknown outcome may take effect later, and leaves a name out. */
  readonly #exists = { Queue: new Map<string, boolean>(), Exchange: new Map<string, boolean>() };
  /** The queues that keep their messages for the audit. */
  readonly #kept = new Map<string, Route>();

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  async run(ports: FleetPorts): Promise<void> {
    let freeName: string | undefined;
    for (let count = 0; this.#scene.isBusy; count += 1) {
      freeName = await this.#cycle(ports, freeName ?? `queue-${count}`, `exchange-${count}`);
      // A name is reused at once, while its topic is still being removed.
      if (freeName === undefined) await pause(ports, this.#scene.options.publishMs * 3);
    }
  }

  /** @param doing learns each step, for the report if it does not end. */
  async audit(ports: FleetPorts, doing: (what: string) => void): Promise<void> {
    const scene = this.#scene;
    doing("looking for the declarations");
    await scene.connected(ports, async (connection) => {
      for (const kind of ["Queue", "Exchange"] as const)
        for (const name of this.#exists[kind].keys()) await this.#checkExistence(connection, kind, name);
    });
    for (const [queue, route] of this.#kept) {
      doing(`draining ${queue}`);
      scene.checker.routes.add(route);
      await scene.connected(ports, (connection) => scene.drain(connection, queue, route));
    }
  }

  /** @returns the queue's name if it can be used again. */
  async #cycle(ports: FleetPorts, queue: string, via: string): Promise<string | undefined> {
    const scene = this.#scene;
    const { checker } = scene;
    const { Queue: queues, Exchange: exchanges } = this.#exists;
    /** @returns whether the first attempt succeeded, so that no other is still under way. */
    const call = async (method: string, fields: Record<string, unknown>) => {
      let attempts = 0;
      await scene.connected(ports, (connection) => {
        attempts += 1;
        return connection.call(method, fields);
      });
      return attempts === 1;
    };
    queues.delete(queue);
    const isQueueCertain = await call("QueueDeclare", { queue, durable: true });
    const isExchangeCertain = await call("ExchangeDeclare", { exchange: via, type: "topic", durable: true });
    exchanges.set(via, true);
    const isLinkCertain = await call("ExchangeBind", { source: exchange, destination: via });
    const binding = { queue, exchange: via, routingKey: "#" };
    const route = checker.binding(queue);
    checker.routes.delete(route);
    const isBindingCertain = await call("QueueBind", binding);
    route.boundAt = checker.now();
    await pause(ports, scene.options.publishMs * 2);
    route.unbindSentAt = checker.now();
    if (ports.random() < 0.5) {
      await call("QueueUnbind", binding);
      if (isBindingCertain) route.unboundAt = checker.now();
    } else {
      await call("ExchangeDelete", { exchange: via });
      if (isExchangeCertain) exchanges.set(via, false);
      else exchanges.delete(via);
      if (isExchangeCertain || (isLinkCertain && isBindingCertain)) route.unboundAt = checker.now();
    }
    scene.counts.rebindings += 1;
    const end = pick(ports, ["keep", "delete", "delete and reuse"] as const);
    if (end === "keep") {
      queues.set(queue, true);
      this.#kept.set(queue, route);
      return undefined;
    }
    // Some are deleted with their messages, which a successor must not deliver.
    if (end === "delete") {
      checker.routes.add(route);
      await scene.connected(ports, (connection) => scene.drain(connection, queue, route));
    }
    const isDeletionCertain = await call("QueueDelete", { queue });
    if (!isQueueCertain) return undefined;
    queues.set(queue, false);
    await scene.connected(ports, (connection) => this.#checkExistence(connection, "Queue", queue));
    return end === "delete and reuse" && isDeletionCertain && isBindingCertain ? queue : undefined;
  }

  async #checkExistence(connection: Connection, kind: "Queue" | "Exchange", name: string): Promise<void> {
    const fields = { [kind.toLowerCase()]: name, passive: true };
    const exists = await connection.succeeds(notFound, `${kind}Declare`, fields);
    if (exists !== this.#exists[kind].get(name))
      this.#scene.options.report("E4", exists ? `${name} exists after its deletion` : `${name} is gone`);
  }
}
