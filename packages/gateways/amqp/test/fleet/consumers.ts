// Clients that consume the lasting queues, and clients that compete for an exclusive one.

import { type FleetPorts, pause } from "../../../../../test/support/protocols/fleet.ts";
import type { Tenure } from "./checker.ts";
import { ChannelError, type Connection, type Delivered } from "./connection.ts";
import { exchange, isPoison, type Scene, ttlMs } from "./scene.ts";

export const lockName = "lock";
export const resourceLocked = 405;
const proofMs = 3_000;
/** Wall clocks have whole milliseconds. */
const roundingMs = 2;

/** Requeues some messages, and holds some until it leaves. */
export async function consumeAndRoam(
  scene: Scene,
  ports: FleetPorts,
  queue: "competing" | "single" | "serverNamed",
): Promise<void> {
  const { checker } = scene;
  const route = scene.routes[queue];
  while (!scene.isStopped)
    await scene.connected(ports, async (connection) => {
      const held: Delivered[] = [];
      let heldUntilMs = 0;
      let tenure: Tenure | undefined;
      const finish = ({ body, deliveryTag }: Delivered) => {
        if (queue === "competing" && isPoison(Number(body)))
          connection.send("BasicReject", { deliveryTag, requeue: false });
        else connection.send("BasicAck", { deliveryTag });
        route.finished.add(Number(body));
      };
      connection.delivered = (delivery) => {
        const { body, redelivered, deliveryTag } = delivery;
        checker.received(route, connection, Number(body), redelivered);
        if (held.some((other) => Number(other.body) === Number(body)))
          scene.options.report("E8", `${route.name} delivered message ${body} to the consumer that holds it`);
        if (queue === "single") tenure ??= checker.holding("the single active consumer's place");
        const chance = scene.isBusy ? ports.random() : 1;
        if (chance < 0.05) connection.send("BasicNack", { deliveryTag, requeue: true });
        else if (chance < 0.1 && held.length < 2) {
          if (held.push(delivery) === 1) heldUntilMs = ports.clock.monotonicMs() + (scene.options.holdMs ?? 0);
        } else finish(delivery);
      };
      await connection.call("BasicQos", { prefetchCount: 8 });
      await connection.call("BasicConsume", { queue: scene.names.get(queue) });
      const hasLasted = scene.roamer(ports);
      for (let provenMs = 0; !hasLasted(); await connection.rest(500)) {
        if (!scene.isBusy && ports.clock.monotonicMs() >= heldUntilMs)
          for (const delivery of held.splice(0)) finish(delivery);
        else if (scene.isBusy && tenure !== undefined && ports.clock.monotonicMs() - provenMs > proofMs) {
          await scene.prove(connection, tenure);
          provenMs = ports.clock.monotonicMs();
        }
      }
      if (scene.isBusy && ports.random() < 0.5) await connection.close();
    });
}

/** Never roams. Each connection has a new queue, since a lost connection may leave messages locked. */
export async function consumeAlone(scene: Scene, ports: FleetPorts): Promise<void> {
  const { checker } = scene;
  let connections = 0;
  await scene.connected(ports, async (connection) => {
    if (!scene.isBusy) return;
    const queue = `sole-${++connections}`;
    const route = checker.binding("the queue with a sole consumer");
    route.hasSoleConsumer = true;
    try {
      await connection.call("QueueDeclare", { queue, durable: true });
      await connection.call("QueueBind", { queue, exchange });
      route.boundAt = checker.now();
      await scene.consume(connection, queue, route);
      await connection.until(() => !scene.isBusy);
      route.unbindSentAt = checker.now();
      await connection.until(() => scene.isStopped || checker.missing(route) === undefined);
    } finally {
      checker.routes.delete(route);
    }
  });
}

export async function consumeDeadLetters(scene: Scene, ports: FleetPorts): Promise<void> {
  const { checker, routes, options } = scene;
  const routeOfDeath = new Map([
    ["expired in expiring", routes.expired],
    ["rejected in competing", routes.rejected],
  ]);
  await scene.connected(ports, async (connection) => {
    connection.delivered = ({ body, headers, redelivered, deliveryTag }) => {
      const id = Number(body);
      const deaths = (headers["x-death"] ?? []) as { reason: string; queue: string }[];
      const history = deaths.map(({ reason, queue }) => `${reason} in ${queue}`).join(" and ");
      const route = routeOfDeath.get(history);
      connection.send("BasicAck", { deliveryTag });
      if (route === undefined) return options.report("E6", `dead letter ${id} has the history "${history}"`);
      const ageMs = (options.trueMs?.() ?? Number.NaN) - scene.sentMs.get(id)!;
      if (route === routes.expired && ageMs < ttlMs - roundingMs)
        options.report("E6", `message ${id} expired after ${ageMs} ms`);
      checker.received(route, connection, id, redelivered);
      route.finished.add(id);
      scene.counts["dead-letters"] += 1;
    };
    await connection.call("BasicConsume", { queue: scene.names.get("deadLetters") });
    await connection.until(() => scene.isStopped);
  });
}

/** Declares the exclusive queue whenever it is free, and consumes it for a while. */
export async function contendForLock(scene: Scene, ports: FleetPorts): Promise<void> {
  for (; scene.isBusy; await pause(ports, scene.options.roamMs / 8))
    await scene.connected(ports, async (connection) => {
      while (scene.isBusy) {
        if (await connection.succeeds(resourceLocked, "QueueDeclare", { queue: lockName, exclusive: true }))
          return holdLock(scene, ports, connection);
        scene.counts["locked-out"] += 1;
        await connection.rest(700);
      }
    });
}

async function holdLock(scene: Scene, ports: FleetPorts, connection: Connection): Promise<void> {
  const { checker } = scene;
  const tenure = checker.holding("the exclusive queue");
  const route = checker.binding("the exclusive queue");
  scene.counts.locks += 1;
  try {
    await connection.call("QueueBind", { queue: lockName, exchange });
    route.boundAt = checker.now();
    await scene.consume(connection, lockName, route);
    await connection.rest(scene.options.roamMs * ports.random());
    route.unbindSentAt = checker.now();
    await connection.until(() => scene.isStopped || checker.missing(route) === undefined);
    await scene.prove(connection, tenure);
    if (ports.random() < 0.5) await connection.close();
  } catch (error) {
    if (!(error instanceof ChannelError)) throw error;
    // A fenced node may report the loss of the queue just before it closes the connection.
    await scene.prove(connection, tenure);
    scene.options.report("E5", `a live connection lost its exclusive queue: ${error.message}`);
  } finally {
    checker.routes.delete(route);
  }
}
