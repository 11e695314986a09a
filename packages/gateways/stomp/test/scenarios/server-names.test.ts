// What a `host` header selects does not depend on the virtual hosts of other tenants.

import { expect, test } from "vitest";
import { password, Stage } from "../../../../../test/support/protocols/stage.ts";
import { stomp } from "../driver.ts";

/** Ann has the queue `orders` of the default host. Bill has every virtual host that starts with "b". */
async function twoTenants(serverNames: string[]) {
  const stage = await Stage.start(1, { "access.control": "enforce", "stomp.server.names": serverNames }, ["stomp"]);
  const [ann, bill] = [await stage.user("ann"), await stage.user("bill")];
  const prefix = { operation: "all", patternType: "prefixed" } as const;
  for (const resourceType of ["topic", "group"] as const)
    await stage.grant(
      { ...prefix, resourceType, principal: `User:${ann}`, resourceName: "orders" },
      { ...prefix, resourceType, principal: `User:${bill}`, resourceName: "b" },
    );

  async function errorsOfSending(user: string, host: string) {
    const client = await stage.dial(stomp);
    client.send(`CONNECT\naccept-version:1.2\nhost:${host}\nlogin:${user}\npasscode:${password}\n\n\0`);
    await stage.settle();
    if (client.errors.length === 0) client.send("SEND\ndestination:/queue/orders\n\none\0");
    await stage.world.runFor(2_000);
    return client.errors;
  }

  const countOf = async (topic: string) => (await stage.run(stage.varve.admin.listOffsets(topic, "latest")))[0]!.offset;
  return { ann, bill, errorsOfSending, countOf };
}

const [byDefault, withList] = [await twoTenants([]), await twoTenants(["Broker"])];

test("by default, another tenant's virtual host with the server's name changes nothing", async () => {
  const { ann, bill, errorsOfSending, countOf } = byDefault;
  expect(await errorsOfSending(ann, "broker")).toEqual([]);
  for (const host of ["vhost:broker", "broker", "broker"]) expect(await errorsOfSending(bill, host)).toEqual([]);
  expect(await errorsOfSending(ann, "broker")).toEqual([]);
  expect([await countOf("orders"), await countOf("broker.orders")]).toEqual([2, 3]);
});

test("with listed server names, every other name is denied alike, whether or not it exists", async () => {
  const { ann, bill, errorsOfSending, countOf } = withList;
  const whileAbsent = await errorsOfSending(ann, "billing");
  expect(whileAbsent).toEqual([expect.stringContaining("not found, or user")]);

  for (const host of ["billing", "vhost:broker"]) expect(await errorsOfSending(bill, host)).toEqual([]);
  expect(await errorsOfSending(ann, "billing")).toEqual(whileAbsent);
  expect(await errorsOfSending(ann, "broker:61613")).toEqual([]);
  for (const topic of ["orders", "billing.orders", "broker.orders"]) expect(await countOf(topic)).toBe(1);
});
