// The performatives of AMQP 1.0, and the routes of its `/management` node.

import { codes, routes } from "../../../../packages/gateways/amqp/test/tables.ts";
import {
  type Amqp10Client,
  amqp10,
  binary,
  described,
  frame,
  type Item,
  map,
  symbol,
  ubyte,
} from "../../../../packages/gateways/amqp/test/v10/driver.ts";
import { fillRoute, type Names, type Surface } from "../names.ts";
import { type Tenant, throwIfRejected } from "../tenant.ts";

type Script = (client: Amqp10Client, address: string, caller: Tenant) => Promise<unknown>;

const body = described(0x75, binary("from-shop")).encoded;
const afterDelivery =
  (last: string): Script =>
  async (client, address, caller) => {
    client.grant(await client.attach(true, described(0x28, [address])), 0, 9);
    await caller.settle();
    if (last !== "") client.send(last);
  };

const scripts: Readonly<Record<string, Script>> = {
  open: async () => {},
  begin: async (client) => client.send(frame("begin", [null, 0, 9, 9], "", 1)),
  attach: async (client, address) => client.transfer(await client.attach(false, described(0x29, [address])), body),
  transfer: async (client, address) => client.transfer(0, described(0x73, [null, null, address]).encoded + body),
  flow: afterDelivery(""),
  disposition: afterDelivery(frame("disposition", [true, 0, null, true, described(codes.accepted, [])])),
  detach: afterDelivery(frame("detach", [1, true])),
  end: afterDelivery(frame("end", [])),
  close: afterDelivery(frame("close", [])),
};

function logIn(caller: Tenant, host: string): Promise<Amqp10Client> {
  const create: typeof amqp10.create = (time) =>
    Object.assign(amqp10.create(time), { openFields: [`vhost:${host}`, 65_536] });
  return caller.logIn({ ...amqp10, create }, { clientId: "bill-amqp10" }) as Promise<Amqp10Client>;
}

export const amqp10Frames: Surface = {
  name: "amqp10",
  rows: Object.keys(codes).filter((name) => codes[name] < codes.error),
  entryOf: (name) =>
    scripts[name] &&
    ((names) => {
      const [host, queue, subject] = [names.host, names.of("amqp"), names.of("subject")];
      const address = subject.startsWith("shop") ? `/queues/${encodeURIComponent(queue)}` : `/topic/${subject}`;
      return async (caller) => {
        const client = await logIn(caller, host);
        await scripts[name]!(client, address, caller);
        await caller.settle();
        if (name !== "close" || client.errors.length > 0) throwIfRejected(client);
      };
    }),
};

function requestOf(route: string, names: Names): [line: string, body: Item] {
  if (route.includes("/auth")) return [route, binary("shop-password")];
  if (!route.includes("/bindings")) {
    const name = () =>
      names[route.startsWith("PUT") ? "unused" : "of"](route.includes("/queues") ? "amqp" : "exchange");
    return [fillRoute(route, name), map([])];
  }
  const [src, dstq] = [names.of("exchange"), names.of("amqp")];
  const query = String(new URLSearchParams({ src, dstq, key: "key" }));
  const line = route.startsWith("GET") ? `${route}?${query}` : route.replace("*", query.replaceAll("&", ";"));
  return [line, map(["source", src, "destination_queue", dstq])];
}

export const amqp10Management: Surface = {
  name: "amqp10-management",
  rows: Object.keys(routes),
  entryOf: (route) => (names) => {
    const [host, [line, value]] = [names.host, requestOf(route, names)];
    const [method, path] = line.split(" ") as [string, string];
    return async (caller) => {
      const client = await logIn(caller, host);
      const ends = [described(0x28, ["/management"]), described(0x29, ["/management"])];
      const rest = [null, null, 0, null, null, null, map([symbol("paired"), true])];
      for (const handle of [1, 2])
        client.send(frame("attach", ["pair", handle, handle === 2, ubyte(1), null, ...ends, ...rest]));
      client.grant(2, 0, 1);
      await caller.settle();
      client.transfer(1, described(0x73, ["1", null, path, method, "$me"]).encoded + described(0x77, value).encoded, [
        true,
      ]);
      await caller.until(() => client.sections.length > 0 || client.isRejected);
      throwIfRejected(client);
      const status = Number(client.sections[0]!.get(0x73)![3]);
      if (status >= 400) throw new Error(`${status} ${client.payloads[0]}`);
    };
  },
  rejections: { "PUT /auth/tokens": /set up to verify JWTs/ },
};
