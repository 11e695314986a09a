// Who may use which virtual host, before and after ACLs are enforced. The tests run in order.

import { expect, test } from "vitest";
import { superUser } from "../../../../../test/sim/security/plan.ts";
import { password, Stage } from "../../../../../test/support/protocols/stage.ts";
import { type Amqp10Client, amqp10, map, symbol } from "../../../amqp/test/v10/driver.ts";
import { amqp091, consumeFrame } from "../../../amqp/test/v091/driver.ts";
import { stomp } from "../../../stomp/test/driver.ts";
import { managementClient, statusesOf } from "../driver.ts";

const stage = await Stage.start(1, { "access.control": "enforce" }, ["amqp", "stomp", "management"]);
const { admin } = stage.varve;
const asRoot = () => managementClient(stage, 1, superUser.username, superUser.password);
const [ann, stranger] = [await stage.user("ann"), await stage.user("stranger")];
const reading = { principal: `User:${ann}`, operation: "read", resourceType: "topic" } as const;
await stage.grant(
  ...["cart.", "sns."].map((resourceName) => ({ ...reading, resourceName, patternType: "prefixed" as const })),
  { ...reading, resourceName: "mail.out" },
);

async function restart(mode: "permissive" | "enforce"): Promise<void> {
  await stage.stop(1);
  await stage.run(stage.boot(1, { "access.control": mode }));
  await stage.world.runFor(5_000);
}

async function errorsOfOpening(user: string, virtualHost: string): Promise<unknown> {
  const client = (await stage.dial(amqp10)) as Amqp10Client;
  client.openFields[0] = `vhost:${virtualHost}`;
  client.openFields.push(...Array(6).fill(null), map([symbol("product"), "QpidJMS"]));
  await client.logIn({ user, password });
  return client.errors;
}

async function errorsOfConnecting(user: string, host: string) {
  const client = await stage.dial(stomp);
  client.send(`CONNECT\naccept-version:1.2\nhost:${host}\nlogin:${user}\npasscode:${password}\n\n\0`);
  await stage.settle();
  return client.errors;
}

/** @returns why the queue was rejected. */
async function importQueue(virtualHost: string, name = "out"): Promise<string | undefined> {
  const queues = [{ virtualHost, name, isDurable: true, isAutoDelete: false, arguments: {}, policy: {} }];
  return (await stage.run(admin.amqp.declare({ exchanges: [], queues, bindings: [] }))).queues[0]!.problem;
}

async function findingsOf(wanted: string): Promise<string[]> {
  const { findings = [] } = await stage.run(admin.describeHealth());
  return findings.filter(({ kind }) => kind === wanted).map(({ what }) => what);
}

test("in permissive mode everything works, and health names the hosts and grants", async () => {
  await restart("permissive");
  for (const host of ["cart", "/cart", "sns"]) expect(await importQueue(host)).toBeUndefined();
  expect(await errorsOfOpening(stranger, "cart")).toEqual([]);
  expect(await findingsOf("shared-name")).toEqual([
    expect.stringMatching(/'\/cart' and 'cart'.*User:ann/),
    expect.stringMatching(/'sns'.*User:ann/),
  ]);
});

test("in permissive mode STOMP takes any server name", async () => {
  for (const host of ["cart", "localhost", "mq.example.com"]) expect(await errorsOfConnecting(ann, host)).toEqual([]);
});

test("a virtual host with another gateway's prefix takes no permission", async () => {
  const grant = await asRoot()(`PUT /permissions/sns/${stranger}`, { configure: "", write: "", read: ".*" });
  expect(grant).toMatchObject({ status: 400, json: { reason: expect.stringContaining("another gateway") } });
});

test("once ACLs are enforced, the virtual hosts that exist keep working", async () => {
  await restart("enforce");
  for (const host of ["cart", "/cart", "sns"]) {
    expect(await importQueue(host, "more")).toBeUndefined();
    expect(await errorsOfOpening(ann, host)).toEqual([]);
  }
});

test("a user opens only the virtual hosts in which it has a right", async () => {
  for (const host of ["cart", "new"])
    expect(await errorsOfOpening(stranger, host)).toEqual([expect.stringContaining("has no ACL in it")]);
  expect(await errorsOfOpening(ann, "mail")).toEqual([]);
  expect(await errorsOfOpening(ann, "mai")).toHaveLength(1);
  await stage.grant({ ...reading, permission: "deny", resourceName: "mail.", patternType: "prefixed" });
  expect(await errorsOfOpening(ann, "mail")).toHaveLength(1);
});

test("a user without any ACL gets no server-named queue in the default virtual host", async () => {
  const { errors } = await stage.subscriber(stomp, "news", { user: stranger });
  expect(errors).toEqual([expect.stringContaining("lacks any permission")]);
});

test("a user without any ACL gets no direct reply-to queue", async () => {
  const client = await stage.dial(amqp091);
  await client.logIn({ user: stranger, password });
  client.send(consumeFrame("amq.rabbitmq.reply-to", {}, true));
  await stage.settle();
  expect(client.errors).toEqual([expect.stringContaining("lacks any permission")]);
});

test("a new virtual host gets neither a twin's prefix nor another gateway's", async () => {
  expect(await importQueue("shop")).toBeUndefined();
  expect(await importQueue("/shop")).toContain("would share the topic prefix");
  expect(await importQueue("sqs")).toContain("another gateway");
  expect(await statusesOf(asRoot(), "DELETE /vhosts/sns", "PUT /vhosts/sns", "PUT /vhosts/%2Fsns")).toEqual([
    204, 400, 400,
  ]);
});

test("STOMP rejects a denied virtual host, and uses the default one for a known server name", async () => {
  for (const host of ["vhost:shop", "vhost:absent"])
    expect(await errorsOfConnecting(ann, host)).toEqual([expect.stringContaining("not found, or user")]);
  for (const host of ["cart", "localhost"]) expect(await errorsOfConnecting(ann, host)).toEqual([]);
  const [denial] = await errorsOfConnecting(stranger, "shop");
  expect([denial.replace("shop", "none")]).toEqual(await errorsOfConnecting(stranger, "none"));
  expect(await findingsOf("unclear-stomp-host")).toEqual([]);
});
