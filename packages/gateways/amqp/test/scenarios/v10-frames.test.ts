// AMQP 1.0 frame by frame: what client libraries do not let a test control.

import { describe, expect, test } from "vitest";
import { password, Stage } from "../../../../../test/support/protocols/stage.ts";
import { stomp } from "../../../stomp/test/driver.ts";
import {
  type Amqp10Client,
  amqp10,
  amqpHeader,
  binary,
  type Composite,
  described,
  fieldsOf,
  frame,
  type Item,
  map,
  saslHeader,
  symbol,
} from "../v10/driver.ts";

const stage = await Stage.start(1, { "access.control": "enforce" });
const user = await stage.user("service");
await stage.grant({ principal: `User:${user}`, operation: "all", resourceType: "topic", resourceName: "*" });

const [accepted, released] = [described(0x24, []), described(0x26, [])];
const text = (body: string) => described(0x77, body).encoded;
const more = [false, true];
const inTransaction = (id: string, outcome: Item = null) => described(0x34, [binary(id), outcome]);
const conditions = (client: Amqp10Client) => client.errors.map((error) => error.split(" ")[0]);

const dial = async () => (await stage.dial(amqp10)) as Amqp10Client;

async function open(options: Partial<Pick<Amqp10Client, "openFields" | "incomingWindow">> = {}, name = user) {
  const client = Object.assign(await dial(), options);
  expect(await client.logIn({ user: name, password })).toBe(true);
  return client;
}

/** With a link in each direction on a new queue. */
async function withQueue(options: Parameters<typeof open>[0] = {}) {
  const client = await open(options);
  const queue = stage.name("queue");
  const [out, incoming] = [
    await client.attach(false, described(0x29, [queue])),
    await client.attach(true, described(0x28, [queue])),
  ];
  return { client, queue, out, incoming };
}

async function outcomeOf(client: Amqp10Client, id: number): Promise<Composite> {
  const find = () =>
    client
      .named("disposition")
      .find(({ fields: [role, first, last] }) => role && id >= Number(first) && id <= Number(last ?? first));
  await stage.until(() => find() !== undefined);
  return find()!.fields[4] as Composite;
}

/** @returns the payloads that the link's queue has now. */
async function drain(client: Amqp10Client, handle: number): Promise<string[]> {
  const flows = () => client.named("flow").filter(({ fields }) => fields[4] === handle);
  const [before, received] = [flows().length, client.messages.length];
  client.grant(handle, Number(flows().at(-1)?.fields[5] ?? 0), 100, true);
  expect(await stage.until(() => flows().length > before)).toBe(true);
  return client.payloads.slice(received);
}

describe("connections", () => {
  test("a client that skips SASL is told to use it, and PLAIN may wait for a challenge", async () => {
    const [plain, challenged] = [await dial(), await dial()];
    plain.send(amqpHeader + frame("open", ["c"]));
    challenged.send(
      saslHeader + frame("init", [symbol("PLAIN")]) + frame("response", [binary(`\0${user}\0${password}`)]),
    );
    await stage.settle();
    expect([plain.isClosed, plain.frames]).toEqual([true, []]);
    expect(challenged.frames).toMatchObject([
      { name: "mechanisms", fields: [["PLAIN"]] },
      { name: "challenge" },
      { name: "outcome", fields: [0] },
    ]);
  });

  test("the node keeps the client's idle time-out, and closes a silent client", async () => {
    const client = await open({ openFields: [null, 65_536, null, 4_000] });
    await stage.world.runFor(20_000);
    expect(client.heartbeats).toSatisfy((count: number) => count >= 10 && count <= 20);
    expect(await stage.until(() => client.isClosed, 42_000)).toBe(true);
    expect(conditions(client)).toEqual(["amqp:resource-limit-exceeded"]);
  });

  test("an unknown handle ends only its session", async () => {
    const client = await open();
    client.send(
      frame("begin", [null, 0, 1, 1], "", 1) + frame("detach", [9], "", 1) + frame("flow", [0, 1, 0, 1], "", 1),
    );
    client.publish("a", "still open");
    await stage.until(() => client.acks === 1);
    expect([conditions(client), client.named("end")]).toMatchObject([
      ["amqp:session:unattached-handle"],
      [{ channel: 1 }],
    ]);
    expect(client.isClosed).toBe(false);
  });

  test("a denial ends only its link or delivery, and a message cannot name another user", async () => {
    const [stranger, client] = [await open({}, await stage.user("stranger")), await open()];
    await stranger.attach(false, described(0x29, ["secret"]));
    await stranger.attach(true, described(0x28, ["secret"]));
    await outcomeOf(stranger, stranger.transfer(0, described(0x73, [null, null, "secret"]).encoded));
    for (const name of ["admin", user])
      await outcomeOf(client, client.transfer(0, described(0x73, [null, binary(name), "/topic/a"]).encoded));
    expect([conditions(stranger), stranger.isClosed]).toEqual([Array(3).fill("amqp:unauthorized-access"), false]);
    expect([conditions(client), client.acks]).toEqual([["amqp:precondition-failed"], 1]);
  });
});

describe("transfers", () => {
  test("an aborted delivery leaves nothing, and the frames of two links may alternate", async () => {
    const { client, queue, out, incoming } = await withQueue();
    const other = await client.attach(false, described(0x29, [queue]));
    client.transfer(out, text("aborted").slice(0, 9), more);
    client.send(frame("transfer", [out, null, null, null, null, false, null, null, null, true]));
    for (const [handle, body] of [
      [out, "one"],
      [other, "two"],
    ] as const)
      client.transfer(handle, text(body).slice(0, 5), more);
    client.send(frame("transfer", [other], text("two").slice(5)) + frame("transfer", [out], text("one").slice(5)));
    await stage.until(() => client.acks === 2);
    expect([await drain(client, incoming), client.errors]).toEqual([["two", "one"], []]);
  });

  test("the session's window pauses a message between frames, and a drain waits for it", async () => {
    const { client, out, incoming } = await withQueue({ openFields: [null, 512], incomingWindow: 2 });
    const bodies = ["a".repeat(2_000), "b", "c"];
    for (const body of bodies) client.transfer(out, text(body));
    await stage.until(() => client.acks === 3);
    client.grant(incoming, 0, 10, true);
    const isDrained = () => client.named("flow").some(({ fields }) => fields[4] === incoming);
    for (const frames of [2, 4, 6]) {
      await stage.settle();
      expect([client.named("transfer").length, isDrained()]).toEqual([frames, false]);
      client.send(frame("flow", [frames, 2, 3, 1_000]));
    }
    await stage.until(isDrained);
    expect(client.payloads).toEqual(bodies);
    expect(client.frames.at(-1)!.fields.slice(4)).toEqual([incoming, 10, 0, null, true]);
  });

  test("a disposition may cover every possible id", async () => {
    const { client, out, incoming } = await withQueue();
    await outcomeOf(client, client.transfer(out, text("a")));
    expect(await drain(client, incoming)).toEqual(["a"]);
    client.send(frame("disposition", [true, 5, 4, true, released]));
    await stage.settle();
    expect(await drain(client, incoming)).toEqual(["a"]);
  });

  test("a settled message that fails ends its link, since it has no outcome", async () => {
    const client = await open();
    client.transfer(0, described(0x73, [null, null, "/exchanges/missing/a"]).encoded, [true]);
    await stage.settle();
    expect([client.named("detach").length, conditions(client)]).toEqual([1, ["amqp:not-found"]]);
  });

  test("a message above the receiver's limit ends its link and stays in the queue", async () => {
    const { client, queue, out, incoming } = await withQueue();
    await outcomeOf(client, client.transfer(out, text("a".repeat(200))));
    client.send(frame("attach", ["small", 9, true, null, null, described(0x28, [queue]), null, null, null, null, 100]));
    client.grant(9, 0, 1);
    await stage.until(() => client.isRejected);
    expect([conditions(client), await drain(client, incoming)]).toEqual([
      ["amqp:link:message-size-exceeded"],
      ["a".repeat(200)],
    ]);
  });

  test("deleting a queue's topic detaches its receivers", async () => {
    const { client, queue, incoming } = await withQueue();
    client.grant(incoming, 0, 1);
    await stage.run(stage.varve.admin.deleteTopics([queue]));
    await stage.until(() => client.isRejected);
    expect([conditions(client), client.isClosed]).toEqual([["amqp:resource-deleted"], false]);
  });
});

describe("transactions", () => {
  async function withCoordinator() {
    const links = await withQueue();
    const { client } = links;
    const control = await client.attach(false, described(0x30, []));
    const request = (code: number, fields: Item[]) =>
      outcomeOf(client, client.transfer(control, described(0x77, described(code, fields)).encoded));
    return {
      ...links,
      control,
      request,
      declare: async () => fieldsOf(await request(0x31, []))[0] as string,
      discharge: async (id: string, isRollback: boolean) => (await request(0x32, [binary(id), isRollback])).code,
      post: (id: string, payload: string) =>
        outcomeOf(client, client.transfer(links.out, payload, [false, false, null, inTransaction(id)])),
    };
  }

  test("messages appear with the commit, and never after a rollback", async () => {
    const { client, incoming, declare, discharge, post } = await withCoordinator();
    const [kept, dropped] = [await declare(), await declare()];
    expect(await post(kept, text("kept"))).toEqual({ code: 0x34, value: [kept, { code: 0x24, value: [] }] });
    await post(dropped, text("dropped"));
    expect(await drain(client, incoming)).toEqual([]);
    expect([await discharge(dropped, true), await discharge(kept, false)]).toEqual([0x24, 0x24]);
    expect(await drain(client, incoming)).toEqual(["kept"]);
  });

  test.each(["commit", "rollback", "detach"] as const)("an accepted message after a %s", async (ending) => {
    const { client, queue, out, incoming, control, declare, discharge } = await withCoordinator();
    await outcomeOf(client, client.transfer(out, text("job")));
    await drain(client, incoming);
    const id = await declare();
    client.send(frame("disposition", [true, 0, null, true, inTransaction(id, accepted)]));
    client.send(frame("detach", [incoming, true]));
    if (ending === "detach") client.send(frame("detach", [control, true]));
    else await discharge(id, ending === "rollback");
    const later = await client.attach(true, described(0x28, [queue]));
    expect(await drain(client, later)).toEqual(ending === "commit" ? [] : ["job"]);
    const deliveryCounts = client.sections.map((sections) => (sections.get(0x70) as unknown[])[4]);
    expect(deliveryCounts).toEqual(ending === "commit" ? [0] : [0, 1]);
  });

  test("the annotations of modified are logged as without effect, also in a transaction", async () => {
    const { client, out, incoming, declare, discharge } = await withCoordinator();
    await outcomeOf(client, client.transfer(out, text("job")));
    await drain(client, incoming);
    const [id, sinceMs] = [await declare(), stage.world.nowMs];
    const modified = described(0x27, [true, false, map([symbol("x-opt-cause"), "timeout"])]);
    client.send(frame("disposition", [true, 0, null, true, inTransaction(id, modified)]));
    await discharge(id, false);
    expect(stage.logs(sinceMs)).toContainEqual(expect.objectContaining({ option: "message-annotations" }));
  });

  test("a transaction with a rejected message cannot commit", async () => {
    const { client, incoming, declare, discharge, post } = await withCoordinator();
    const id = await declare();
    await post(id, text("valid"));
    await post(id, "not a message");
    await discharge(id, false);
    expect([conditions(client), await drain(client, incoming)]).toEqual([["amqp:transaction:rollback"], []]);
  });

  test("a commit creates a queue again that was deleted after its link was attached", async () => {
    const { client, queue, declare, discharge, post } = await withCoordinator();
    const id = await declare();
    await post(id, text("kept"));
    await stage.run(stage.varve.admin.deleteTopics([queue]));
    await stage.until(() => client.isRejected);
    expect(await discharge(id, false)).toBe(0x24);
    expect(await drain(client, await client.attach(true, described(0x28, [queue])))).toEqual(["kept"]);
  });

  test("an unknown id and XA are rejected", async () => {
    const { client, request, discharge, post } = await withCoordinator();
    await post("none", text("a"));
    await discharge("none", false);
    await request(0x31, [binary("xid")]);
    expect(conditions(client)).toEqual([
      "amqp:transaction:unknown-id",
      "amqp:transaction:unknown-id",
      "amqp:not-implemented",
    ]);
  });
});

test("a receiver with a higher rabbitmq:priority gets the messages while it has credit", async () => {
  const { client: low, queue, out, incoming } = await withQueue();
  const high = await open();
  const entry = `${symbol("rabbitmq:priority").encoded}\x54\x0a`;
  const properties = { encoded: `\xc1${String.fromCharCode(entry.length + 1)}\x02${entry}` };
  low.grant(incoming, 0, 10);
  high.grant(await high.attach(true, described(0x28, [queue]), 0, properties), 0, 3);
  await stage.settle();
  for (const body of ["a", "b", "c", "d"]) low.transfer(out, text(body));
  await stage.until(() => low.payloads.length + high.payloads.length === 4);
  expect({ high: high.payloads, low: low.payloads }).toEqual({ high: ["a", "b", "c"], low: ["d"] });
});

test("a stopping node delivers no more, and waits for the acks of AMQP 1.0 and STOMP consumers", async () => {
  const { client, queue, out, incoming } = await withQueue();
  const other = await stage.publisher(stomp, { user });
  const send = (body: string) => `SEND\ndestination:/queue/${queue}\n\n${body}\0`;
  other.send(`SUBSCRIBE\nid:1\ndestination:/queue/${queue}\nack:client\nprefetch-count:1\n\n\0${send("first")}`);
  let output = "";
  const receive = other.data.bind(other);
  other.data = (bytes) => {
    output += bytes;
    receive(bytes);
  };
  await stage.until(() => other.messages.length === 1);
  for (const body of ["second", "third"]) await outcomeOf(client, client.transfer(out, text(body)));
  client.grant(incoming, 0, 1);
  await stage.until(() => client.messages.length === 1);

  const stopping = stage.beginStop(1);
  await stage.world.runFor(1_000);
  expect([client.isClosed, other.isClosed]).toEqual([false, false]);
  client.grant(incoming, 1, 1);
  client.send(frame("disposition", [true, 0, null, true, accepted]));
  other.send(`ACK\nid:${/\nack:(.*)/.exec(output)![1]}\n\n\0`);
  expect(await stage.until(() => client.isClosed && other.isClosed, 500)).toBe(true);
  expect([other.payloads, client.payloads]).toEqual([["first"], ["second"]]);
  await stage.run(stopping);
  stage.kill(1);
  await stage.run(stage.boot(1));
  const next = await open();
  expect(await drain(next, await next.attach(true, described(0x28, [queue])))).toEqual(["third"]);
});
