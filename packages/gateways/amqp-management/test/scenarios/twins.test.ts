// Virtual hosts with the same topic prefix, such as `shop` and `/shop`, both of which can come into use
// while ACLs are not enforced. The tests run in order.

import { topicNameOf } from "@varve/gateway-exchanges";
import { expect, test } from "vitest";
import { superUser } from "../../../../../test/sim/security/plan.ts";
import { password, Stage } from "../../../../../test/support/protocols/stage.ts";
import { type Amqp10Client, amqp10, map, symbol } from "../../../amqp/test/v10/driver.ts";
import { managementClient, statusesOf } from "../driver.ts";

const stage = await Stage.start(1, { "access.control": "enforce" }, ["amqp", "management"]);
const root = managementClient(stage, 1, superUser.username, superUser.password);
const all = { configure: ".*", write: ".*", read: ".*" };
await root("PUT /users/ann", { password });
await restart("permissive");

async function restart(mode: "permissive" | "enforce"): Promise<void> {
  await stage.stop(1);
  await stage.run(stage.boot(1, { "access.control": mode }));
  await stage.world.runFor(5_000);
}

async function errorsOfOpening(virtualHost: string): Promise<unknown> {
  const client = (await stage.dial(amqp10)) as Amqp10Client;
  client.openFields[0] = `vhost:${virtualHost}`;
  client.openFields.push(...Array(6).fill(null), map([symbol("product"), "QpidJMS"]));
  await client.logIn({ user: "ann", password });
  return client.errors;
}

/** Declares a queue as `varve amqp import` does, which creates no virtual host. @returns why it was rejected. */
async function importQueue(virtualHost: string, name: string, validateOnly = false): Promise<string | undefined> {
  const queues = [{ virtualHost, name, isDurable: true, isAutoDelete: false, arguments: {}, policy: {} }];
  const declaring = stage.varve.admin.amqp.declare({ exchanges: [], queues, bindings: [] }, { validateOnly });
  return (await stage.run(declaring)).queues[0]!.problem;
}

test.each([
  ["shop", "/shop"],
  ["/bank", "bank"],
  ["shop.eu", topicNameOf("shop.eu", "mail").split(".")[0]!],
])("once %s is created, %s cannot be created, granted, imported or opened", async (host, twin) => {
  const [own, other] = [host, twin].map(encodeURIComponent);
  expect(await statusesOf(root, `PUT /vhosts/${own}`, [`PUT /permissions/${own}/ann`, all])).toEqual([201, 201]);
  const cause = expect.stringContaining(`the existing vhost '${host}' would share the topic prefix`);
  expect(await root(`PUT /vhosts/${other}`)).toMatchObject({ status: 400, json: { reason: cause } });
  expect((await root("POST /definitions", { vhosts: [{ name: twin }] })).status).toBe(400);
  expect((await root(`PUT /permissions/${other}/ann`, all)).status).toBe(404);
  expect(await importQueue(twin, "mail", true)).toEqual(cause);
  expect(await importQueue(twin, "mail")).toEqual(cause);
  expect(await errorsOfOpening(twin)).toEqual([cause]);
  expect(await errorsOfOpening(host)).toEqual([]);
});

test("a grant keeps the twin of a virtual host that exists by use from coming into use", async () => {
  expect(await importQueue("/mail", "out")).toBeUndefined();
  expect(await statusesOf(root, "PUT /vhosts/mail", ["PUT /permissions/%2Fmail/ann", all])).toEqual([400, 201]);
  expect(await importQueue("mail", "out")).toContain("would share the topic prefix 'mail.'");
});

test("twins that exist by use keep working, are logged once, and take no grant until one is deleted", async () => {
  for (const name of ["a", "b"])
    for (const host of ["old", "/old"]) expect(await importQueue(host, name)).toBeUndefined();
  expect(stage.logs().filter(({ prefix }) => prefix !== undefined)).toMatchObject([
    { level: "warn", virtualHosts: "/old, old", prefix: "old." },
  ]);
  const grant: [string, unknown] = ["PUT /permissions/old/ann", all];
  expect(await statusesOf(root, grant, "PUT /vhosts/old", "DELETE /vhosts/%2Fold", grant)).toEqual([
    400, 400, 204, 201,
  ]);
});

test("the permissions of a deleted virtual host do not open a later twin", async () => {
  await restart("enforce");
  await statusesOf(root, "PUT /vhosts/past", ["PUT /permissions/past/ann", all]);
  expect(await statusesOf(root, "DELETE /vhosts/past", "PUT /vhosts/%2Fpast", "PUT /queues/%2Fpast/mail")).toEqual([
    204, 201, 201,
  ]);
  expect((await managementClient(stage, 1, "ann")("GET /queues/%2Fpast/mail")).status).toBe(404);
  expect((await root("GET /permissions/shop/ann")).status).toBe(200);
});
