// The churn that the product seeds lack: state that clients abandon, and the APIs that need a real HTTP client.

import { once } from "node:events";
import { mqtt311 } from "../../../../packages/gateways/mqtt/test/driver.ts";
import type { Client, Workload } from "../../../sim/product/workload.ts";
import { publish, visitRaw } from "../../../sim/product/workloads/raw-clients.ts";
import { createTopics, removeAll } from "../../../sim/product/workloads/resources.ts";
import { drivers } from "../../../support/protocols/drivers.ts";
import { demand } from "../../../support/protocols/raw-client.ts";

type HttpListener = "gateway" | "management" | "registry";

/** Outlasts every run, so that only their expiry removes the offsets and producers that refer to it. */
const lastingTopic = "lasting";

/** A workload whose every write uses new names, and fails unless its calls succeed. */
function workloadOf(
  name: string,
  { listener, namesPerWrite = 1 }: { readonly listener?: HttpListener; readonly namesPerWrite?: number },
  use: (client: Client, name: string) => Promise<unknown>,
): Workload {
  return {
    name,
    guarantee: "every call succeeds",
    config: () => (listener === undefined ? {} : { [`${listener}.listener`]: "" }),
    start(context) {
      let count = 0;
      return {
        setUp: (client) => createTopics(client, [lastingTopic], { "segment.ms": 60_000, "retention.ms": 60_000 }),
        async write(client) {
          for (let at = 0; at < namesPerWrite; at += 1) await use(client, `${context.name}.${count++}`);
        },
        check: async () => [],
        remove: (client) => removeAll(client, context.name),
      };
    },
  };
}

/** Calls a random node. */
function httpCaller({ address, login, signal }: Client, listener: HttpListener) {
  const authorization = `Basic ${btoa(`${login!.username}:${login!.password}`)}`;
  const headers = { authorization, "content-type": "application/json", connection: "close" };
  return async (method: string, path: string, body?: object): Promise<Response> => {
    const url = `http://${address(listener)}${path}`;
    const response = await fetch(url, { method, headers, body: body && JSON.stringify(body), signal });
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${await response.text()}`);
    return response;
  };
}

const subjects = drivers.map((driver) =>
  workloadOf(`${driver.name.toLowerCase().replaceAll(/\W+/g, "-")}-subjects`, { namesPerWrite: 4 }, (client, name) =>
    visitRaw(driver, client, async ({ logIn, until }) => {
      const subject = name.replaceAll(".", "/");
      const subscriber = await logIn({ isSubscriber: true, clientId: `${name}.in` });
      await subscriber.subscribe(subject);
      const publisher = await logIn({ clientId: `${name}.out` });
      // Not every protocol confirms a subscription, so the first message may miss it.
      do publisher.publish(subject, "news");
      while (!(await until(() => subscriber.messages.length > 0 || subscriber.isRejected, 1_000)));
      demand(!subscriber.isRejected, `rejected: ${subscriber.errors}`);
    }),
  ),
);

const abandoned = workloadOf("abandoned", { namesPerWrite: 8 }, async (client, name) => {
  const { varve } = client;
  await varve.transaction((transaction) => transaction.send(lastingTopic, { value: name }), { id: name });
  // The dash keeps the group from `removeAll`.
  await varve.admin.groups.seek(`left-${name}`, "end", { topics: [lastingTopic] });
  await visitRaw(mqtt311, client, async (raw) => {
    const session = await raw.logIn({ clientId: name, isPersistent: true });
    await session.subscribe(`${name}/in`);
    await publish(raw, session, `${name}/out`, "news");
  });
});

const http = workloadOf("http", { listener: "gateway" }, async (client, name) => {
  const call = httpCaller(client, "gateway");
  await (await call("POST", "/v1/topics", { name })).text();
  await (await call("POST", `/v1/topics/${name}/records`, { value: "news" })).text();
  await (await call("GET", `/v1/topics/${name}/records`)).text();
  for await (const chunk of (await call("GET", `/v1/stream?topic=${name}&from=start`)).body!)
    if (Buffer.from(chunk).includes("news")) break;
  const headers = { authorization: `Basic ${btoa(`${client.login!.username}:${client.login!.password}`)}` };
  const socket = new WebSocket(`ws://${client.address("gateway")}/v1/socket`, { headers });
  const { signal } = client;
  await once(socket, "open", { signal });
  socket.send(JSON.stringify({ type: "subscribe", id: 1, topics: [name] }));
  await once(socket, "message", { signal });
  socket.close();
});

const management = workloadOf("management", { listener: "management" }, async (client, name) => {
  const call = httpCaller(client, "management");
  await call("PUT", `/api/exchanges/%2F/${name}`, { type: "topic" });
  await call("PUT", `/api/queues/%2F/${name}`, { durable: true });
  await call("POST", `/api/bindings/%2F/e/${name}/q/${name}`, { routing_key: `${name}.#` });
  await call("DELETE", `/api/queues/%2F/${name}`);
  await call("DELETE", `/api/exchanges/%2F/${name}`);
});

const registryApi = workloadOf("registry-api", { listener: "registry" }, async (client, name) => {
  const call = httpCaller(client, "registry");
  const schema = JSON.stringify({ type: "record", name: "Row", doc: name, fields: [] });
  await (await call("POST", `/subjects/${name}/versions`, { schema })).text();
  for (const query of ["", "?permanent=true"]) await (await call("DELETE", `/subjects/${name}${query}`)).text();
});

export const realWorkloads: readonly Workload[] = [...subjects, abandoned, http, management, registryApi];
