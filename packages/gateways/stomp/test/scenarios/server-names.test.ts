// What a `host` header selects does not depend on the virtual hosts of other tenants.

import { expect, test } from "vitest";
import { password, Stage } from "../../../../../test/support/protocols/stage.ts";
import { stomp } from "../driver.ts";

/** Ann has the queue `orders` of the default host, Bill the hosts that start with "b" or "l", and Wide all. */
async function twoTenants(serverNames: string[]) {
  const stage = await Stage.start(1, { "access.control": "enforce", "stomp.server.names": serverNames }, ["stomp"]);
  const [ann, bill, wide] = [await stage.user("ann"), await stage.user("bill"), await stage.user("wide")];
  const prefix = { operation: "all", patternType: "prefixed" } as const;
  for (const resourceType of ["topic", "group"] as const)
    await stage.grant(
      { ...prefix, resourceType, principal: `User:${ann}`, resourceName: "orders" },
      { ...prefix, resourceType, principal: `User:${bill}`, resourceName: "b" },
      { ...prefix, resourceType, principal: `User:${bill}`, resourceName: "l" },
      { operation: "all", resourceType, principal: `User:${wide}`, resourceName: "*" },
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
  const advertisedName = (await stage.run(stage.varve.admin.describeCluster())).brokers[0]!.address;
  const findings = async () => (await stage.run(stage.varve.admin.describeHealth())).findings.map(({ what }) => what);
  return { findings, ann, bill, wide, advertisedName, errorsOfSending, countOf };
}

const [byDefault, withList] = [await twoTenants([]), await twoTenants(["Broker"])];

test("a denied virtual host and an unknown server name get the same error, and never mean the default host", async () => {
  const { ann, bill, errorsOfSending, countOf } = byDefault;
  const whileAbsent = await errorsOfSending(ann, "broker");
  expect(whileAbsent).toEqual([expect.stringContaining("stomp.server.names")]);
  expect(await errorsOfSending(bill, "broker")).toEqual(whileAbsent);
  for (const host of ["vhost:broker", "broker"]) expect(await errorsOfSending(bill, host)).toEqual([]);
  expect(await errorsOfSending(ann, "broker")).toEqual(whileAbsent);

  const serverNames = ["", "/", "LocalHost:61613", "10.0.0.7", "::1", "[fd00::7]:61613", byDefault.advertisedName];
  for (const host of serverNames) expect(await errorsOfSending(ann, host)).toEqual([]);
  expect([await countOf("orders"), await countOf("broker.orders")]).toEqual([serverNames.length, 2]);
});

test("a virtual host with the server's name neither takes over nor locks out the clients of others", async () => {
  const { ann, bill, wide, errorsOfSending, countOf } = byDefault;
  expect(await errorsOfSending(wide, "localhost")).toEqual([]);
  expect(await errorsOfSending(bill, "vhost:localhost")).toEqual([]);
  const before = await countOf("orders");
  for (const user of [wide, ann, bill]) expect(await errorsOfSending(user, "localhost")).toEqual([]);
  expect([await countOf("orders"), await countOf("localhost.orders")]).toEqual([before + 2, 2]);
  expect(await byDefault.findings()).toContainEqual(expect.stringMatching(/User:wide.*"localhost".*names both/));
});

test("a listed name means the default host for every user, whatever exists", async () => {
  const { ann, bill, wide, errorsOfSending, countOf } = withList;
  expect(await errorsOfSending(bill, "vhost:broker")).toEqual([]);
  expect(await errorsOfSending(ann, "broker:61613")).toEqual([]);
  expect(await errorsOfSending(wide, "broker")).toEqual([]);
  expect([await countOf("orders"), await countOf("broker.orders")]).toEqual([2, 1]);
});
