// Named topics and queues on a cluster: their names, their storage, their ACLs, and deaths halfway.

import type { GroupSettings, NamedSpec, TopicRef } from "@varve/gateway";
import type { Failure } from "@varve/model";
import { allPermissions, type Permissions } from "@varve/security";
import { expect, test, vi } from "vitest";
import { callerOf } from "../../../../../test/sim/scenarios/gateway-world.ts";
import { bothRoles } from "../../../../../test/sim/server-plans.ts";
import { ann, inNamedWorld, receiptsOf, signal, specOf, table, valuesOf } from "./named-queues-world.ts";

const single = { shape: [bothRoles] };
/** As an acquire creates a group. */
const bare = { settings: new Map(), overridesSettings: true, from: "earliest", signal } as const;

function subscriptionOf(topic: TopicRef, name: string, settings: GroupSettings = {}): NamedSpec<string> {
  return { topic, group: { name, from: "latest", settings }, attributes: "" };
}

/** @param grants such as "read topic orders". */
function callerWith(...grants: string[]) {
  const allows: Permissions["allows"] = (operation, { type, name }) => grants.includes(`${operation} ${type} ${name}`);
  const check: Permissions["check"] = (operation, resource): Failure | undefined =>
    allows(operation, resource)
      ? undefined
      : { code: "TOPIC_AUTHORIZATION_FAILED", message: `lacks ${operation} ${resource.type} ${resource.name}` };
  return callerOf({ protocol: "sqs", permissions: { ...allPermissions, allows, isGranted: allows, check } });
}

test("a queue works on every node once it is created, and a namesake inherits nothing", () =>
  inNamedWorld({}, async ({ registry, create, send, receive, run, pass, groups, topics }) => {
    const results = await run(
      Promise.all([1, 2, 3].map((node) => registry(node).create(ann, "orders", specOf("orders"), signal))),
    );
    expect(results.filter(({ isNew }) => isNew)).toHaveLength(1);
    expect(new Set(results.map(({ entry }) => entry.id)).size).toBe(1);
    const first = (await run(registry(2).cached("orders", signal)))!;
    expect(first).toMatchObject({ topic: "orders", groupId: "sqs.orders", attributes: "first" });
    await send(2, first, ["a", "b"]);
    const old = await run(receive(3, first, { limit: 1 }));
    await run(receive(3, first));
    const waiting = receive(3, first, { waitMs: 60_000 }).catch((error) => error);

    expect(await run(registry(1).delete(ann, "orders", signal))).toBe(true);
    expect(await run(waiting)).toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
    await pass(3_000);
    expect([await topics(), await groups()]).toEqual([[], []]);
    expect(await run(registry(2).cached("orders", signal))).toBeUndefined();

    const second = await create(1, "orders");
    expect(await run(registry(2).delete(ann, "orders", signal, first.id))).toBe(false);
    await expect(send(2, first, ["late"])).rejects.toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
    await send(2, second, ["c"]);
    const jobs = await run(receive(3, second));
    expect(valuesOf(jobs)).toEqual(["c"]);
    // Node 2 still has the first entry in hand.
    const receipts = [...receiptsOf(old), ...receiptsOf(jobs), "nonsense"];
    expect(await run(registry(2).settle(ann, first, receipts, { kind: "accept" }))).toEqual([
      "stale",
      "done",
      "malformed",
    ]);
  }));

test("a free name is kept, any other is hashed, and only a created topic is deleted", () =>
  inNamedWorld(single, async ({ registry, create, receive, run, varve, topics, groups }) => {
    await run(varve.admin.createTopic({ name: "a.b", partitions: 1 }));
    await run(varve.producer().send("a.b", { value: "from the SDK" }));
    const adopted = await create(1, "a.b");
    expect(valuesOf(await run(receive(1, adopted)))).toEqual(["from the SDK"]);
    const names = ["a_b", "mqtt", "__varve_catalog", "amqp.temporary", "ü/x"];
    const hashed = [];
    for (const name of names) hashed.push((await create(1, name)).topic.replace(/[0-9a-f]{16}$/, "HASH"));
    expect(hashed).toEqual(["a_b-HASH", "mqtt-HASH", "q__varve_catalog-HASH", "amqp.temporary-HASH", "q--x-HASH"]);
    const alias = await create(1, "alias", specOf("a.b"));
    expect(alias).toMatchObject({
      topic: expect.stringMatching(/^a\.b-/),
      groupId: expect.stringMatching(/^sqs\.a\.b-/),
    });

    const page = await run(registry(1).list(ann, { prefix: "a", after: "a.b", limit: 2 }, signal));
    expect([page.items.map(({ name }) => name), page.more]).toEqual([["a_b", "alias"], true]);
    for (const name of [...names, "a.b", "alias"]) await run(registry(1).delete(ann, name, signal));
    expect([await topics(), await groups()]).toEqual([["a.b"], []]);
  }));

test("a subscription starts where it was created, and a change or an operator's deletion keeps its settings", () =>
  inNamedWorld(single, async ({ registry, create, send, receive, run, pass, varve, groups }) => {
    const topic = await create(1, "t", { ...specOf("t"), group: undefined });
    await send(1, topic, ["early"]);
    const group = { name: "s", from: "latest", settings: { "share.order": "key" } } as const;
    const subscription = await create(1, "s", { topic, group, attributes: "" });
    await send(1, topic, ["late"]);
    expect(valuesOf(await run(receive(1, subscription)))).toEqual(["late"]);

    const settings = { "share.delivery.count.limit": "3" };
    await run(registry(1).update(ann, "s", () => ({ attributes: "second", settings }), signal));
    await run(registry(1).update(ann, "t", () => ({ attributes: "", config: { "retention.ms": 60_000 } }), signal));
    const bad = registry(1).update(ann, "t", () => ({ attributes: "", config: { "retention.ms": "soon" } }), signal);
    await expect(run(bad)).rejects.toMatchObject({ code: "INVALID_CONFIG" });
    expect(await run(varve.admin.describeConfigs("t"))).toContainEqual(
      expect.objectContaining({ key: "retention.ms", value: "60000" }),
    );
    expect(await run(varve.admin.queues.config("sqs.s"))).not.toHaveProperty(["share.order"]);
    expect(await run(varve.admin.queues.prune({ idleMs: 0, withJobs: true }))).toEqual([]);
    await run(varve.admin.queues.delete("sqs.s", { force: true }));
    await run(receive(1, subscription, { waitMs: 6_000 }));
    await run(receive(1, subscription, { waitMs: 1_000 }));
    expect(await run(varve.admin.queues.config("sqs.s"))).toMatchObject(settings);

    const waiting = receive(1, subscription, { waitMs: 60_000 }).catch(() => {});
    await run(Promise.all([registry(1).delete(ann, "s", signal), waiting]));
    await pass(3_000);
    expect(await groups()).toEqual([]);
    expect(registry(1).hasTopic(topic)).toBe(true);
  }));

test("a creation that cannot succeed leaves nothing, and spares an application's group", () =>
  inNamedWorld(single, async ({ registry, create, run, varve, topics }) => {
    await run(varve.admin.queues.configure("sqs.mine", { set: { "share.order": "key" } }));
    await expect(create(1, "mine")).rejects.toMatchObject({ code: "POLICY_VIOLATION" });
    const spec = { ...specOf("bad"), topic: { name: "bad", config: { "retention.ms": "soon" } } };
    await expect(create(1, "bad", spec)).rejects.toMatchObject({ code: "INVALID_CONFIG" });
    expect(await topics()).toEqual([]);
    expect(await run(registry(1).list(ann, {}, signal))).toEqual({ items: [], more: false });
    const gone = await create(1, "bad");
    await run(varve.admin.deleteTopic("bad"));
    expect((await create(1, "bad")).topicId).not.toBe(gone.topicId);
  }));

test("each call needs the caller's own permissions, and clients cannot set control headers", () =>
  inNamedWorld(single, async ({ registry, create, run }) => {
    const named = registry(1);
    const reader = ["read topic q", "read group sqs.q"];
    const deadLetters = specOf("q", { "errors.deadletterqueue.topic.name": "dead" });
    const creation = (...grants: string[]) => run(named.create(callerWith(...grants), "q", deadLetters, signal));
    await expect(creation(...reader)).rejects.toThrow("lacks create topic q");
    await expect(creation("create topic q")).rejects.toThrow("lacks read group sqs.q");
    await expect(creation("create topic q", ...reader)).rejects.toThrow("lacks write topic dead");
    const queue = await create(1, "q");
    const nobody = callerWith("read topic q");
    const calls = {
      "create topic q": () => named.create(nobody, "q", specOf("q"), signal),
      "describe topic q": () => named.create(callerWith("create topic q", ...reader), "q", specOf("q"), signal),
      "alter-configs topic q": () => named.update(nobody, "q", () => ({ attributes: "" }), signal),
      "delete topic q": () => named.delete(nobody, "q", signal),
      "read group sqs.q": () => named.receive(nobody, queue, { limit: 1, lockMs: 0, waitMs: 0, signal }),
      "read group": () => named.settle(nobody, queue, [], { kind: "accept" }),
      read: () => named.purge(nobody, queue, signal),
      describe: () => named.counts(nobody, queue, signal),
    };
    for (const [need, call] of Object.entries(calls))
      await expect(run<unknown>(call())).rejects.toThrow(`lacks ${need}`);
    expect((await run(named.list(nobody, {}, signal))).items).toEqual([]);

    const plain = { key: null, value: new Uint8Array(1), headers: [] };
    const records = [{ ...plain, headers: [["varve.priority", "9"] as const] }, { ...plain, partition: 1 }, plain];
    expect(await run(named.send(nobody, queue, [plain]))).toMatchObject([{ message: "lacks write topic q" }]);
    expect(await run(named.send(ann, queue, records))).toMatchObject([
      { code: "INVALID_RECORD" },
      { code: "UNKNOWN_TOPIC_OR_PARTITION" },
      { partition: 0, offset: 0 },
    ]);
  }));

test("a poll that outlasts its subscription does not recreate the group", () =>
  inNamedWorld({}, async ({ registry, create, send, receive, run, pass, catalog, groups }) => {
    const topic = await create(1, "t", { ...specOf("t"), group: undefined });
    const subscription = await create(1, "s", subscriptionOf(topic, "s"));
    // Node 2 never learns of the deletion.
    vi.spyOn(catalog(2), "watch").mockImplementation(async function* () {
      yield await new Promise<never>(() => {});
    });
    const waiting = receive(2, subscription, { waitMs: 60_000 }).catch((error) => error);
    await pass(1_000);
    await run(registry(1).delete(ann, "s", signal));
    await send(1, topic, ["late"]);
    expect(await run(waiting)).toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
    expect(await groups()).toEqual([]);
    expect((await run(catalog(1).list(table, { prefix: "deleted" }, signal))).entries).toEqual([]);
  }));

test("the groups that stored tombstones name are deleted, even if the gateway's node dies", () =>
  inNamedWorld(single, async ({ registry, create, run, pass, kill, start, varve, catalog, groups }) => {
    const first = await create(1, "first", { ...specOf("first"), group: undefined });
    const second = await create(1, "second", { ...specOf("second"), group: undefined });
    for (const name of ["gone", "moved", "same"]) {
      const { id, topicId } = await create(1, name, subscriptionOf(first, name));
      await run(registry(1).delete(ann, name, signal));
      // Below feature level 6 each deletion left this tombstone, since a late acquire could recreate the group.
      const value = new TextEncoder().encode(JSON.stringify({ name, id, groupId: `sqs.${name}`, topicId }));
      await run(catalog(1).write(table, [{ kind: "put", key: `deleted\0sqs.${name}\0${topicId}`, value }], signal));
      await run(varve.raw.jobs.create(`sqs.${name}`, "first", bare));
    }
    await create(1, "same", subscriptionOf(first, "same"));
    await create(1, "moved", subscriptionOf(second, "moved"));
    await run(varve.raw.jobs.create("sqs.moved", "first", bare));
    kill(1);
    await start(1);
    await pass(130_000);
    const topicsOf = async (groupId: string) =>
      (await run(varve.raw.jobs.describe(groupId, signal))).partitions.map(({ topic }) => topic);
    expect(await groups()).toEqual(["sqs.moved", "sqs.same"]);
    expect([await topicsOf("sqs.moved"), await topicsOf("sqs.same")]).toEqual([["second"], ["first"]]);
    expect((await run(catalog(1).list(table, { prefix: "deleted" }, signal))).entries).toEqual([]);
  }));

test("an existing group or topic gives a caller no rights that it lacks", () =>
  inNamedWorld(single, async ({ registry, create, run, varve, catalog, topics }) => {
    await run(varve.admin.createTopic({ name: "secret", partitions: 1 }));
    await run(varve.raw.jobs.create("sqs.kafka", "secret", bare));
    await expect(create(1, "kafka")).rejects.toThrow("belongs to an application");

    await create(1, "q");
    await run(varve.raw.jobs.create("sqs.q", "secret", bare));
    const grants = ["alter-configs topic q", "alter-configs group sqs.q", "read topic q", "write topic dead"];
    const change = () => ({ attributes: "", settings: { "errors.deadletterqueue.topic.name": "dead" } });
    await expect(run(registry(1).update(callerWith(...grants), "q", change, signal))).rejects.toThrow(
      "lacks read topic secret",
    );

    const { write } = catalog(1);
    vi.spyOn(catalog(1), "write").mockImplementationOnce(async (...args) => {
      await varve.admin.deleteTopic("secret");
      return write.apply(catalog(1), args);
    });
    const adoption = { ...specOf("secret"), group: undefined };
    await expect(
      run(registry(1).create(callerWith("describe topic secret"), "secret", adoption, signal)),
    ).rejects.toThrow("lacks create topic secret");
    // The topic is deleted during this adoption, so the entry gets a new one.
    const before = await run(varve.admin.describeTopic("secret"));
    const creator = callerWith("describe topic secret", "create topic secret");
    const { entry } = await run(registry(1).create(creator, "secret", adoption, signal));
    expect(entry.topicId).not.toBe(before.topicId);
    expect(await topics()).toEqual(["q", "secret"]);
  }));

test("a deletion that races with a creation leaves the queue in charge of its topic", () =>
  inNamedWorld(single, async ({ registry, create, run, gateway, topics }) => {
    const { busTopics } = gateway(1);
    const ensure = busTopics.ensureCurrent.bind(busTopics);
    vi.spyOn(busTopics, "ensureCurrent").mockImplementationOnce(async (...args) => {
      await registry(1).delete(ann, "q", signal);
      return ensure(...args);
    });
    await create(1, "q");
    await run(registry(1).delete(ann, "q", signal));
    expect(await topics()).toEqual([]);
  }));

test("each change is audited once, under its caller's name", () =>
  inNamedWorld(single, async ({ registry, create, run, gateway }) => {
    const records: string[] = [];
    vi.spyOn(gateway(1), "permissionsOf").mockImplementation(({ user }) => ({
      ...allPermissions,
      auditChange: (...fields) => void records.push([user, ...fields].join(" | ")),
    }));
    const queue = await create(1, "q");
    await create(1, "q");
    await run(registry(1).purge(ann, queue, signal));
    const settings = { "errors.deadletterqueue.topic.name": "dead" };
    await run(registry(1).update(ann, "q", () => ({ attributes: "", settings }), signal));
    await run(registry(1).delete(callerOf({ user: "bob" }), "q", signal));
    await create(1, "t", { topic: { name: "t", config: { "retention.ms": "soon" } }, attributes: "" }).catch(() => {});
    expect(records).toEqual([
      "ann | create-queue | q: topic q, group sqs.q | ok",
      "ann | purge-queue | q: topic q, group sqs.q | ok",
      "ann | alter-queue | q: topic q, group sqs.q, dead letters to dead | ok",
      "bob | delete-queue | q: topic q, group sqs.q, dead letters to dead | ok",
      "ann | create-topic | t: topic t | INVALID_CONFIG",
    ]);
  }));

test("other nodes finish the creations and deletions of a node that died at any step", () =>
  inNamedWorld({}, async ({ registry, create, run, pass, kill, catalog, topics, groups }) => {
    const steps = Array.from({ length: 8 }, (_, at) => at);
    for (const name of [...steps.map((at) => `old${at}`), "kept"]) await create(1, name);
    await run(registry(2).cached("old0", signal));
    for (const at of steps) {
      registry(3)
        .create(ann, `new${at}`, specOf(`new${at}`), signal)
        .catch(() => {});
      registry(3)
        .delete(ann, `old${at}`, signal)
        .catch(() => {});
      await pass(5);
    }
    const rows = async () => (await run(catalog(1).list(table, { prefix: "entry\0" }, signal))).entries;
    const states = async () =>
      new Set((await rows()).map(({ value }) => JSON.parse(new TextDecoder().decode(value)).state));
    expect(await states()).toEqual(new Set(["creating", "deleting", "ready"]));
    kill(3);
    await pass(90_000);
    expect(await states()).toEqual(new Set(["ready"]));
    const names = (await rows()).map(({ key }) => key.slice("entry\0".length));
    expect(await topics()).toEqual(names);
    expect(await groups()).toEqual(names.map((name) => `sqs.${name}`));
    await run(Promise.all(names.map((name) => registry(2).delete(ann, name, signal))));
    expect([await topics(), await groups()]).toEqual([[], []]);
    expect((await run(catalog(1).list(table, {}, signal))).entries).toEqual([]);
  }));

test("a table's rows are compared and set, listed, and followed on other nodes", () =>
  inNamedWorld({}, async ({ gateway, catalog, run, pass }) => {
    const [one, two] = [1, 2].map((node) =>
      gateway(node)
        .named(catalog(node))
        .table<number>({ ...table, name: "n" }),
    );
    const seen: unknown[] = [];
    using _ = two!.watch((key, row) => seen.push([key, row?.value]));
    const row = (await run(one!.put("a", 1, 0, signal)))!;
    expect(await run(two!.cached("a", signal))).toEqual(row);
    expect(await run(two!.put("a", 2, 0, signal))).toBeUndefined();
    await pass(2_000);
    expect(await run(two!.list({ prefix: "a" }, signal))).toEqual({ items: [row], more: false });
    expect(await run(two!.delete("a", row.version, signal))).toBe(true);
    expect(await run(two!.cached("a", signal))).toBeUndefined();
    await pass(1_000);
    expect(seen).toEqual([
      ["a", 1],
      ["a", undefined],
    ]);
  }));

test.each([
  { loss: "group", topics: undefined, next: "receive" },
  { loss: "group", topics: undefined, next: "repair" },
  { loss: "position", topics: ["t"], next: "receive" },
])("a subscription that has lost its $loss skips no waiting message at the next $next", ({ topics, next }) =>
  inNamedWorld(single, async ({ registry, create, send, receive, run, pass, varve }) => {
    const topic = await create(1, "t", { ...specOf("t"), group: undefined });
    const subscription = await create(1, "s", subscriptionOf(topic, "s"));
    await send(1, topic, ["waiting"]);
    await run(varve.admin.queues.delete("sqs.s", { topics, force: true }));
    await pass(6_000);
    if (next === "repair") await run(registry(1).repair("s", signal));
    expect(valuesOf(await run(receive(1, subscription, { waitMs: 1_000 })))).toEqual(["waiting"]);
  }),
);
