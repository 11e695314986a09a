// Sending to AMQP's and STOMP's queues: order, limits, transactions and retention.

import type { Message } from "@varve/gateway-exchanges";
import { gatewayNodePrincipal } from "@varve/security";
import { expect, test, vi } from "vitest";
import { callerOf, onlyKeys, quotaOf } from "../../../../../test/sim/scenarios/gateway-world.ts";
import { numbered } from "../../../../../test/sim/scenarios/steps.ts";
import { depthOf, getAll, leaderOf, sendAll, single, smallDisk, textOf, toDead } from "./steps.ts";
import { inExchangesWorld, messageOf } from "./world.ts";

test("a sender reports in order, and applies priorities, delays, groups, its quota and transactions", () =>
  inExchangesWorld(single, async ({ open, run, pass, values, gateway }) => {
    const { clock } = gateway(1).ports;
    const client = await open(1);
    await run(Promise.all([client.queue("q", {}, { "x-max-priority": 5n }), client.queue("r")]));
    const results: string[] = [];
    const messages = [
      messageOf("", "q", "low"),
      messageOf("missing", "q", "lost"),
      messageOf("amq.topic", "a.b", "recorded"),
      messageOf("", "q", "late", { properties: { priority: 5, deliverAtMs: clock.wallMs() + 5_000 } }),
      messageOf("", "q", "high", { properties: { priority: 5 } }),
      messageOf("", "q", "capped", { properties: { priority: 200 }, headers: [["varve.deliver.at", "never"]] }),
    ];
    for (const message of messages)
      client.sender.publish(message, (result) => results.push(typeof result === "string" ? result : result.kind));
    await pass(1_000);
    expect(results).toEqual(["stored", "not-found", "unroutable", "stored", "stored", "stored"]);
    expect(await values("amqp")).toEqual(["recorded"]);
    expect(await run(depthOf(client, "q"))).toBe(3);
    const urgent = await run(client.consume("q"));
    await run(urgent.handle.drain());
    await run(urgent.handle.cancel());
    expect(urgent.texts).toEqual(["high", "capped", "low"]);
    await pass(5_000);
    expect(await run(getAll(client, "q"))).toEqual(["late"]);

    const pair = [messageOf("", "q", "t1"), messageOf("", "r", "t2"), messageOf("", "none", "t3")];
    await expect(run(client.sender.commit([...pair, messageOf("missing", "", "")]))).rejects.toThrow(/no exchange/);
    const commits = [client.sender.commit(pair), client.sender.commit([messageOf("", "q", "t4")])];
    expect(await run(Promise.all(commits))).toEqual([["stored", "stored", "unroutable"], ["stored"]]);
    expect(await run(depthOf(client, "r"))).toBe(1);
    expect([await run(getAll(client, "q")), await run(getAll(client, "r"))]).toEqual([["t1", "t4"], ["t2"]]);

    await run(client.session.ensureQueue("jms"));
    for (const priority of [3, undefined, 4, 5])
      await run(client.publish("", "jms", `${priority}`, { properties: { priority } }));
    expect(await run(getAll(client, "jms"))).toEqual(["5", "undefined", "4", "3"]);

    const limited = await open(1, { quota: quotaOf(clock, 1_000) });
    const startMs = clock.monotonicMs();
    await run(sendAll(limited, "r", numbered("g".repeat(900), 3), { properties: { groupId: "g" } }));
    expect(clock.monotonicMs() - startMs).toBeGreaterThan(1_800);
    const grouped = await run(client.consume("r", { accepts: false }));
    await run(grouped.handle.drain());
    expect(grouped.received).toHaveLength(1);
  }));

test("length limits drop the oldest or reject the newest, also from several nodes at once", () =>
  inExchangesWorld({}, async ({ open, run, pass }) => {
    const [one, two, three] = [await open(1), await open(2), await open(3)];
    await run(one.queue("dead"));
    await run(one.queue("ring", {}, { "x-max-length": 3n, ...toDead }));
    await run(sendAll(one, "ring", ["a", "b", "c", "d", "e"]));
    expect(await run(getAll(two, "ring"))).toEqual(["c", "d", "e"]);
    await pass(1_000);
    const first = await run(two.session.get("dead"));
    expect(first?.message.deaths).toMatchObject([{ queue: "ring", reason: "maxlen", count: 1 }]);
    expect([textOf(first!.message), ...(await run(getAll(two, "dead")))]).toEqual(["a", "b"]);

    await run(one.queue("crowded", {}, { "x-max-length": 10n }));
    await run(Promise.all([one, two, three].map((client) => sendAll(client, "crowded", numbered("m", 8)))));
    expect(await run(depthOf(one, "crowded"))).toBe(10);

    await run(one.queue("bytes", { isAutoDelete: true }, { "x-max-length-bytes": 10n }));
    await run(sendAll(one, "bytes", ["1", "22", "7777777", "333"]));
    expect(await run(getAll(one, "bytes"))).toEqual(["7777777", "333"]);

    await run(one.queue("full", {}, { "x-max-length": 2n, "x-overflow": "reject-publish-dlx", ...toDead }));
    expect(await run(sendAll(two, "full", ["a"]))).toEqual(["stored"]);
    expect(await run(sendAll(one, "full", ["b", "c"]))).toEqual(["stored", "limit"]);
    expect(await run(sendAll(two, "full", ["d"]))).toEqual(["limit"]);
    await expect(run(two.sender.commit([messageOf("", "full", "e")]))).rejects.toThrow(/length limit/);
    expect([await run(getAll(three, "full")), await run(getAll(three, "dead"))]).toEqual([
      ["a", "b"],
      ["c", "d"],
    ]);
    await run(three.session.settled());
    expect(await run(sendAll(two, "full", ["f"]))).toEqual(["stored"]);
  }));

test("messages wait while the disk is full, and the connection is told", () =>
  inExchangesWorld({ ...single, config: smallDisk }, async ({ open, run, pass, world, exchanges }) => {
    await run((await open(1)).queue("q"));
    const notices: (string | undefined)[] = [];
    const options = { hold: () => () => {}, blocked: (reason?: string) => notices.push(reason), lost() {} };
    const sender = (await run(exchanges(1).open(callerOf({ protocol: "amqp" }), "/", options))).sender();
    const { disk } = world.node("n1");
    const { capacityBytes } = disk;
    disk.capacityBytes = disk.usedBytes + 7_000_000;
    await pass(10_000);
    const results: unknown[] = [];
    sender.publish(messageOf("", "q", "patient"), (result) => results.push(result));
    await pass(60_000);
    expect([results, notices]).toEqual([[], [expect.stringContaining("disk")]]);
    disk.capacityBytes = capacityBytes;
    await pass(15_000);
    expect([results, notices.slice(1)]).toEqual([["stored"], [undefined]]);
  }));

test("a message is rejected for a forbidden reply subject or too many headers", () =>
  inExchangesWorld(single, async ({ open, run }) => {
    const permissions = onlyKeys(() => "ann.");
    const ann = await open(1, { permissions });
    await run(Promise.all([ann.queue("q"), ann.queue("brief", { isAutoDelete: true })]));
    const cases: [Partial<Message>, string][] = [
      [{ properties: { userId: "bob" } }, "stored"],
      [{ properties: { replyTo: "/topic/ann.inbox" } }, "stored"],
      [{ properties: { replyTo: "any/queue" } }, "stored"],
      [{ properties: { replyTo: "/topic/bob.door" } }, "denied"],
      [{ properties: { replyTo: "/exchange/amq.topic/bob.door" } }, "denied"],
      [{ headers: numbered("h", 1_000).map((name) => [name, ""]) }, "stored"],
      [{ headers: numbered("h", 1_001).map((name) => [name, ""]) }, "too-large"],
    ];
    for (const [more, result] of cases) expect(await run(sendAll(ann, "q", ["m"], more))).toEqual([result]);
    await expect(run(ann.sender.commit([messageOf("", "q", "m", cases[3]![0])]))).rejects.toThrow(/reply subject/);
    expect(await run(depthOf(ann, "q"))).toBe(4);

    // A forbidden message at its head would cancel every consumer.
    const denial = { code: "TOPIC_AUTHORIZATION_FAILED", message: "not allowed" } as const;
    const bob = await open(1, {
      permissions: { ...permissions, check: (_, { name }) => (name === "amqp" ? denial : undefined) },
    });
    await expect(run(bob.bind("amq.topic", "brief", "#"))).rejects.toMatchObject({ kind: "denied" });
  }));

test("a fan-out is written a few megabytes at a time, and a transaction's copies are bounded", () =>
  inExchangesWorld(single, async ({ open, run, gateway }) => {
    const client = await open(1);
    const queues = numbered("q", 12);
    for (const queue of queues) await run(client.queue(queue).then(() => client.bind("amq.fanout", queue)));
    const { publisher } = gateway(1);
    const opened = vi.spyOn(publisher, "open");
    const results = [client.publish("amq.fanout", "", "x".repeat(1_000_000)), client.publish("", queues[11]!, "next")];
    expect(opened.mock.results[0]!.value.pending).toBe(9);
    expect(await run(Promise.all(results))).toEqual(["stored", "stored"]);
    expect((await run(getAll(client, queues[11]!))).map(({ length }) => length)).toEqual([1_000_000, 4]);

    const wide = messageOf("amq.fanout", "", "", { headers: numbered("h", 1_000).map((name) => [name, ""]) });
    await expect(run(client.sender.commit(Array(700).fill(wide)))).rejects.toThrow(/too many copies/);
    expect(await run(depthOf(client, queues[0]!))).toBe(1);
  }));

test("the markers of transactions do not count against a long length limit", () =>
  inExchangesWorld(single, async ({ open, run, pass }) => {
    const client = await open(1);
    await run(client.queue("q", {}, { "x-max-length": 1_100n }));
    await run(sendAll(client, "q", numbered("m", 1_080)));
    for (let count = 0; count < 10; count += 1)
      await run(client.sender.commit([messageOf("", "q", "a"), messageOf("", "q", "b")]));
    await pass(1_000);
    const first = await run(client.session.get("q"));
    expect([textOf(first!.message), first!.left]).toEqual(["m0", 1_099]);
  }));

test("retention keeps waiting messages, and an idle temporary queue does not hold back the shared topic", () =>
  inExchangesWorld({ ...single, config: { "log.retention.check.interval.ms": 1_000 } }, async (fixture) => {
    const { open, run, pass, varve, values } = fixture;
    const client = await open(1);
    const brief = { isAutoDelete: true };
    await run(Promise.all([client.queue("q"), client.queue("busy", brief), client.queue("idle", brief)]));
    for (const topic of ["q", "amqp.temporary"])
      await run(varve.admin.alterConfigs(topic, { set: { "retention.ms": 5_000, "segment.ms": 1_000 } }));
    for (const text of ["acked", "waiting", "last"]) {
      await run(Promise.all(["q", "busy"].map((queue) => client.publish("", queue, text))));
      await pass(3_000);
    }
    for (const queue of ["q", "busy"]) (await run(client.session.get(queue)))!.delivery.settle("accept");
    await pass(30_000);
    const kept = ["waiting", "last"];
    expect([await values("q"), await values("amqp.temporary")]).toEqual([kept, kept]);
    expect([await run(getAll(client, "q")), await run(getAll(client, "busy"))]).toEqual([kept, kept]);
  }));

test("a node that dies in a commit stores none of it, and holds up its queues only briefly", () =>
  inExchangesWorld({}, async (fixture) => {
    const { open, run, pass, kill, varve } = fixture;
    await run((await open(1)).queue("q"));
    const leader = await leaderOf(fixture, "q");
    const [survivor, doomed] = [await open(leader), await open((leader % 3) + 1)];
    const consumer = await run(survivor.consume("q"));
    const commit = (text: string) => doomed.sender.commit([1, 2].map(() => messageOf("", "q", text)));
    await run(commit("whole"));
    await pass(500);
    const endOf = async () =>
      (await run(varve.admin.listOffsets("q", "latest", { isolation: "read-uncommitted" })))[0]!;
    const before = (await endOf()).offset;
    // The next transaction writes its records, and never ends.
    const node = fixture.gateway((leader % 3) + 1);
    const { varve: pooled } = await run(node.acquire(gatewayNodePrincipal("amqp"), node.node.signal));
    const transaction = pooled.transaction.bind(pooled);
    vi.spyOn(pooled, "transaction").mockImplementation((body, options) =>
      transaction((tx) => body(tx).then(() => new Promise(() => {})), options),
    );
    void commit("torn").catch(() => {});
    await pass(500);
    expect((await endOf()).offset).toBe(before + 2);
    kill((leader % 3) + 1);
    await run(survivor.publish("", "q", "later"));
    await pass(15_000);
    expect(consumer.texts).toEqual(["whole", "whole", "later"]);
  }));

test("messages that differ only in their bodies follow a changed binding, and expire by their own arrival", () =>
  inExchangesWorld(single, async ({ open, run, pass }) => {
    const client = await open(1);
    await run(Promise.all([client.queue("q"), client.queue("brief", {}, { "x-message-ttl": 5_000n })]));
    const { properties, headers } = messageOf("", "", "");
    const publish = (text: string) => run(client.publish("amq.direct", "key", text, { properties, headers }));
    expect(await publish("unbound")).toBe("unroutable");
    await run(client.bind("amq.direct", "q", "key"));
    for (const text of ["first", "second"]) await publish(text);
    await run(client.bind("amq.direct", "brief", "key"));
    await publish("early");
    await pass(6_000);
    await publish("late");
    expect(await run(getAll(client, "q"))).toEqual(["first", "second", "early", "late"]);
    expect(await run(getAll(client, "brief"))).toEqual(["late"]);
  }));
