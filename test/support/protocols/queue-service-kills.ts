// Sends ordered messages through a queue service's gateway on three real nodes, while nodes and consumers
// are killed. VARVE_TEST_MESSAGES sets the size, and with it the number of kills.

import { setTimeout as delay } from "node:timers/promises";
import type { ProtocolName } from "@varve/model";
import { expect } from "vitest";
import { type ProtocolCluster, startProtocolCluster } from "../processes/protocol-cluster.ts";
import { type Delivery, DeliveryHistory } from "./delivery-history.ts";

export const messageCount = Number(process.env.VARVE_TEST_MESSAGES ?? 600);
const nodeKills = Math.max(1, Math.floor(messageCount / 10_000));
export const queueKillsMsMax = 240_000 + nodeKills * 60_000 + messageCount * 10;

/** A client of one node. After any error it is killed, and replaced by one of another node. */
export interface Killable {
  /** Drops its connections without settling anything. Calls in progress must end soon. */
  kill(): void | Promise<void>;
}

export interface ServiceProducer extends Killable {
  /** Resolves once all are confirmed. They have one key, and each body is unique, so it can be a deduplication id. */
  send(key: string, bodies: readonly string[]): Promise<void>;
}

export interface ServiceConsumer<Received extends Delivery> extends Killable {
  /** Resolves with some messages in order, or with none after a second or two. Keep their locks to a few seconds. */
  receive(): Promise<readonly Received[]>;
  /** @returns for each, whether the node has confirmed that it will not be delivered again. */
  ack(deliveries: readonly Received[]): Promise<readonly boolean[]>;
}

export interface QueueService<Name extends ProtocolName, Received extends Delivery> {
  readonly protocol: Name;
  readonly settings?: Readonly<Record<string, string>>;
  /** If set, a send that is repeated through another node must not add a copy. */
  readonly isDeduplicated: boolean;
  /** Each producer repeats one in this many of its sends, with a new client. Defaults to 4. */
  readonly repeatEvery?: number;
  /** Creates a queue that keeps the order of each key. @returns its topic. */
  create(cluster: ProtocolCluster<Name>): Promise<string>;
  producer(address: string): ServiceProducer | Promise<ServiceProducer>;
  consumer(address: string): ServiceConsumer<Received> | Promise<ServiceConsumer<Received>>;
}

/** Of producers, and of consumers. Each waits for one replicated write at a time. */
const clientCount = messageCount < 10_000 ? 6 : 24;
const [keysPerProducer, batchSize] = [5, 10];
/** A phase fails after this long without progress, however large it is. */
const stallMs = 120_000;

export async function runQueueServiceKills<Name extends ProtocolName, Received extends Delivery>(
  service: QueueService<Name, Received>,
): Promise<void> {
  const { protocol, settings = {}, isDeduplicated, repeatEvery = 4 } = service;
  await using cluster = await startProtocolCluster({ enable: [protocol], settings });
  const topic = await service.create(cluster);
  const addresses = cluster.protocolAddresses[protocol];
  const history = new DeliveryHistory(isDeduplicated);
  const counts = { deliveries: 0, repeatedSends: 0, consumerKills: 0, errors: 0 };
  let [allowed, begun, isOver] = [0, 0, false];
  /** Batches that a producer has yet to send or repeat. */
  let unsettled = 0;
  let lastError: unknown;
  /** Runs once half of a phase is confirmed, so that the kill hits sends in flight. */
  let trigger: { readonly sent: number; fire(): Promise<void> } | undefined;

  /** Runs `work` with one client after another, each of the next node. */
  async function roam<Client extends Killable>(
    first: number,
    open: (address: string) => Client | Promise<Client>,
    work: (client: Client) => Promise<void>,
  ): Promise<void> {
    for (let node = first; !isOver; node += 1) {
      let client: Client | undefined;
      try {
        client = await open(addresses[node % addresses.length]!);
        await work(client);
      } catch (error) {
        counts.errors += 1;
        lastError = error;
        await delay(50);
      }
      await client?.kill();
    }
  }

  function produce(producer: number): Promise<void> {
    let batches = 0;
    let batch: { readonly key: string; readonly bodies: string[] } | undefined;
    return roam(producer, service.producer, async (client) => {
      while (!isOver) {
        if (batch === undefined && begun >= allowed) {
          await delay(5);
          continue;
        }
        if (batch === undefined) {
          const key = `key-${producer}-${batches % keysPerProducer}`;
          const first = Math.floor(batches++ / keysPerProducer) * batchSize;
          batch = { key, bodies: Array.from({ length: batchSize }, (_, at) => `${key} ${first + at}`) };
          begun += batchSize;
          unsettled += 1;
        }
        await client.send(batch.key, batch.bodies);
        const isRepeat = history.sent.has(batch.bodies[0]!);
        for (const body of batch.bodies) history.sent.add(body);
        const fire = trigger !== undefined && history.sent.size >= trigger.sent ? trigger.fire : undefined;
        if (fire !== undefined) {
          trigger = undefined;
          await fire();
        }
        // As if the response was lost: the next node gets the same batch, also of a send from before the kill.
        if (isDeduplicated && (fire !== undefined || (!isRepeat && batches % repeatEvery === 0))) {
          counts.repeatedSends += 1;
          return;
        }
        batch = undefined;
        unsettled -= 1;
      }
    });
  }

  const consumerKillEvery = Math.min(1_000, messageCount / 3);
  const consume = (consumer: number) =>
    roam(consumer, service.consumer, async (client) => {
      while (!isOver) {
        const askedMs = performance.now();
        const deliveries = await client.receive();
        history.received(deliveries, askedMs);
        counts.deliveries += deliveries.length;
        if (deliveries.length === 0) continue;
        if (history.receivedCount > (counts.consumerKills + 0.5) * consumerKillEvery) {
          counts.consumerKills += 1;
          return;
        }
        history.acking(deliveries);
        for (const [at, isConfirmed] of (await client.ack(deliveries)).entries())
          if (isConfirmed) history.confirmed(deliveries[at]!, performance.now());
      }
    });

  /** Waits until `left` is 0 or less. It is Infinity while unknown. */
  async function drain(what: string, left: () => number | Promise<number>): Promise<void> {
    for (let [least, progressMs] = [Number.POSITIVE_INFINITY, performance.now()]; least > 0; await delay(20)) {
      const now = await left();
      if (now < least) [least, progressMs] = [now, performance.now()];
      expect(history.violations.slice(0, 20)).toEqual([]);
      if (performance.now() - progressMs < stallMs) continue;
      const state = `${what} stalled with ${now} left; not acknowledged: ${history.unacknowledged().slice(0, 20)}`;
      throw new Error([state, `last error: ${lastError}`, ...cluster.log.slice(-20)].join("\n"));
    }
  }

  const running = Promise.all([
    ...Array.from({ length: clientCount }, (_, at) => produce(at)),
    ...Array.from({ length: clientCount }, (_, at) => consume(at)),
  ]);
  try {
    for (let kill = 0; kill < nodeKills; kill += 1) {
      const { partitions } = await cluster.varve.admin.describeTopic(topic);
      const victim = (kill % 2 === 0 ? partitions[0]!.leader : undefined) ?? 1 + (kill % 3);
      const share = messageCount / nodeKills;
      let killed: Promise<void> | undefined;
      trigger = { sent: (kill + 0.5) * share, fire: () => (killed = cluster.kill(victim)) };
      allowed = Math.floor((kill + 1) * share);
      await drain("sending", () => allowed - history.sent.size);
      await killed;
      if (kill < nodeKills - 1) await cluster.restart(victim);
    }
    await drain("sending", () => unsettled);
    await drain("receiving", () => begun - history.ackedCount);
    // Any copy that is left, or that came back, must be delivered before the queue is empty.
    const { queues } = cluster.varve.admin;
    const { groupId } = (await queues.list()).find((queue) => queue.groupId.startsWith(`${protocol}.`))!;
    await drain("emptying the queue", async () => {
      const { isComplete, depth } = (await queues.describe(groupId)).counts;
      return isComplete ? depth : Number.POSITIVE_INFINITY;
    });
  } finally {
    isOver = true;
    await running;
  }
  console.log(
    `${history.sent.size} messages, ${history.confirmedCount} confirmed acks, ${nodeKills} node kills`,
    counts,
  );
  expect(history.violations.slice(0, 20)).toEqual([]);
  expect(history.unacknowledged()).toEqual([]);
  expect(counts.consumerKills).toBeGreaterThan(0);
  expect(history.confirmedCount).toBeGreaterThan(0);
}
