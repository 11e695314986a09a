// The declarations of AMQP and STOMP across nodes, through kills, pauses and network partitions.

import { exchangesTable } from "@varve/api";
import { type ExchangeError, exchangeApiOf } from "@varve/gateway-exchanges";
import { catalogTopicName } from "@varve/model";
import { sleep } from "@varve/runtime";
import { allPermissions, type Permissions } from "@varve/security";
import { expect, onTestFinished, test, vi } from "vitest";
import { type CallerOptions, callerOf, onlyKeys } from "../../../../../test/sim/scenarios/gateway-world.ts";
import { bothRoles } from "../../../../../test/sim/server-plans.ts";
import { type ExchangesWorld, inExchangesWorld } from "./world.ts";

const { signal } = new AbortController();
const exclusive = { isExclusive: true };
const autoDelete = { isAutoDelete: true };

/** The kind of its error, or "ok". */
function outcome(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    () => "ok",
    (error: ExchangeError) => error.kind,
  );
}

/** The kinds of all entries but leases. */
async function storedKinds({ run, catalog }: ExchangesWorld, nodeId: number): Promise<string[]> {
  const { entries } = await run(catalog(nodeId).list(exchangesTable, {}, signal));
  return entries.map(({ key }) => key.split("\0")[0]!).filter((kind) => kind !== "lease");
}

/** The leader of the catalog, which runs the reaper, and then the other nodes. */
async function nodesByRole({ run, varve }: ExchangesWorld): Promise<[number, number, number]> {
  const leader = (await run(varve.admin.describeTopic(catalogTopicName))).partitions[0]!.leader!;
  return [leader, ...[1, 2, 3].filter((nodeId) => nodeId !== leader)] as [number, number, number];
}

test("changes apply on every node once they resolve, and deletions leave nothing behind", () =>
  inExchangesWorld({}, async (fixture) => {
    const { run, pass, open, varve, gateway } = fixture;
    const [a, b, c] = [await open(1), await open(2), await open(3)];
    await run(Promise.all([a, b, c].map((client) => client.queue("jobs"))));
    await run(a.exchange("events", "topic", {}, true));
    await run(a.bind("events", "jobs", "job.#"));
    expect(await run(b.publish("events", "job.new", "one"))).toBe("stored");
    expect(await run(c.queue("jobs"))).toEqual({ name: "jobs", messages: 1, consumers: 0 });
    expect(await run(outcome(c.queue("jobs", autoDelete)))).toBe("precondition");
    expect(await run(outcome(c.deleteQueue("jobs", { ifEmpty: true })))).toBe("precondition");

    const consumer = await run(c.consume("jobs"));
    expect(await run(outcome(a.deleteQueue("jobs", { ifUnused: true })))).toBe("precondition");
    await pass(500);
    expect(consumer.texts).toEqual(["one"]);
    await run(b.publish("", "jobs", "two"));
    await run(a.deleteQueue("jobs"));
    expect(await run(b.publish("events", "job.new", "lost"))).toMatchObject({ kind: "not-found" });
    expect(await run(b.queue("jobs"))).toEqual({ name: "jobs", messages: 0, consumers: 0 });
    expect(await run(b.session.bindingsOf("jobs"))).toEqual([]);
    expect(consumer.cancels).toMatchObject([{ kind: "not-found" }]);

    await run(varve.admin.createTopic({ name: "mine", partitions: 1 }));
    await run(varve.send("mine", { value: "kept" }));
    expect((await run(a.queue("mine"))).messages).toBe(1);
    await run(Promise.all([a.deleteQueue("mine"), a.deleteQueue("jobs")]));
    await pass(3_000);
    expect(await fixture.values("mine")).toEqual(["kept"]);
    expect(gateway(1).topicOf("jobs")).toBeUndefined();

    await run(a.queue("doomed"));
    const stranded = await run(b.consume("doomed"));
    await run(varve.admin.deleteTopic("doomed"));
    await pass(6_000);
    expect(stranded.cancels).toMatchObject([{ kind: "not-found" }]);
    expect(await storedKinds(fixture, 1)).toEqual([]);
  }));

test("claims, auto-delete and x-expires hold across nodes", () =>
  inExchangesWorld({}, async ({ run, pass, open }) => {
    const [a, b, c] = [await open(1), await open(2), await open(3)];
    await run(a.queue("solo"));
    const racers = await run(Promise.all([a, b, c].map((one) => outcome(one.consume("solo", exclusive)))));
    expect(racers.sort()).toEqual(["in-use", "in-use", "ok"]);
    expect(await run(outcome(a.consume("solo")))).toBe("in-use");

    await run(a.queue("temporary", autoDelete));
    const consumers = await run(Promise.all([a, a, b].map((one) => one.consume("temporary"))));
    expect((await run(c.session.checkQueue("temporary"))).consumers).toBe(3);
    await run(Promise.all([consumers[0]!.handle.cancel(), consumers[2]!.handle.cancel()]));
    expect((await run(c.session.checkQueue("temporary"))).consumers).toBe(1);
    await run(consumers[1]!.handle.cancel());
    expect(await run(outcome(c.session.checkQueue("temporary")))).toBe("not-found");

    await run(a.queue("idle", {}, { "x-expires": 2_000n }));
    await run(a.queue("own", exclusive, { "x-expires": 2_000n }));
    expect(await run(outcome(b.consume("own")))).toBe("locked");
    for (const client of [b, c]) {
      await pass(1_200);
      await run(Promise.all([client.session.checkQueue("idle"), a.session.checkQueue("own")]));
    }
    const keeper = await run(b.consume("idle"));
    await pass(3_000);
    expect(await run(outcome(a.session.checkQueue("own")))).toBe("not-found");
    await run(c.session.checkQueue("idle"));
    await run(keeper.handle.cancel());
    await pass(2_500);
    expect(await run(outcome(c.session.checkQueue("idle")))).toBe("not-found");

    const replies: string[] = [];
    const deliver = ({ routingKey }: { routingKey: string }) => void replies.push(routingKey);
    const { address, consumer } = await run(a.session.consumeReplies({ credit: () => 1, deliver, cancelled() {} }));
    consumer.wake();
    expect(await run(b.publish("", address, "pong"))).toBe("stored");
    await pass(500);
    expect(replies).toEqual([address]);
  }));

test("an isolated node delays one change briefly, confirms nothing by its old copy, and loses what it held", () =>
  inExchangesWorld({}, async (fixture) => {
    const { world, run, pass, open, gateway } = fixture;
    await open(1);
    const [leader, isolated, third] = await nodesByRole(fixture);
    const [a, b] = [await open(leader), await open(isolated)];
    await run(a.queue("turns", {}, { "x-single-active-consumer": true }));
    await run(b.queue("own", exclusive));
    await run(b.bind("amq.fanout", "own"));
    const [active, standby] = [await run(b.consume("turns")), await run(a.consume("turns"))];
    await run(a.publish("", "turns", "one"));
    await pass(500);
    expect([active.texts, standby.texts]).toEqual([["one"], []]);

    world.network.partition([`n${isolated}`], [`n${leader}`, `n${third}`]);
    const { clock } = gateway(leader).ports;
    const startMs = clock.monotonicMs();
    await run(a.bind("amq.direct", "turns", "k"));
    expect(clock.monotonicMs() - startMs).toBeLessThan(10_000);
    // By its copy, the message is unroutable, which it could confirm at once.
    expect(await run(b.publish("amq.direct", "k", "stale"))).toMatchObject({ kind: "unavailable" });
    expect(await run(a.publish("amq.direct", "k", "two"))).toBe("stored");
    await run(a.queue("own", exclusive));
    expect(await run(a.publish("amq.fanout", "", "unbound"))).toBe("unroutable");
    await pass(1_000);
    expect(standby.texts).toEqual(["two"]);

    world.network.healAll();
    await pass(10_000);
    expect(b.losses).toMatchObject([{ kind: "unavailable" }]);
    expect(await run((await open(isolated)).publish("amq.direct", "k", "three"))).toBe("stored");
    await pass(1_000);
    expect([active.texts, standby.texts]).toEqual([["one"], ["two", "three"]]);
  }));

test("a kill of the reaper's node in the middle of creations and deletions leaves only what was declared", () =>
  inExchangesWorld({}, async (fixture) => {
    const { run, pass, open, kill, varve, gateway } = fixture;
    await open(1);
    const [leader, other] = await nodesByRole(fixture);
    const [doomed, survivor] = [await open(leader), await open(other)];
    const names = (prefix: string) => Array.from({ length: 8 }, (_, at) => `${prefix}${at}`);
    await run(Promise.all(names("old").map((name) => survivor.queue(name))));
    await run(doomed.queue("bounded", exclusive, { "x-max-length": 1n, "x-overflow": "reject-publish" }));
    await run(doomed.queue("watched", autoDelete));
    await run(doomed.consume("watched"));
    await run(doomed.bind("amq.fanout", "watched"));
    // Each is at another step when the node dies.
    for (let at = 0; at < 8; at += 1) {
      void outcome(survivor.deleteQueue(`old${at}`));
      void outcome(doomed.queue(`new${at}`, { isAutoDelete: at % 2 === 0 }));
      await pass(6);
    }
    kill(leader);
    await pass(5_000);
    await fixture.start(leader);
    await pass(5_000);

    await run(Promise.all(names("new").map((name, at) => survivor.queue(name, { isAutoDelete: at % 2 === 0 }))));
    for (const name of names("new")) expect(await run(survivor.publish("", name, "kept"))).toBe("stored");
    expect(await run(Promise.all(names("new").map((name) => survivor.deleteQueue(name))))).toEqual(Array(8).fill(1));
    await pass(15_000);
    expect(await storedKinds(fixture, other)).toEqual([]);
    expect([...names("old"), ...names("new")].filter((name) => gateway(other).topicOf(name) !== undefined)).toEqual([]);
    const groups = (await run(varve.admin.queues.list())).map(({ groupId }) => groupId);
    expect(groups.filter((groupId) => /old|new|bounded|watched/.test(groupId))).toEqual([]);
  }));

test("concurrent declarations share writes, and ACLs guard declarations and the listing", () =>
  inExchangesWorld({ shape: [bothRoles] }, async (fixture) => {
    const { run, pass, open, catalog } = fixture;
    const crowd = await open(1);
    const declare = async () => crowd.bind("amq.topic", (await crowd.queue("", exclusive)).name, "a.*");
    await run(Promise.all(Array.from({ length: 400 }, declare)));
    const { entries } = await run(catalog(1).list(exchangesTable, {}, signal));
    expect(entries.length).toBeGreaterThan(800);
    expect(new Set(entries.map(({ version }) => version)).size).toBeLessThan(20);

    const denial = { code: "TOPIC_AUTHORIZATION_FAILED", message: "not allowed" } as const;
    const keyed = onlyKeys(() => "ann.");
    const permissions: Permissions = {
      ...keyed,
      allows: (_, { name }) => name.startsWith("ann."),
      check: (_, { name }) => (name.startsWith("ann.") ? undefined : denial),
    };
    const bob = await open(1, { user: "bob", permissions });
    await run(crowd.queue("secret"));
    await run(bob.queue("ann.inbox", {}, { "x-queue-mode": "lazy" }));
    await run(bob.queue("ann.live", exclusive));
    await run(bob.bind("amq.topic", "ann.inbox", "ann.#"));
    await run(bob.bind("amq.topic", "ann.live", "#"));
    const attempts = [
      bob.queue("other"),
      bob.queue("amq.own"),
      bob.queue("ann.relay", {}, { "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "secret" }),
      bob.queue("ann.relay", {}, { "x-dead-letter-exchange": "" }),
      bob.exchange("ann.relay", "direct", { "alternate-exchange": "amq.fanout" }),
      bob.bind("amq.topic", "ann.inbox", "#"),
      bob.bind("amq.fanout", "ann.inbox"),
      bob.consume("secret"),
      bob.session.checkQueue("secret"),
      bob.session.purgeQueue("secret"),
      bob.deleteQueue("secret"),
    ];
    expect(await run(Promise.all(attempts.map(outcome)))).toEqual(attempts.map(() => "denied"));
    expect(await run(bob.publish("", "secret", "no"))).toMatchObject({ kind: "denied" });
    await run(crowd.exchange("front", "fanout", { "alternate-exchange": "amq.topic" }));
    expect(await run(crowd.publish("front", "eve.x", "unchecked"))).toBe("unroutable");
    const { name: replies } = await run(crowd.queue("", autoDelete));
    expect(await run(bob.publish("", replies, "reply"))).toBe("stored");
    const thefts = [bob.consume(replies), bob.session.purgeQueue(replies), bob.deleteQueue(replies)];
    expect(await run(Promise.all(thefts.map(outcome)))).toEqual(thefts.map(() => "denied"));
    expect(JSON.stringify(await run(fixture.varve.admin.queues.list()))).not.toContain(replies.slice(-12));
    expect(await run(crowd.deleteQueue(replies))).toBe(1);

    await run(fixture.varve.admin.createTopic({ name: "work", partitions: 1 }));
    const check = (operation: string) => (operation === "read" ? denial : undefined);
    const writer = await open(1, { permissions: { ...keyed, check } });
    expect(await run(outcome(writer.queue("work", {}, { "x-max-length": 0n })))).toBe("denied");

    const live = await run(bob.consume("ann.live"));
    await run(
      Promise.all([crowd.publish("amq.topic", "eve.x", "hidden"), crowd.publish("amq.topic", "ann.x", "shown")]),
    );
    await pass(500);
    expect(live.texts).toEqual(["shown"]);

    await run(bob.consume("ann.inbox"));
    const query = { virtualHost: "", kind: "", search: "", after: "", limit: 100 };
    const list = (caller: CallerOptions) =>
      run(exchangeApiOf(fixture.context(1), callerOf(caller).session).listDeclarations(query, signal));
    const listing = await list({ user: "bob", permissions });
    expect(listing.queues).toMatchObject([
      { name: "ann.inbox", topic: "ann.inbox", consumers: 1, ignoredArguments: ["x-queue-mode"] },
      { name: "ann.live", topic: undefined, nodeId: 1 },
    ]);
    expect(listing.bindings.map(({ routingKey }) => routingKey).sort()).toEqual(["#", "ann.#"]);
    await run(crowd.session.close());
    await pass(500);
    const all = await list({ user: "root", permissions: allPermissions });
    expect(all.queues.map(({ name }) => name)).toEqual(["ann.inbox", "ann.live", "secret"]);
    expect((await storedKinds(fixture, 1)).filter((kind) => kind === "binding")).toHaveLength(2);
  }));

test("a get that is overtaken by its queue's deletion does not recreate the share group", () =>
  inExchangesWorld({ shape: [bothRoles] }, async ({ run, open, varve, gateway }) => {
    const client = await open(1);
    await run(client.queue("gone", autoDelete));
    const { cluster, ports } = gateway(1);
    const { subscribe } = cluster.queues;
    vi.spyOn(cluster.queues, "subscribe").mockImplementationOnce((ended) => {
      const subscription = subscribe(ended);
      const hold = subscription.hold.bind(subscription);
      subscription.hold = async (request) => {
        await client.deleteQueue("gone");
        await sleep(ports.clock, 1_000);
        return hold(request);
      };
      return subscription;
    });
    await expect(run(client.session.get("gone"))).rejects.toThrow("was deleted");
    expect(await run(varve.admin.queues.list())).toEqual([]);
  }));

test("a consumer brings back a share group that an operator has deleted, with its settings", () =>
  inExchangesWorld(
    { shape: [bothRoles], config: { "group.share.lock.expiry": "count" } },
    async ({ run, pass, open, varve }) => {
      const client = await open(1);
      await run(client.queue("mail"));
      await run(client.publish("", "mail", "kept"));
      await run(varve.admin.queues.delete("mail"));
      const consumer = await run(client.consume("mail"));
      await pass(500);
      expect(consumer.texts).toEqual(["kept"]);
      expect(await run(varve.admin.queues.config("mail"))).toMatchObject({ "share.delivery.count.limit": "-1" });
    },
  ));

test("a burst of declarations shares topic creations, and none times out while others complete", () =>
  inExchangesWorld({ shape: [bothRoles] }, async ({ run, pass, open, gateway }) => {
    const client = await open(1);
    await run(client.queue("first"));
    const { node, ports } = gateway(1);
    const { admin, raw } = await run(node.client());
    // No backoff lies between one declaration and the next.
    const startMs = ports.clock.monotonicMs();
    for (const name of ["a", "b", "c", "d"]) await run(client.queue(name));
    expect(ports.clock.monotonicMs() - startMs).toBeLessThan(200);
    const requests = vi.spyOn(admin, "createTopics");
    const createGroup = raw.jobs.create.bind(raw.jobs);
    // An overloaded cluster, which completes one queue in 400 ms.
    let busy = Promise.resolve();
    vi.spyOn(raw.jobs, "create").mockImplementation((...args) => {
      busy = busy.then(() => sleep(ports.clock, 400));
      return busy.then(() => createGroup(...args));
    });
    onTestFinished(() => void vi.restoreAllMocks());
    const outcomes = Promise.all(Array.from({ length: 90 }, (_, at) => outcome(client.queue(`q${at}`))));
    await pass(30_000);
    expect(new Set(await run(outcomes))).toEqual(new Set(["ok"]));
    expect(Math.max(...requests.mock.calls.map(([specs]) => specs.length))).toBeGreaterThan(16);
  }));
