// The management API's logins and ACLs, on a simulated node.

import { expect, test } from "vitest";
import { superUser } from "../../../../../test/sim/security/plan.ts";
import { password, Stage } from "../../../../../test/support/protocols/stage.ts";
import { type Amqp10Client, amqp10, map, symbol } from "../../../amqp/test/v10/driver.ts";
import { routes } from "../../src/service.ts";
import { managementClient, statusesOf } from "../driver.ts";

const stage = await Stage.start(1, { "access.control": "enforce", "amqp.auto.create.virtual.hosts": false }, [
  "amqp",
  "management",
]);
const root = managementClient(stage, 1, superUser.username, superUser.password);
const all = { configure: ".*", write: ".*", read: ".*" };
const policy = { pattern: ".", definition: { "max-length": 100 } };
await statusesOf(
  root,
  "PUT /vhosts/secret",
  "PUT /queues/secret/secret",
  ["PUT /exchanges/secret/secret", { type: "fanout" }],
  "POST /bindings/secret/e/secret/q/secret",
  "POST /bindings/secret/e/secret/e/secret",
  ["PUT /policies/secret/secret", policy],
  ["PUT /users/secret", { password }],
  ["PUT /permissions/secret/secret", all],
);

async function connect(user: string, virtualHost: string): Promise<Amqp10Client> {
  const client = (await stage.dial(amqp10)) as Amqp10Client;
  client.openFields[0] = `vhost:${virtualHost}`;
  // Only a client that names its product is told why a virtual host is closed to it.
  client.openFields.push(...Array(6).fill(null), map([symbol("product"), "QpidJMS"]));
  await client.logIn({ user, password });
  return client;
}

const lines = Object.keys(routes).map((route) => route.replaceAll("*", "secret"));
const bodies = {
  exchanges: { type: "fanout" },
  policies: policy,
  users: { password: "other" },
  permissions: all,
  definitions: { queues: [{ name: "new", vhost: "secret" }] },
};

test("every route needs a login", async () => {
  const anonymous = managementClient(stage, 1);
  expect(await statusesOf(anonymous, ...lines)).toEqual(lines.map(() => 401));
  expect((await managementClient(stage, 1, "secret", "wrong")("GET /whoami")).head).toContain("Basic realm");
});

test("a user without ACLs sees and changes nothing of another's, on any route", async () => {
  const stranger = managementClient(stage, 1, await stage.user("stranger"));
  const owner = await connect("secret", "secret");
  const state = async () => [(await root("GET /definitions")).json, (await root("GET /permissions")).json];
  const before = await state();
  expect(before).toMatchObject([{ bindings: [{}, {}], policies: [{}] }, [{ user: "secret" }]]);
  for (const line of lines) {
    const isRead = line.startsWith("GET");
    const { status, json } = await stranger(
      line,
      isRead ? "" : (bodies[line.split("/")[1] as keyof typeof bodies] ?? ""),
    );
    // It may close its own connections, and finds none of that user.
    if (line === "DELETE /connections/username/secret") expect(status).toBe(204);
    else if (isRead && status === 200) expect(JSON.stringify(json), line).not.toContain("secret");
    else expect([401, 404], line).toContain(status);
  }
  expect(await state()).toEqual(before);
  expect(owner.errors).toEqual([]);
});

test("permissions for a virtual host let a user declare and connect there, and nowhere else", async () => {
  expect(
    await statusesOf(root, ["PUT /users/ann", { password, tags: "" }], "PUT /vhosts/shop", [
      "PUT /permissions/shop/ann",
      all,
    ]),
  ).toEqual([201, 201, 201]);
  const ann = managementClient(stage, 1, "ann");
  expect(
    await statusesOf(
      ann,
      "PUT /vhosts/shop",
      "PUT /queues/shop/mail",
      "PUT /vhosts/other",
      "PUT /queues/%2F/mail",
      "DELETE /vhosts/shop",
      ["PUT /policies/shop/p", policy],
    ),
  ).toEqual([204, 201, 401, 401, 401, 401]);
  expect((await ann("GET /vhosts?columns=name")).json).toEqual([{ name: "/" }, { name: "shop" }]);
  expect((await connect("ann", "secret")).errors).toEqual([expect.stringContaining("has no ACL in it")]);
  expect((await connect("ann", "shop")).errors).toEqual([]);
  expect((await ann("GET /connections")).json).toMatchObject([{ user: "ann", vhost: "shop" }]);

  await root("PUT /permissions/shop/ann", { ...all, configure: "^$" });
  expect((await root("GET /users/ann/permissions")).json).toEqual([
    { user: "ann", vhost: "shop", ...all, configure: "" },
  ]);
  expect(await statusesOf(ann, "PUT /queues/shop/more", "GET /queues/shop/mail")).toEqual([401, 200]);
  expect(await statusesOf(root, "DELETE /users/ann", "GET /users/ann", "GET /permissions/shop/ann")).toEqual([
    204, 404, 404,
  ]);
});

test("alarms need a right on the cluster, and messages the rights that AMQP asks for", async () => {
  expect((await root("GET /health/checks/alarms")).status).toBe(200);
  await statusesOf(root, ["PUT /users/writer", { password }], ["PUT /permissions/secret/writer", { ...all, read: "" }]);
  expect(
    await statusesOf(
      managementClient(stage, 1, "writer"),
      "GET /health/checks/alarms",
      "GET /aliveness-test/secret",
      ["POST /exchanges/secret/secret/publish", { routing_key: "", payload: "a", payload_encoding: "string" }],
      ["POST /queues/secret/secret/get", { ackmode: "ack_requeue_true" }],
    ),
  ).toEqual([401, 200, 200, 401]);
});

test("what ACLs cannot express is rejected", async () => {
  expect(
    await statusesOf(
      root,
      ["PUT /permissions/secret/bob", { ...all, read: "^orders" }],
      ["PUT /permissions/%2F/bob", all],
      ["PUT /permissions/secret/*", all],
      ["PUT /users/bob", { password, tags: "administrator" }],
      ["PUT /users/bob", { password_hash: "abc" }],
    ),
  ).toEqual([400, 400, 400, 400, 400]);
});
