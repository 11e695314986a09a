// The contract suite for protocols with named queues: logins, ACLs, quotas, bad input, other producers and kills.

import { Buffer } from "node:buffer";
import { protocols } from "@varve/model";
import { afterEach, describe, expect, test } from "vitest";
import { superUser } from "../../sim/security/plan.ts";
import { queueDrivers } from "../../support/protocols/drivers.ts";
import type { QueueClient, QueueDriver, QueueLogin, QueueMessage } from "../../support/protocols/queue-driver.ts";
import { numbered, password, Stage } from "../../support/protocols/stage.ts";

const enabled = queueDrivers.map(({ protocol }) => protocol);
const stage = await Stage.start(3, { "access.control": "enforce" }, enabled);
const { admin } = stage.varve;
const clients: QueueClient[] = [];
afterEach(() => {
  for (const client of clients.splice(0)) client.destroy();
});

const addressOf = ({ protocol }: QueueDriver, node: number) => `n${node}:${protocols[protocol].defaultPort}`;
const kindOf = (call: Promise<unknown>) => stage.run(call.then(() => "ok").catch((error) => error.kind ?? error));

/** Acknowledges messages until it has `count`, or for `rounds` receives. */
async function take(client: QueueClient, queue: string, count: number, rounds = 100): Promise<QueueMessage[]> {
  const taken: QueueMessage[] = [];
  for (let round = 0; round < rounds && taken.length < count; round += 1) {
    const messages = await stage.run(client.receive(queue));
    await stage.run(Promise.all(messages.map((message) => message.ack())));
    taken.push(...messages);
  }
  return taken;
}

const payloadsOf = (messages: readonly QueueMessage[]) => messages.map(({ payload }) => payload).sort();

describe.each(queueDrivers)("$name", async (driver) => {
  const { protocol } = driver;
  const loginOf = async (user: string, secret = password): Promise<QueueLogin> =>
    driver.credentialsOf === undefined ? { id: user, secret } : await stage.run(driver.credentialsOf(admin, user));
  const root = await loginOf(superUser.username, superUser.password);

  function connect(login: QueueLogin | undefined, node = 1): QueueClient {
    const client = driver.connect(stage.world.node(stage.name("client")).ports, addressOf(driver, node), login);
    clients.push(client);
    return client;
  }

  async function newQueue(): Promise<string> {
    const queue = stage.name("queue");
    await stage.run(connect(root).create(queue));
    return queue;
  }

  async function userWith(queue: string, operation: "read" | "write"): Promise<string> {
    const user = await stage.user("service");
    const acl = { principal: `User:${user}`, operation } as const;
    await stage.grant({ ...acl, resourceType: "topic", resourceName: queue });
    if (operation === "read") await stage.grant({ ...acl, resourceType: "group", resourceName: "*" });
    return user;
  }

  test("messages cross nodes with their headers, and the SDK reads them", async () => {
    const queue = await newQueue();
    await stage.run(connect(root, 2).send(queue, "grüße <&>\r\n", { color: "red" }));
    expect(await take(connect(root, 3), queue, 1)).toMatchObject([
      { payload: "grüße <&>\r\n", headers: { color: "red" } },
    ]);
    const records = await stage.run(Array.fromAsync(stage.varve.consume(queue, { from: "earliest", until: "end" })));
    expect(records.map((record) => [record.text(), record.header("color")])).toEqual([["grüße <&>\r\n", "red"]]);
  });

  test("only the right secret logs in, and a failure is audited and stores nothing", async () => {
    const queue = await newQueue();
    const login = await loginOf(await userWith(queue, "write"));
    const sinceMs = stage.world.nowMs;
    for (const wrong of [{ ...login, secret: "guess" }, { ...login, id: "unknown" }, undefined])
      expect(await kindOf(connect(wrong).send(queue, "without a login"))).toBe("login");
    await stage.run(connect(login).send(queue, "with one"));
    expect(await stage.stored(queue, "")).toEqual(["with one"]);
    expect(stage.logs(sinceMs)).toContainEqual(expect.objectContaining({ event: "login-failed", protocol }));
    expect(JSON.stringify(stage.logs())).not.toContain(`"${login.secret}"`);
  });

  test("a writer cannot read, a reader cannot write, and neither can create a queue", async () => {
    const queue = await newQueue();
    const [writer, reader] = [await userWith(queue, "write"), await userWith(queue, "read")];
    const logins = { writer: await loginOf(writer), reader: await loginOf(reader) };
    const sinceMs = stage.world.nowMs;
    await stage.run(connect(logins.writer).send(queue, "allowed"));
    expect(await kindOf(connect(logins.writer).receive(queue))).toBe("denied");
    expect(await kindOf(connect(logins.reader).send(queue, "denied"))).toBe("denied");
    expect(await kindOf(connect(logins.writer).create(stage.name("queue")))).toBe("denied");
    expect(payloadsOf(await take(connect(logins.reader, 2), queue, 2, 2))).toEqual(["allowed"]);
    expect(stage.logs(sinceMs)).toContainEqual(expect.objectContaining({ event: "denied", protocol, user: reader }));
  });

  test.each(["a revocation", "the user's removal"])("%s applies to an open connection", async (change) => {
    const queue = await newQueue();
    const user = await userWith(queue, "write");
    const client = connect(await loginOf(user), 2);
    await stage.run(client.send(queue, "before"));
    const { security } = admin;
    await stage.run<unknown>(
      change === "a revocation" ? security.deleteAcls({ principal: `User:${user}` }) : security.deleteUser(user),
    );
    await stage.settle();
    expect(await kindOf(client.send(queue, "after"))).not.toBe("ok");
    expect(await stage.stored(queue, "")).toEqual(["before"]);
  });

  test.each(["producer_byte_rate", "consumer_byte_rate"] as const)("%s delays, and loses nothing", async (quota) => {
    const queue = await newQueue();
    const isWriting = quota === "producer_byte_rate";
    const user = await userWith(queue, isWriting ? "write" : "read");
    await stage.run(admin.security.setQuota(user, { [quota]: 10_000 }));
    const limited = connect(await loginOf(user));
    const [writer, reader] = isWriting ? [limited, connect(root)] : [connect(root), limited];
    const payloads = numbered(25, 4_000);
    const startMs = stage.world.nowMs;
    for (const payload of payloads) await stage.run(writer.send(queue, payload));
    expect(payloadsOf(await take(reader, queue, payloads.length))).toEqual(payloads.toSorted());
    expect(stage.world.nowMs - startMs).toBeGreaterThan(3_000);
  });

  test("an unsupported request gets the protocol's error", async () => {
    expect(await kindOf(connect(root).requestUnsupported(await newQueue()))).toBe("unsupported");
  });

  for (const frame of driver.malformed) {
    test(`${JSON.stringify(frame.slice(0, 80))} closes its connection with a log line`, async () => {
      const sinceMs = stage.world.nowMs;
      let isClosed = false;
      const events = {
        data() {},
        closed() {
          isClosed = true;
        },
      };
      const { tcp } = stage.world.node(stage.name("client")).ports;
      const socket = await stage.run(tcp.connect(addressOf(driver, 1), events, new AbortController().signal));
      socket.write([Buffer.from(frame, "latin1")], () => {});
      expect(await stage.until(() => isClosed, 1_000)).toBe(true);
      expect(stage.logs(sinceMs)).toContainEqual(expect.objectContaining({ message: "closing connection", protocol }));
    });
  }

  test("no key, header or value from a plain producer breaks a response", async () => {
    const queue = await newQueue();
    const texts = ["a b", "\0", "\xff\xfe", "\xed\xa0\x80", "", "]]></Body>", "a\r\nForged: 1", "x".repeat(70_000)];
    const records = texts.flatMap((text) => {
      const bytes = new Uint8Array(Buffer.from(text, "latin1"));
      const names = ["name", "__proto__", text.slice(0, 1_000), `varve.via.${protocol}.id`];
      return [
        { key: bytes, value: "key" },
        { value: bytes },
        { value: "v", headers: names.map((one) => [one, bytes]) },
      ];
    });
    await stage.run(stage.varve.send(queue, [...records, { value: null }, { value: "last", headers: { plain: "a" } }]));
    const messages = await take(connect(root), queue, records.length + 2);
    expect(messages).toHaveLength(records.length + 2);
    expect(messages.find(({ payload }) => payload === "last")?.headers).toEqual({ plain: "a" });
  });

  test("a message that a dead consumer held is delivered again, and an acknowledged one is not", async () => {
    const queue = await newQueue();
    const [writer, doomed] = [connect(root), connect(root, 2)];
    await stage.run(writer.send(queue, "acknowledged"));
    await take(doomed, queue, 1);
    await stage.run(writer.send(queue, "held"));
    expect(payloadsOf(await stage.run(doomed.receive(queue)))).toEqual(["held"]);
    doomed.destroy();
    await stage.world.runFor(driver.redeliveryMs);
    expect(payloadsOf(await take(connect(root, 3), queue, 2, 2))).toEqual(["held"]);
  });

  test.each(["kill", "stop"] as const)("a %s of the leader loses no message and no ack", async (fault) => {
    const queue = await newQueue();
    const leader = (await stage.run(admin.describeTopic(queue))).partitions[0]!.leader!;
    const doomed = connect(root, leader);
    await stage.run(doomed.send(queue, "acknowledged"));
    await take(doomed, queue, 1);
    for (const payload of numbered(5)) await stage.run(doomed.send(queue, payload));
    await stage[fault](leader);
    await stage.world.runFor(driver.redeliveryMs + 5_000);
    expect(payloadsOf(await take(connect(root, (leader % 3) + 1), queue, 6, 7))).toEqual(numbered(5));
    await stage.run(stage.boot(leader));
    await stage.world.runFor(5_000);
  });
});
