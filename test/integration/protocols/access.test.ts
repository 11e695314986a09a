// The contract suite: logins, ACLs and quotas, for every gateway.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: key prefixes have variables

import type { AclSpec } from "@varve/client";
import { type ProtocolName, protocols } from "@varve/model";
import { loginMsMax } from "@varve/security";
import { describe, expect, test } from "vitest";
import { type MqttClient, mqtt5, mqtt311 } from "../../../packages/gateways/mqtt/test/driver.ts";
import { stomp } from "../../../packages/gateways/stomp/test/driver.ts";
import { zeromq } from "../../../packages/gateways/zeromq/test/driver.ts";
import { superUser } from "../../sim/security/plan.ts";
import { drivers } from "../../support/protocols/drivers.ts";
import { type Driver, type Login, swapSeparator } from "../../support/protocols/raw-client.ts";
import { numbered, password, Stage } from "../../support/protocols/stage.ts";

const stage = await Stage.start(2, { "access.control": "enforce", "gateway.routes": ["fleet/#=fleet"] });
const { security } = stage.varve.admin;
const root = { user: superUser.username, password: superUser.password };

const topicOf = (protocol: ProtocolName) => protocols[protocol].topic ?? protocol;

function keyAcl({ protocol, separator }: Driver, user: string, operation: "read" | "write", prefix: string): AclSpec {
  const keyPrefix = swapSeparator(prefix, separator);
  return { principal: `User:${user}`, operation, resourceType: "topic", resourceName: topicOf(protocol), keyPrefix };
}

for (const operation of ["read", "write"] as const) {
  const own = drivers.map((driver) => keyAcl(driver, "*", operation, "devices/${user}/"));
  await stage.grant(...own, { ...own[0]!, resourceName: "fleet", keyPrefix: "fleet/${user}/" });
}

/** Publishes each subject with itself as the payload, on a connection of its own, since a denial may close it. */
async function publishEach(driver: Driver, login: Login, ...subjects: string[]) {
  const clients = [];
  for (const subject of subjects) {
    const client = await stage.publisher(driver, login);
    client.publish(subject, subject);
    clients.push(client);
    await stage.settle();
  }
  return clients;
}

describe.each(drivers)("$name", (driver) => {
  const { protocol, features } = driver;
  const deny = (acl: AclSpec) => stage.grant({ ...acl, permission: "deny" });

  test("only the right password logs in, and a failure is audited and stores nothing", async () => {
    const user = await stage.user("device");
    const watcher = await stage.subscriber(driver, "devices/#", root);
    const sinceMs = stage.world.nowMs;
    for (const login of [{ user, password: "guess" }, { user: "unknown", password }, { user, password: "" }, {}]) {
      const client = await stage.dial(driver);
      expect(await client.logIn(login)).toBe(false);
      expect(client.errors).not.toEqual([]);
      client.publish(`devices/${user}/a`, "without a login");
    }
    await publishEach(driver, { user }, `devices/${user}/a`);
    expect(watcher.payloads).toEqual([`devices/${user}/a`]);
    expect(stage.logs(sinceMs)).toContainEqual(expect.objectContaining({ event: "login-failed", protocol, user }));
    expect(JSON.stringify(stage.logs(sinceMs))).not.toMatch(/guess|secret/);
    const closes = stage.logs(sinceMs).filter((line) => line.message === "closing connection");
    // A Redis connection stays open after a failed AUTH.
    if (protocol !== "redis") expect(closes[0]).toMatchObject({ protocol, reason: "denied" });
  });

  test("a connection without a login is closed at the deadline, and one with a login stays", async () => {
    const [silent, loggedIn] = [await stage.dial(driver), await stage.publisher(driver, root)];
    expect(await stage.until(() => silent.isClosed, loginMsMax + 2_000)).toBe(true);
    await stage.settle();
    expect(loggedIn.isRejected).toBe(false);
  });

  test.each(["deleteUser", "setPassword"] as const)(
    "%s closes the user's connections on every node",
    async (change) => {
      const user = await stage.user("device");
      const clients = [
        await stage.publisher(driver, { user }),
        await stage.subscriber(driver, `devices/${user}/#`, { user, node: 2 }),
      ];
      await stage.run(change === "deleteUser" ? security.deleteUser(user) : security.setPassword(user, "another"));
      expect(await stage.until(() => clients.every(({ isClosed }) => isClosed), 1_000)).toBe(true);
      // A Redis client takes every error for the reply to a command.
      if (features.includes("errors")) expect(clients[0]!.errors).toHaveLength(protocol === "redis" ? 0 : 1);
      expect(await (await stage.dial(driver)).logIn({ user, password })).toBe(false);
    },
  );

  test("a device writes under its own prefix only, and learns of a denial if its protocol can report one", async () => {
    const user = await stage.user("device");
    const watcher = await stage.subscriber(driver, "#", { ...root, node: 2 });
    const sinceMs = stage.world.nowMs;
    const own = [`devices/${user}/a`, `fleet/${user}/a`];
    const foreign = ["devices/other/a", `devices/${user}x/a`, `devices/${user}`, "fleet/other/a", "a"];
    const clients = await publishEach(driver, { user }, ...own, ...foreign);
    expect(watcher.payloads).toEqual(own);
    // MQTT 3.1.1 can only acknowledge or close, and after a close the client would send the message again.
    const isDropped = driver === mqtt311;
    const rejections = clients.map(({ isRejected }) => isRejected);
    expect(rejections).toEqual([...own.map(() => false), ...foreign.map(() => !isDropped)]);
    expect(clients.slice(own.length).map(({ acks }) => acks)).toEqual(foreign.map(() => Number(isDropped)));
    if (isDropped) {
      expect(stage.logs(sinceMs)).toContainEqual(expect.objectContaining({ reason: "denied", user, topicName: "a" }));
      clients.at(-1)!.publish(own[0]!, "later");
      await stage.settle();
      expect(watcher.payloads).toEqual([...own, "later"]);
    }
    if (features.includes("errors")) expect(clients.at(-1)!.errors).toHaveLength(1);
    expect(stage.logs(sinceMs)).toContainEqual(expect.objectContaining({ event: "denied", protocol, user, key: "a" }));
    expect(stage.logs(sinceMs)).not.toContainEqual(expect.objectContaining({ protocol, reason: "protocol" }));
  });

  test("a device reads under its own prefix only, whatever its filter", async () => {
    const user = await stage.user("device");
    const readers = [];
    for (const filter of ["#", "devices/#", `devices/${user}/#`, "devices/other/#", "devices/other/a", "fleet/#"])
      readers.push(await stage.subscriber(driver, filter, { user, node: 2 }));
    const [own, routed] = [`devices/${user}/a`, `fleet/${user}/a`];
    await publishEach(driver, root, "devices/other/a", `devices/${user}x/a`, own, "fleet/other/a", routed);
    await stage.run(stage.varve.send(topicOf(protocol), { value: `devices/${user}/without a key` }));
    await stage.settle();
    expect(readers.map(({ payloads }) => payloads)).toEqual([[own, routed], [own], [own], [], [], [routed]]);
    expect(readers.slice(0, 5).map(({ isRejected }) => isRejected)).toEqual([false, false, false, true, true]);
  });

  test("a user whose name contains a separator or a wildcard reaches no other device", async () => {
    const victim = await stage.user("device");
    const subject = `devices/${victim}/x/a`;
    const watcher = await stage.subscriber(driver, "devices/#", root);
    const readers = [];
    for (const user of [`${victim}${driver.separator}x`, `*${victim}`]) {
      await stage.run(security.createUser(user, password));
      readers.push(await stage.subscriber(driver, "devices/#", { user }));
      await publishEach(driver, { user }, subject);
    }
    await publishEach(driver, { user: victim }, subject);
    expect([watcher, ...readers].map(({ payloads }) => payloads)).toEqual([[subject], [], []]);
  });

  test("a deny and a revocation apply to open connections", async () => {
    const user = await stage.user("service");
    const grants = (["read", "write"] as const).map((operation) => keyAcl(driver, user, operation, `${user}/`));
    await stage.grant(...grants);
    const [reader, writer] = [
      await stage.subscriber(driver, `${user}/#`, { user, node: 2 }),
      await stage.publisher(driver, { user }),
    ];
    writer.publish(`${user}/secret/a`, "before");
    await stage.settle();
    await deny(keyAcl(driver, user, "read", `${user}/secret/`));
    writer.publish(`${user}/secret/a`, "denied");
    writer.publish(`${user}/open`, "open");
    await stage.settle();
    await stage.run(security.deleteAcls({ principal: `User:${user}`, includeKeyPrefixes: true }));
    writer.publish(`${user}/open`, "revoked");
    await publishEach(driver, root, `${user}/late`);
    expect(reader.payloads).toEqual(["before", "open"]);
    const stored = await stage.stored(topicOf(protocol), user + driver.separator);
    expect(stored).toEqual(["before", "denied", "open", `${user}/late`]);
  });

  if (features.includes("groups")) {
    test("a group's member neither gets nor takes away another device's messages, also after a revocation", async () => {
      const [owner, other] = [await stage.user("device"), await stage.user("device")];
      const [group, own] = [stage.name("group"), `devices/${owner}/#`];
      const member = await stage.subscriber(driver, own, { user: owner, group });
      const supervisor = await stage.subscriber(driver, "devices/#", { ...root, group: stage.name("group") });
      const intruders = [
        await stage.subscriber(driver, own, { user: other, group, node: 2 }),
        await stage.subscriber(driver, "devices/#", { user: other, group: stage.name("group"), node: 2 }),
      ];
      const writer = await stage.publisher(driver, root);
      for (const payload of numbered(20)) writer.publish(`devices/${owner}/a`, payload);
      await stage.until(() => member.messages.length === 20 && supervisor.messages.length === 20);
      expect(member.payloads.toSorted()).toEqual(numbered(20).sort());

      const standIn = await stage.subscriber(driver, own, { ...root, group, node: 2 });
      await deny(keyAcl(driver, owner, "read", "devices/"));
      await stage.settle();
      for (const payload of numbered(20)) writer.publish(`devices/${owner}/a`, payload);
      await stage.until(() => standIn.messages.length === 20);
      expect([member, standIn, ...intruders].map(({ messages }) => messages.length)).toEqual([20, 20, 0, 0]);
    });

    test("a member with fewer rights does not make its group lose messages", async () => {
      const [user, group] = [await stage.user("device"), stage.name("group")];
      const narrow = await stage.subscriber(driver, "devices/#", { user, group });
      const wide = await stage.subscriber(driver, "devices/#", { ...root, group, node: 2 });
      const writer = await stage.publisher(driver, root);
      for (const payload of numbered(20)) writer.publish("devices/other/a", payload);
      await stage.until(() => wide.messages.length === 20);
      expect([narrow.messages.length, wide.messages.length]).toEqual([0, 20]);
    });
  }

  test.each(["producer_byte_rate", "consumer_byte_rate"] as const)(
    "%s delays its user only, and loses nothing",
    async (quota) => {
      const user = await stage.user("device");
      await stage.run(security.setQuota(user, { [quota]: 10_000 }));
      const subject = `devices/${user}/a`;
      const isWriting = quota === "producer_byte_rate";
      const reader = await stage.subscriber(driver, subject, isWriting ? root : { user });
      const writer = await stage.publisher(driver, isWriting ? { user } : root);
      const [bystander, other] = [await stage.subscriber(driver, "free/a", root), await stage.publisher(driver, root)];
      const payloads = numbered(10, 4_000);
      const startMs = stage.world.nowMs;
      for (const payload of payloads) {
        writer.publish(subject, payload);
        await stage.world.runFor(20);
      }
      other.publish("free/a", "free");
      expect(await stage.until(() => bystander.messages.length === 1, 200)).toBe(true);
      await stage.until(() => reader.messages.length === payloads.length);
      expect(reader.payloads).toEqual(payloads);
      // The subscriber's queue has a copy of its own.
      const copies = isWriting && features.includes("exchanges") ? 2 : 1;
      expect(stage.world.nowMs - startMs).toSatisfy((ms: number) => ms > 500 * copies && ms < 6_000 * copies);
    },
  );

  test("the connection quota rejects one more, until a connection closes", async () => {
    const user = await stage.user("device");
    await stage.run(security.setQuota(user, { connections: 1 }));
    const [first, second] = [await stage.publisher(driver, { user }), await stage.dial(driver)];
    expect(await second.logIn({ user, password })).toBe(false);
    // ZeroMQ only closes, since libzmq does not reconnect after an error.
    expect(protocol === "zeromq" ? second.isClosed : second.errors.length === 1).toBe(true);
    first.wire.destroy();
    await stage.settle();
    await stage.publisher(driver, { user });
  });

  if (protocol !== "mqtt") return;

  test("a device neither reads, replaces nor clears another's retained message", async () => {
    const [owner, other] = [await stage.user("device"), await stage.user("device")];
    const subject = `devices/${owner}/state`;
    for (const [user, payload] of [
      [owner, "kept"],
      [other, "forged"],
      [other, ""],
    ] as const) {
      const client = (await stage.publisher(driver, { user })) as MqttClient;
      client.publish(subject, payload, { isRetained: true });
      await stage.until(() => client.acks > 0 || client.isRejected);
    }
    const readers = [await stage.subscriber(driver, subject, { user: owner, node: 2 })];
    for (const filter of ["#", "devices/+/state"])
      readers.push(await stage.subscriber(driver, filter, { user: other }));
    await stage.settle();
    expect(readers.map(({ payloads }) => payloads)).toEqual([["kept"], [], []]);
    const cleaner = (await stage.publisher(driver, root)) as MqttClient;
    cleaner.publish(subject, "", { isRetained: true });
    await stage.until(() => cleaner.acks > 0);
  });

  test("a will needs the permission both at the connect and when it is due", async () => {
    const watcher = await stage.subscriber(driver, "devices/#", { ...root, node: 2 });
    for (const payload of ["allowed", "foreign", "revoked", "removed"]) {
      const user = await stage.user("device");
      const client = await stage.dial(driver);
      const will = { subject: `devices/${payload === "foreign" ? "other" : user}/status`, payload };
      expect(await client.logIn({ user, password, clientId: user, will })).toBe(payload !== "foreign");
      if (payload === "revoked") await deny(keyAcl(driver, user, "write", "devices/"));
      if (payload === "removed") await stage.run(security.deleteUser(user));
      client.wire.destroy();
    }
    await stage.world.runFor(2_000);
    expect(watcher.payloads).toEqual(["allowed"]);
  });

  test.each(["unchanged", "denied", "recreated", "another user"] as const)(
    "a stored session's messages go only to a user who may still read them: %s",
    async (change) => {
      const user = await stage.user("device");
      const login = { user, clientId: user, isPersistent: true };
      const first = await stage.subscriber(driver, `devices/${user}/#`, login);
      first.wire.pause();
      await publishEach(driver, root, `devices/${user}/in flight`);
      first.wire.destroy();
      await stage.settle();
      await publishEach(driver, root, `devices/${user}/queued`);
      if (change === "denied") await deny(keyAcl(driver, user, "read", "devices/"));
      if (change === "another user") login.user = await stage.user("device");
      if (change === "recreated") {
        await stage.run(security.deleteUser(user));
        await stage.run(security.createUser(user, password));
      }
      const second = (await stage.publisher(driver, { ...login, node: 2 })) as MqttClient;
      await publishEach(driver, root, `devices/${user}/live`);
      const expected = change === "unchanged" ? ["in flight", "queued", "live"] : [];
      expect(second.payloads).toEqual(expected.map((last) => `devices/${user}/${last}`));
      expect(second.isSessionPresent).toBe(change === "unchanged" || change === "denied");
    },
  );

  test("a client id narrows its user's prefix, and gives another user nothing", async () => {
    const [user, other] = [await stage.user("hub"), await stage.user("hub")];
    await stage.grant(...[user, other].map((name) => keyAcl(driver, name, "read", "hubs/${user}/${clientId}/")));
    const readers = [];
    for (const login of [
      { user, clientId: "a" },
      { user, clientId: "a/x" },
      { user, clientId: "+" },
      { user },
      { user: other, clientId: "a" },
    ])
      readers.push(await stage.subscriber(driver, "hubs/#", login));
    await publishEach(driver, root, `hubs/${user}/a/x/1`, `hubs/${user}/b/1`, `hubs/${user}//1`);
    expect(readers.map(({ payloads }) => payloads)).toEqual([[`hubs/${user}/a/x/1`], [], [], [], []]);
    expect(readers[0]!.isClosed).toBe(false);
  });
});

test("a message with another device's response topic is neither stored nor retained", async () => {
  const user = await stage.user("device");
  const subject = `devices/${user}/ask`;
  const live = await stage.subscriber(mqtt5, subject, root);
  for (const [owner, isRetained] of [
    [user, false],
    ["other", false],
    ["other", true],
  ] as const) {
    const client = (await stage.publisher(mqtt5, { user })) as MqttClient;
    client.publish(subject, owner, { isRetained, responseTopic: `devices/${owner}/door` });
    await stage.until(() => client.acks > 0 || client.isRejected);
  }
  const late = await stage.subscriber(mqtt5, subject, root);
  await stage.settle();
  expect([live.payloads, late.payloads]).toEqual([[user], []]);
});

test("a PUSH socket writes under its own prefix only, and a PULL socket needs the whole topic", async () => {
  const [device, worker] = [await stage.user("device"), await stage.user("worker")];
  const resourceName = "zeromq.jobs";
  const whole = { principal: `User:${worker}`, operation: "read", resourceType: "topic", resourceName } as const;
  const own = (["read", "write"] as const).map((operation) => keyAcl(zeromq, device, operation, "jobs/${user}/"));
  await stage.grant(whole, ...own.map((acl) => ({ ...acl, resourceName })));
  const [push, pull] = [{ isPipeline: true }, { isPipeline: true, isSubscriber: true }];
  for (const login of [
    { ...pull, user: device },
    { ...push, user: worker },
  ]) {
    const client = await stage.dial(zeromq);
    expect([await client.logIn({ ...login, password }), client.errors]).toEqual([false, ["400"]]);
  }

  const puller = await stage.publisher(zeromq, { ...pull, user: worker, node: 2 });
  const job = `jobs/${device}/a`;
  const pushers = await publishEach(zeromq, { ...push, user: device }, "jobs/other/a", job);
  await stage.until(() => puller.messages.length > 0);
  expect([puller.payloads, pushers.map(({ isRejected }) => isRejected)]).toEqual([[job], [true, false]]);

  await stage.run(security.deleteAcls(whole));
  await publishEach(zeromq, { ...push, ...root }, "after the revocation");
  const standIn = await stage.publisher(zeromq, { ...pull, ...root });
  await stage.until(() => standIn.messages.length > 0);
  expect([puller.payloads, puller.isClosed, standIn.payloads]).toEqual([[job], true, ["after the revocation"]]);
});

test("a login that waits in line for a minute still succeeds", async () => {
  const user = await stage.user("device");
  const { promise, resolve } = Promise.withResolvers<void>();
  stage.derivationsBlocked = promise;
  const clients = [];
  for (const driver of drivers) {
    const client = await stage.dial(driver);
    expect(await client.logIn({ user, password }, 100)).toBe(false);
    clients.push(client);
  }
  await stage.world.runFor(60_000);
  resolve();
  await stage.settle();
  expect(clients.map(({ isLoggedIn, isRejected }) => isLoggedIn && !isRejected)).toEqual(drivers.map(() => true));
});

test("a consumer gets a user id only if a node has checked it, also after dead-lettering", async () => {
  const [queue, dead] = [stage.name("signed"), stage.name("dead")];
  const [writer, reader] = [await stage.publisher(stomp, root), await stage.publisher(stomp, { ...root, node: 2 })];
  await reader.consumeQueue(dead);
  const rules = `x-message-ttl:100\nx-dead-letter-exchange:\nx-dead-letter-routing-key:${dead}`;
  writer.send(`SEND\ndestination:/queue/${queue}\n${rules}\nuser-id:${root.user}\npriority:1\ntask:pay\n\ngenuine\0`);
  await stage.until(() => reader.messages.length === 1);

  const [record] = await stage.run(Array.fromAsync(stage.varve.consume(dead, { from: "earliest", until: "end" })));
  const headers = record!.headers.map(({ key, value }) => [key, value] as const);
  await stage.run(
    stage.varve.send(dead, [
      { value: "forged", headers },
      { value: "genuine", headers: [["task", "refund"], ...headers] },
      { value: "genuine", headers: headers.filter(([name]) => !name.endsWith("proof")) },
    ]),
  );
  await stage.until(() => reader.messages.length === 4);
  const users = reader.messages.map((message) => new Map(message.headers).get("user-id"));
  expect(users).toEqual([root.user, undefined, undefined, undefined]);

  reader.send(`SUBSCRIBE\nid:by-user\ndestination:/queue/${dead}\nselector:JMSXUserID = '${root.user}'\n\n\0`);
  await stage.until(() => reader.errors.length === 1);
  expect(reader.errors[0]).toMatch("cannot test the user id");
});
