// A publisher and a subscriber of a protocol with subjects, on two nodes, through raw clients.

import { drivers } from "../../../support/protocols/drivers.ts";
import { type Driver, demand } from "../../../support/protocols/raw-client.ts";
import { Ledger } from "../ledger.ts";
import type { Client, RunContext, Workload, WorkloadRun } from "../workload.ts";
import { listenerOf, visitRaw } from "./raw-clients.ts";
import { createTopics, readValues, removeAll } from "./resources.ts";

export const subjectGateways: readonly Workload[] = drivers.map((driver) => {
  const name = driver.name.toLowerCase().replaceAll(/\W+/g, "-");
  return {
    name,
    guarantee:
      "a message that was confirmed or read from its topic is stored, and subscribers get new messages after every event",
    config(host) {
      return { ...listenerOf(driver, host), "gateway.routes": [`${this.name}/#=${this.name}`] };
    },
    start: (context) => runOf(driver, context),
  };
});

function runOf(driver: Driver, context: RunContext): WorkloadRun {
  const { name } = context;
  const ledger = new Ledger(context);
  const write = (client: Client) =>
    visitRaw(driver, client, async (time) => {
      const subscriber = await time.logIn({ isSubscriber: true });
      await subscriber.subscribe(`${name}/#`);
      const publisher = await time.logIn();
      const isDelivered = () => subscriber.messages.length > 0;
      await ledger.write(async (value) => {
        publisher.publish(`${name}/news`, value);
        // An exchange writes to the subscriber's queue and to the topic separately, so only the ack covers both.
        const isStored = () =>
          publisher.acks > 0 || (!driver.features.includes("exchanges") && subscriber.payloads.includes(value));
        await time.until(() => isStored() || publisher.isRejected);
        demand(isStored(), `rejected: ${publisher.errors}`);
      });
      await time.until(() => isDelivered() || subscriber.isRejected);
      demand(isDelivered(), `the subscriber was rejected: ${subscriber.errors}`);
    });
  return {
    setUp: (client) => createTopics(client, [name]),
    write,
    check: async (client) => ledger.checkStored(await readValues(client, name)),
    remove: (client) => removeAll(client, name),
  };
}
