// Promoting single topics of a mirror, pausing it and removing it.

import { expect, test } from "vitest";
import { twoSiteWorld, values } from "./world.ts";

async function mirrored(spec = { topics: "orders,logs" }, config = {}) {
  const sites = twoSiteWorld();
  const [source, target] = [await sites.site("a"), await sites.site("b", { config })];
  for (const name of ["orders", "logs"]) {
    await sites.run(source.admin.createTopic({ name, partitions: 1 }));
    await sites.run(source.varve.send(name, values(3)));
  }
  await sites.run(source.admin.groups.seek("billing", { offset: 2 }, { topics: ["orders"] }));
  const create = () => sites.run(target.mirrors.create({ name: "m", from: source.url, ...spec }));
  await create();
  const caughtUp = (topic: string) =>
    sites.eventually(async () => expect(await target.read(topic)).toEqual(await source.read(topic)));
  await caughtUp("orders");
  return { ...sites, source, target, create, caughtUp };
}

test("one topic is promoted with its offsets, while another is still written and copied", async () => {
  using m = await mirrored();
  const { source, target, run } = m;
  let isWriting = true;
  const writing = (async () => {
    while (isWriting) await source.varve.send("logs", values(1)).then(() => source.sleep(300));
  })();
  await run(target.mirrors.promote("m", { topics: "orders*" }));
  expect(await run(target.varve.send("orders", { value: "here" }))).toMatchObject({ offset: 3 });
  expect(await target.offsetsOf("billing")).toMatchObject([{ offset: 2 }]);
  await expect(run(target.varve.send("logs", values(1)))).rejects.toThrow("read-only copy");
  await expect(run(target.mirrors.promote("m", { topics: "orders*" }))).rejects.toThrow("none of its topics matches");

  isWriting = false;
  await run(writing);
  await m.create();
  await m.caughtUp("logs");
  await m.world.runFor(3_000);
  expect(await run(target.mirrors.list())).toMatchObject([{ name: "m", topicCount: 1, problems: [] }]);
  await run(target.mirrors.promote("m"));
  expect(await target.read("orders")).toHaveLength(4);
});

test("a promotion of one topic that was given up goes on copying, and can be repeated", async () => {
  using m = await mirrored();
  const { source, target, run } = m;
  m.cut(source.hosts, target.hosts);
  const stop = new AbortController();
  const promoted = target.mirrors.promote("m", { topics: "orders", signal: stop.signal });
  await m.world.runFor(2_000);
  stop.abort(new Error("gave up"));
  await expect(run(promoted)).rejects.toThrow("gave up");
  await m.world.runFor(5_000);
  m.world.network.healAll();
  await run(source.varve.send("orders", values(2)));
  await m.caughtUp("orders");
  await run(target.mirrors.promote("m", { topics: "orders" }));
  expect(await run(target.varve.send("orders", { value: "here" }))).toMatchObject({ offset: 5 });
});

test("a paused mirror copies nothing, also after a restart, until it is resumed", async () => {
  using m = await mirrored();
  const { source, target, run } = m;
  await run(target.mirrors.pause("m"));
  target.machine(1).kill("process");
  await target.start(1);
  await run(source.varve.send("orders", values(2)));
  const causes = [];
  const promoted = target.mirrors.promote("m", { onWait: (cause) => causes.push(cause) });
  await m.world.runFor(35_000);
  expect(causes.at(-1)).toBe("the mirror is paused; resume it first");
  expect(await target.read("orders")).toHaveLength(3);
  expect(await target.status()).toMatchObject({ isPaused: true, problems: [] });
  expect((await run(target.admin.describeHealth())).findings).toMatchObject([
    { what: expect.stringContaining("is paused") },
  ]);
  await run(target.mirrors.resume("m"));
  await run(promoted);
  expect(await target.read("orders")).toHaveLength(5);
});

test("a removal deletes the copies and nothing else, and needs force while the source is lost", async () => {
  using m = await mirrored();
  const { source, target, run } = m;
  await run(target.admin.createTopic({ name: "local" }));
  source.machine(1).kill("power");
  await m.eventually(() =>
    expect(run(target.mirrors.remove("m", { validateOnly: true }))).rejects.toThrow("last copy"),
  );
  await expect(run(target.mirrors.remove("m"))).rejects.toThrow("last copy");
  await run(target.mirrors.remove("m", { validateOnly: true, force: true }));
  expect(await run(target.admin.listTopics())).toHaveLength(3);
  await run(target.mirrors.remove("m", { force: true }));
  expect(await run(target.admin.listTopics())).toMatchObject([{ name: "local" }]);
  expect(await run(target.mirrors.list())).toEqual([]);
});

test("a removal is rejected while the mirror has a topic that its source has deleted", async () => {
  using m = await mirrored();
  const { source, target, run } = m;
  await run(source.admin.deleteTopic("orders"));
  await m.eventually(() =>
    expect(run(target.mirrors.remove("m", { validateOnly: true }))).rejects.toThrow("topic orders is ended"),
  );
});

test("a standby is neither split nor removed", async () => {
  using m = await mirrored({});
  await expect(m.run(m.target.mirrors.promote("m", { topics: "orders" }))).rejects.toThrow("promote all of it");
  await expect(m.run(m.target.mirrors.remove("m"))).rejects.toThrow("empty their data directories");
});

test.each([
  ["promote", ["logs", "orders"]],
  ["remove", []],
])("resume and %s include the topics of a promotion that was given up", async (action, topics) => {
  using m = await mirrored();
  const { target, run } = m;
  await run(target.mirrors.pause("m"));
  const stop = new AbortController();
  const onWait = (cause: string) => stop.abort(new Error(cause));
  await expect(run(target.mirrors.promote("m", { topics: "orders", onWait, signal: stop.signal }))).rejects.toThrow(
    "resume it first",
  );
  await run(target.mirrors.resume("m"));
  expect(await run(target.mirrors.list())).toMatchObject([{ isPaused: false }, { isPaused: false }]);
  await run(target.mirrors[action]("m"));
  expect(await run(target.mirrors.list())).toEqual([]);
  const names = (await run(target.admin.listTopics())).map(({ name }) => name);
  expect(names.filter((name) => !name.startsWith("__"))).toEqual(topics);
});

test("a write that reaches a leader which has missed the promotion is retried", async () => {
  using sites = twoSiteWorld();
  const { run, world } = sites;
  const [source, target] = [await sites.site("a"), await sites.site("b", { nodes: 3 })];
  await run(source.admin.createTopic({ name: "orders", partitions: 3 }));
  await run(target.mirrors.create({ name: "m", from: source.url }));
  await world.runFor(2_000);
  const { partition } = (await run(target.admin.describeTopic("orders"))).partitions.find(({ leader }) => leader === 3);
  const writer = await target.connectAs(undefined);
  await expect(run(writer.send("orders", { value: "early", partition }))).rejects.toThrow("read-only copy");
  sites.cut(["b3.test"], ["b1.test", "b2.test", "b-client"]);
  await run(target.mirrors.promote("m", { force: true }));
  world.network.heal("b3.test", "b-client");
  await world.runFor(5_000);
  expect(await run(writer.send("orders", { value: "late", partition }))).toMatchObject({ offset: 0 });
});
