// With `stomp.server.names`, what a `host` header selects does not depend on which virtual hosts exist.

import { expect, test } from "vitest";
import { password, Stage } from "../../../../../test/support/protocols/stage.ts";
import { stomp } from "../driver.ts";

const stage = await Stage.start(1, { "access.control": "enforce", "stomp.server.names": ["Broker"] }, ["stomp"]);

async function errorsOfSending(user: string, host: string) {
  const client = await stage.dial(stomp);
  client.send(`CONNECT\naccept-version:1.2\nhost:${host}\nlogin:${user}\npasscode:${password}\n\n\0`);
  await stage.settle();
  if (client.errors.length === 0) client.send("SEND\ndestination:/queue/orders\n\none\0");
  await stage.world.runFor(2_000);
  return client.errors;
}

test("another tenant's virtual hosts are neither shown, nor take over the server's name", async () => {
  const [ann, bill] = [await stage.user("ann"), await stage.user("bill")];
  const prefix = { operation: "all", patternType: "prefixed" } as const;
  for (const resourceType of ["topic", "group"] as const)
    await stage.grant(
      { ...prefix, resourceType, principal: `User:${ann}`, resourceName: "orders" },
      { ...prefix, resourceType, principal: `User:${bill}`, resourceName: "b" },
    );
  const whileAbsent = await errorsOfSending(ann, "billing");
  expect(whileAbsent).toEqual([expect.stringContaining("not found, or user")]);

  for (const host of ["billing", "vhost:broker"]) expect(await errorsOfSending(bill, host)).toEqual([]);
  expect(await errorsOfSending(ann, "billing")).toEqual(whileAbsent);
  expect(await errorsOfSending(ann, "broker:61613")).toEqual([]);
  for (const topic of ["orders", "billing.orders", "broker.orders"])
    expect(await stage.run(stage.varve.admin.listOffsets(topic, "latest"))).toMatchObject([{ offset: 1 }]);
});
