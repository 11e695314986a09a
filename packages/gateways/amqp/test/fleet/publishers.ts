// Clients that publish: with confirms, and in transactions. None sends a message twice.

import type { FleetPorts } from "../../../../../test/support/protocols/fleet.ts";
import type { Sent } from "./checker.ts";
import type { Connection } from "./connection.ts";
import { exchange, type Scene } from "./scene.ts";

const inFlightMax = 6;

export async function publishWithConfirms(scene: Scene, ports: FleetPorts): Promise<void> {
  while (scene.isBusy)
    await scene.connected(ports, async (connection) => {
      const unconfirmed = await selectConfirms(scene, connection);
      for (const hasLasted = scene.roamer(ports); scene.isBusy && !hasLasted();) {
        for (let burst = burstOf(ports); burst > 0 && unconfirmed.size < inFlightMax; burst -= 1) unconfirmed.publish();
        await connection.rest(scene.options.publishMs * 2 * ports.random());
      }
      // A client that roams leaves its messages in flight.
      await connection.until(() => scene.isBusy || scene.isStopped || unconfirmed.size === 0);
    });
}

/** @returns how many messages lack their confirm, and what publishes one more. */
export async function selectConfirms(
  scene: Scene,
  connection: Connection,
): Promise<{ readonly size: number; publish(): Sent }> {
  const byTag = new Map<number, Sent>();
  let lastTag = 0;
  connection.confirmed = (tag, isMultiple, isAck) => {
    if (!byTag.has(tag)) scene.options.report("E1", `a confirm of tag ${tag}, which is not in flight`);
    for (const [other, sent] of byTag) {
      if (isMultiple ? other > tag : other !== tag) continue;
      byTag.delete(other);
      if (isAck) scene.checker.confirmed([sent]);
    }
  };
  await connection.call("ConfirmSelect");
  return {
    get size() {
      return byTag.size;
    },
    publish() {
      const sent = publish(scene, connection);
      byTag.set(++lastTag, sent);
      return sent;
    },
  };
}

export async function publishInTransactions(scene: Scene, ports: FleetPorts): Promise<void> {
  while (scene.isBusy)
    await scene.connected(ports, async (connection) => {
      await connection.call("TxSelect");
      for (const hasLasted = scene.roamer(ports); scene.isBusy;) {
        const transaction: Sent[] = [];
        for (let burst = burstOf(ports); burst > 0; burst -= 1) publish(scene, connection, transaction);
        if (ports.random() < 0.2) await connection.call("TxRollback");
        else {
          scene.checker.committing(transaction);
          if (hasLasted()) {
            connection.send("TxCommit");
            return connection.rest(20 * ports.random());
          }
          await connection.call("TxCommit");
          scene.checker.confirmed(transaction);
          scene.counts.commits += 1;
        }
        await connection.rest(scene.options.publishMs * 4 * ports.random());
      }
    });
}

function publish(scene: Scene, connection: Connection, transaction?: Sent[]): Sent {
  const sent = sending(scene, connection, transaction);
  connection.publish(exchange, "", String(sent.id));
  return sent;
}

function sending({ checker, sentMs, options }: Scene, channel: object, transaction?: Sent[]): Sent {
  const sent = checker.sending(channel, transaction);
  if (options.trueMs !== undefined) sentMs.set(sent.id, options.trueMs());
  return sent;
}

function burstOf({ random }: FleetPorts): number {
  return 1 + Math.floor(random() * 3);
}
