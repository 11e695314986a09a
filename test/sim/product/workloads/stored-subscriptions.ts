// Subscriptions that keep messages while their client is away: an MQTT session, and a queue that is bound to an exchange.

import { sleep } from "@varve/runtime";
import { mqtt5 } from "../../../../packages/gateways/mqtt/test/driver.ts";
import { stomp } from "../../../../packages/gateways/stomp/test/driver.ts";
import { demand, type RawClient } from "../../../support/protocols/raw-client.ts";
import { Ledger } from "../ledger.ts";
import type { Client, Workload } from "../workload.ts";
import { listenerOf, publish, type RawVisit, visitRaw } from "./raw-clients.ts";
import { createTopics, removeAll } from "./resources.ts";

const guarantee = "every confirmed message is delivered, also if it was published while the subscriber was away";
/** How long a subscriber stays, and the longest that it is away. */
const stayMs = 3_000;

async function comeAndGo({ signal, ports, random }: Client, stay: () => Promise<unknown>): Promise<void> {
  while (!signal.aborted) {
    await stay().catch(() => {});
    await sleep(ports.clock, random.below(stayMs));
  }
}

export const mqttSession: Workload = {
  name: "mqtt-session",
  guarantee,
  config(host) {
    return { ...listenerOf(mqtt5, host), "gateway.routes": [`${this.name}/#=${this.name}`] };
  },
  start(context) {
    const { name } = context;
    const ledger = new Ledger(context);
    const session = { clientId: name, isPersistent: true };
    return {
      async setUp(client) {
        await createTopics(client, [name]);
        await visitRaw(mqtt5, client, async ({ logIn }) => {
          const subscriber = await logIn(session);
          await subscriber.subscribe(`${name}/#`);
          demand(!subscriber.isRejected, `rejected: ${subscriber.errors}`);
        });
      },
      write: (client) =>
        visitRaw(mqtt5, client, async (raw) => {
          const publisher = await raw.logIn();
          await ledger.write((value) => publish(raw, publisher, `${name}/news`, value));
        }),
      // The subscriber never subscribes again, so a session that is lost delivers nothing more.
      serve: (client) =>
        comeAndGo(client, () =>
          visitRaw(mqtt5, client, async ({ logIn, until }) => {
            const subscriber = await logIn(session);
            // The driver acknowledges a message as it arrives, so the process must note it before it can be killed.
            const { data } = subscriber;
            const note = () => {
              for (const { payload } of subscriber.messages.splice(0)) ledger.delivered(payload);
            };
            note();
            subscriber.data = (bytes) => {
              data.call(subscriber, bytes);
              note();
            };
            await until(() => subscriber.isRejected, stayMs);
          }),
        ),
      check: async () => ledger.checkDelivered(),
      async remove(client) {
        await visitRaw(mqtt5, client, ({ logIn }) => logIn({ clientId: name }));
        await removeAll(client, name);
      },
    };
  },
};

export const boundQueue: Workload = {
  name: "bound-queue",
  guarantee,
  config: (host) => listenerOf(stomp, host),
  start(context) {
    const { name } = context;
    const ledger = new Ledger(context);
    const subscription = `id:s\ndestination:/topic/${name}.news\ndurable:true\nx-queue-name:${name}`;
    /** A receipt confirms the earlier frames too. No queue is bound to this subject. */
    const confirm = (raw: RawVisit, connection: RawClient) => publish(raw, connection, "nowhere", "");
    const subscribed = (client: Client, work: (raw: RawVisit, subscriber: RawClient) => Promise<unknown>) =>
      visitRaw(stomp, client, async (raw) => {
        const subscriber = await raw.logIn();
        subscriber.send(`SUBSCRIBE\n${subscription}\nack:client-individual\n\n\0`);
        await confirm(raw, subscriber);
        await work(raw, subscriber);
      });
    async function receive(raw: RawVisit, subscriber: RawClient): Promise<void> {
      await raw.until(() => subscriber.isRejected, stayMs / 2);
      const messages = subscriber.messages.splice(0);
      for (const { payload, headers } of messages) {
        ledger.delivered(payload);
        subscriber.send(`ACK\nid:${new Map(headers).get("ack")!.replaceAll(":", "\\c")}\n\n\0`);
      }
      await confirm(raw, subscriber);
    }
    return {
      setUp: (client) => subscribed(client, async () => {}),
      write: (client) =>
        visitRaw(stomp, client, async (raw) => {
          const publisher = await raw.logIn();
          await ledger.write((value) => publish(raw, publisher, `${name}/news`, value));
        }),
      serve: (client) => comeAndGo(client, () => subscribed(client, receive)),
      check: async () => ledger.checkDelivered(),
      remove: (client) =>
        subscribed(client, (raw, subscriber) => {
          subscriber.send(`UNSUBSCRIBE\n${subscription}\n\n\0`);
          return confirm(raw, subscriber);
        }),
    };
  },
};
