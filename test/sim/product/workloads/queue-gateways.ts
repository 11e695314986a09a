// A named queue of SQS, SNS, Pub/Sub or Pulsar, through a raw client of its protocol.

import { sleep } from "@varve/runtime";
import { types } from "../../../../packages/gateways/pulsar/test/connection.ts";
import { expectFrame, PulsarClient } from "../../../../packages/gateways/pulsar/test/driver.ts";
import { queueDrivers } from "../../../support/protocols/drivers.ts";
import type { QueueClient, QueueDriver } from "../../../support/protocols/queue-driver.ts";
import { Ledger } from "../ledger.ts";
import type { Client, RunContext, Workload, WorkloadRun } from "../workload.ts";
import { listenerOf } from "./raw-clients.ts";
import { removeAll } from "./resources.ts";
import { sns } from "./sns-driver.ts";
import { visit } from "./visit.ts";

/** How long a consumer stays with one node. */
const stayMs = 4_000;

const workloadOf = (driver: QueueDriver): Workload => ({
  name: driver.protocol,
  guarantee: "every confirmed message is delivered, and another cluster repeats none that was acknowledged",
  config: (host) => listenerOf(driver, host),
  start: (context) => runOf(driver, context),
});

export const queueGateways: readonly Workload[] = [
  ...queueDrivers.map(workloadOf),
  { ...workloadOf(sns), name: "sns" },
];

function unsubscribeFromPulsar(client: Client, topic: string): Promise<void> {
  const { ports, login, address } = client;
  return visit(client, async (tcp) => {
    const own = login && { id: login.username, secret: login.password };
    for (const consumer of await new PulsarClient({ ...ports, tcp }, address("pulsar"), own).consumers(topic)) {
      consumer.send(types.unsubscribe, { 1: 1, 2: 2 });
      await expectFrame(consumer, types.success);
    }
  });
}

function runOf(driver: QueueDriver, context: RunContext): WorkloadRun {
  const { name } = context;
  const ledger = new Ledger(context, { expires: driver.protocol !== "pulsar" });
  function withQueue(client: Client, work: (queue: QueueClient) => Promise<unknown>): Promise<unknown> {
    const { ports, login } = client;
    const own = login && (driver.credentialsOf ? login.accessKey : { id: login.username, secret: login.password });
    return visit(client, (tcp, signal) => {
      const queue = driver.connect({ ...ports, tcp }, client.address(driver.protocol), own);
      signal.addEventListener("abort", () => queue.destroy());
      return work(queue);
    });
  }
  async function receive({ ports: { clock }, signal }: Client, queue: QueueClient): Promise<void> {
    for (const untilMs = clock.monotonicMs() + stayMs; clock.monotonicMs() < untilMs && !signal.aborted;) {
      const messages = await queue.receive(name);
      for (const { payload } of messages) ledger.delivered(payload);
      await Promise.all(messages.map(({ payload, ack }) => ack().then(() => ledger.finished(payload))));
    }
  }
  return {
    setUp: (client) => withQueue(client, (queue) => queue.create(name)),
    write: (client) => ledger.write((value) => withQueue(client, (queue) => queue.send(name, value))),
    async serve(client) {
      while (!client.signal.aborted)
        await withQueue(client, (queue) => receive(client, queue)).catch(() => sleep(client.ports.clock, 500));
    },
    check: async () => ledger.checkDelivered(),
    ...(driver.protocol === "pulsar" && { unsubscribe: (client) => unsubscribeFromPulsar(client, name) }),
    remove: (client) =>
      driver.protocol === "pulsar" ? removeAll(client, name) : withQueue(client, (queue) => queue.delete!(name)),
  };
}
