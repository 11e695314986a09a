// A replay across promotions and returns gives the right result, or stops with a remedy that works.

import { planReplay, runReplay, verifyReplay } from "@varve/replay";
import { expect, test } from "vitest";
import { twoSiteWorld, values } from "../../../packages/mirror/test/scenarios/world.ts";
import { MemoryFiles } from "../../../packages/replay/test/memory-files.ts";
import { downgradeCheckpoint, hideReduction } from "../../../packages/replay/test/released-checkpoint.ts";

const spec = { topic: "orders", to: { topic: "copy" }, stateDirectory: "state" };
const stale = (text: string) => ({ kind: "stale", message: expect.stringContaining(text) });

/** East has 20 orders and an empty target. West is its standby. */
async function sites(superUser = undefined) {
  const both = twoSiteWorld();
  const { run, world } = both;
  const [east, west] = [await both.site("east", { superUser }), await both.site("west", { superUser })];
  const ports = new MemoryFiles();
  for (const name of ["orders", "copy"]) await run(east.admin.createTopic({ name, partitions: 1 }));
  await run(east.varve.send("orders", values(20)));
  await run(west.mirrors.create({ name: "dr", from: east.url, auth: superUser }));
  const replay = (site, more = {}, options = {}) =>
    run(runReplay(site.varve, { ...spec, ...more }, { ports, ...options }));
  return {
    ...both,
    east,
    west,
    ports,
    replay,
    async interrupt(site, count: number, more = {}) {
      const stop = new AbortController();
      const onProgress = ({ written }) => written >= count && stop.abort(new Error("interrupted"));
      const running = replay(site, { rate: 10, ...more }, { signal: stop.signal, onProgress });
      await expect(running).rejects.toThrow("interrupted");
    },
    /** What east stores from now on will be lost. */
    async pause() {
      await world.runFor(10_000);
      await run(west.mirrors.pause("dr"));
      await world.runFor(3_000);
    },
    promote: (force = false) => run(west.mirrors.promote("dr", { force })),
    async switchBack() {
      await run(east.mirrors.create({ name: "back", from: west.url, discard: true }));
      await run(east.mirrors.promote("back"));
    },
    expectCopied: async (site) => expect(await site.read("copy")).toEqual(await site.read("orders")),
  };
}

/** Kills a replay on east while its checkpoint omits records, and promotes west. */
async function killAndPromote(s: Awaited<ReturnType<typeof sites>>): Promise<void> {
  await s.run(s.east.varve.send("orders", values(200)));
  await s.run(s.east.admin.alterConfigs("copy", { set: { "max.message.bytes": 200 } }));
  const { raw } = s.east.varve;
  const append = raw.append.bind(raw);
  let requestCount = 0;
  raw.append = (batches) => {
    if (++requestCount < 8) return append(batches);
    s.ports.changesLeft = 0;
    return Promise.reject(new Error("killed"));
  };
  await expect(s.replay(s.east)).rejects.toThrow(/killed|crashed/);
  s.ports.changesLeft = Number.POSITIVE_INFINITY;
  expect(String([...s.ports.files.values()][0]!.bytes)).toContain('"origins"');
  await s.promote();
}

test("a replay whose checkpoint omits its records continues after a promotion", async () => {
  using s = await sites();
  await killAndPromote(s);
  await s.replay(s.west);
  await s.expectCopied(s.west);
});

test("a release that does not know omitted records finds their checkpoint after a promotion, and stops", async () => {
  using s = await sites();
  await killAndPromote(s);
  const before = await s.west.read("copy");
  // After a promotion, releases overlook a checkpoint of any other version.
  expect(String([...s.ports.files.values()][0]!.bytes)).toContain('"version":1');
  hideReduction(s.ports);
  await expect(s.replay(s.west, { skipExpired: true })).rejects.toThrow("needs a newer version of Varve");
  expect(await s.west.read("copy")).toEqual(before);
});

test.each([
  { kept: 0, foreign: 0, isFinished: false, isOld: false },
  { kept: 0, foreign: 30, isFinished: false, isOld: true },
  { kept: 5, foreign: 30, isFinished: false, isOld: false },
  { kept: 5, foreign: 30, isFinished: true, isOld: false },
])("a replay stops if a return has discarded its output: %o", async ({ kept, foreign, isFinished, isOld }) => {
  using s = await sites();
  if (kept > 0) await s.interrupt(s.east, kept);
  await s.pause();
  await (isFinished ? s.replay(s.east) : s.interrupt(s.east, 10));
  if (isOld) downgradeCheckpoint(s.ports);
  await s.promote(true);
  await s.run(s.west.varve.send("copy", values(foreign, "foreign")));
  await s.switchBack();
  await expect(s.replay(s.east)).rejects.toMatchObject(stale("copy-0 has lost"));
  expect(await s.run(verifyReplay(s.east.varve, spec, { ports: s.ports }))).toMatchObject({ equal: false });
  await s.run(s.east.admin.deleteTopic("copy"));
  await s.replay(s.east, { restart: true });
  await s.expectCopied(s.east);
});

test.each([0, 5])("a replay that runs throughout a return notices that %i records are left", async (kept) => {
  using s = await sites();
  await s.world.runFor(200_000);
  await s.run(s.east.varve.send("orders", values(1, "late")));
  if (kept > 0) await s.interrupt(s.east, kept);
  await s.pause();
  const running = runReplay(s.east.varve, { ...spec, speed: 1 }, { ports: s.ports }).catch((error) => error);
  await s.promote(true);
  await s.switchBack();
  expect(await s.run(running)).toMatchObject(stale("copy-0 has lost"));
  await expect(s.replay(s.east)).rejects.toMatchObject(stale("copy-0 has lost"));
});

test.each([6, 15])("a replay stops if %i records have replaced the tail of its range", async (count) => {
  using s = await sites();
  const seen = [];
  const to = { name: "collect", handler: (record) => seen.push(record.text()) };
  await s.pause();
  await s.run(s.east.varve.send("orders", values(10, "lost")));
  await s.interrupt(s.east, 23, { to });
  await s.promote(true);
  await s.run(s.west.varve.send("orders", values(count, "new")));
  await s.switchBack();
  seen.length = 0;
  for (const site of [s.east, s.west])
    await expect(s.replay(site, { to })).rejects.toMatchObject(stale("orders-0 has lost"));
  await s.replay(s.east, { to, restart: true });
  expect(seen).toEqual((await s.east.read("orders")).map(({ value }) => value));
});

test("a replay continues after a clean promotion, and after the switch back", async () => {
  using s = await sites();
  await s.interrupt(s.east, 5);
  await s.promote();
  await s.interrupt(s.west, 12);
  await s.switchBack();
  expect(await s.replay(s.east)).toMatchObject({ written: 20, plan: { guarantee: "exactly once" } });
  await s.expectCopied(s.east);
  expect(await s.replay(s.west, { where: "offset < 3" })).toMatchObject({ written: 3, plan: { status: "new" } });
});

test.each([false, true])("a replay begun on a promoted cluster resumes only there (marker: %s)", async (hasMarker) => {
  using s = await sites();
  const to = { file: "orders.jsonl" };
  await s.pause();
  await s.run(s.east.varve.send("orders", values(10, "lost")));
  await s.promote(true);
  const send = (sender) => sender.send("orders", values(5, "new"));
  await s.run(hasMarker ? s.west.varve.transaction(send) : send(s.west.varve));
  await s.world.runFor(1_000);
  await s.interrupt(s.west, 22, { to });
  await s.run(send(s.west.varve));
  await expect(s.replay(s.east, { to })).rejects.toMatchObject(stale("orders-0 has lost"));
  expect(await s.replay(s.west, { to })).toMatchObject({ written: 25 });
});

test("a finished replay stays finished after a promotion, also once its output has expired", async () => {
  using s = await sites();
  await s.replay(s.east);
  await s.promote();
  expect((await s.replay(s.west)).plan).toMatchObject({ status: "finished", notes: [] });
  await s.run(s.west.admin.deleteRecords("copy", [{ partition: 0 }]));
  expect((await s.replay(s.west)).plan.notes).toEqual([expect.stringContaining("may have lost")]);
});

test("a replay needs to read its target only to continue across a promotion", async () => {
  using s = await sites({ username: "admin", password: "the first password" });
  const auth = { username: "bo", password: "another long password" };
  const allow = ({ admin }, operation: string, resourceName: string) =>
    s.run(admin.security.createAcls([{ principal: "User:bo", operation, resourceType: "topic", resourceName }]));
  await s.run(s.east.admin.security.createUser(auth.username, auth.password));
  await allow(s.east, "all", "orders");
  for (const operation of ["write", "describe-configs"]) await allow(s.east, operation, "copy");
  await s.interrupt({ varve: await s.east.connectAs(auth) }, 5);
  await s.promote();
  const bo = { varve: await s.west.connectAs(auth) };
  expect(await s.replay(bo, { where: "offset < 3" })).toMatchObject({ written: 3 });
  await expect(s.replay(bo)).rejects.toMatchObject(stale("allow this user to read it"));
  await allow(s.west, "read", "copy");
  await s.replay(bo);
  expect(await s.west.read("copy")).toHaveLength(23);
});

test("a killed replay resumes for a user who may not read its target", async () => {
  using s = await sites({ username: "admin", password: "the first password" });
  const auth = { username: "bo", password: "another long password" };
  const { security } = s.east.admin;
  const allow = (operation: string, resourceName: string) =>
    s.run(security.createAcls([{ principal: "User:bo", operation, resourceType: "topic", resourceName }]));
  await s.run(security.createUser(auth.username, auth.password));
  await allow("all", "orders");
  for (const operation of ["write", "describe-configs"]) await allow(operation, "copy");
  const bo = { varve: await s.east.connectAs(auth) };
  const append = bo.varve.raw.append.bind(bo.varve.raw);
  bo.varve.raw.append = (batches) => append(batches).then(() => Promise.reject(new Error("killed")));
  await expect(s.replay(bo)).rejects.toThrow("killed");
  bo.varve.raw.append = append;
  const { plan } = await s.replay(bo);
  expect(plan).toMatchObject({ guarantee: "at least once", notes: [expect.stringContaining("may not read copy")] });
  await s.expectCopied(s.east);
});

test("an old checkpoint resumes on its cluster, and on a copy once it is renamed", async () => {
  using s = await sites();
  await s.interrupt(s.east, 5);
  downgradeCheckpoint(s.ports);
  await s.interrupt(s.east, 10);
  downgradeCheckpoint(s.ports);
  await s.promote();
  const error = await s.replay(s.west).catch((error) => error);
  expect(error).toMatchObject(stale("rename"));
  const [, from, to] = /rename (\S+) to ([\w/-]+)/.exec(error.message);
  s.ports.directories.add(to).delete(from);
  s.ports.files = new Map([[`${to}/checkpoint`, s.ports.files.get(`${from}/checkpoint`)]]);
  await s.replay(s.west);
  await s.expectCopied(s.west);
});

test("an idempotency key survives copying, and differs for a record that replaces a lost one", async () => {
  using s = await sites();
  async function keysOn(site) {
    const keys = [];
    s.ports.fetch = async (_, { headers }) => {
      keys.push(headers.get("idempotency-key"));
      return new Response();
    };
    await s.replay(site, { from: { offset: 19 }, to: { url: "http://receiver.test" }, stateDirectory: undefined });
    return keys;
  }
  await s.pause();
  await s.run(s.east.varve.send("orders", values(1, "lost")));
  const { topicId } = await s.run(s.east.admin.describeTopic("orders"));
  expect(await keysOn(s.east)).toEqual([`${topicId}:0:19`, `${topicId}:0:20`]);
  await s.promote(true);
  await s.run(s.west.varve.send("orders", values(1, "new")));
  const keys = await keysOn(s.west);
  expect(keys[0]).toBe(`${topicId}:0:19`);
  expect(keys[1]).not.toBe(`${topicId}:0:20`);
  await s.switchBack();
  expect(await keysOn(s.east)).toEqual(keys);
});

test("a copy that is redriven after a promotion has the idempotency key of its original", async () => {
  using s = await sites();
  await s.pause();
  await s.promote(true);
  const { varve } = s.west;
  await s.run(varve.send("orders", values(1, "new")));
  const group = { group: "billing", deadLetter: "dead", from: { offset: 19 }, until: "end" } as const;
  const fail = () => Promise.reject(new Error("a bad deploy"));
  await s.run(varve.run("orders", { ...group, retry: { attempts: 1 }, onError() {} }, fail));
  expect(await s.run(varve.admin.queues.redrive("billing", { deadLetterTopic: "dead" }))).toMatchObject({
    redriven: 2,
  });
  const keys = [];
  s.ports.fetch = async (_, { headers }) => {
    keys.push(headers.get("idempotency-key"));
    return new Response();
  };
  for (const offset of [19, 21])
    await s.replay(s.west, { from: { offset }, to: { url: "http://receiver.test", concurrency: 1 } });
  expect(keys).toEqual([expect.stringMatching(/:0:19$/), expect.stringMatching(/:0:20:\d+$/), keys[0], keys[1]]);
});

test("a plan fails after a promotion that has replaced one of its records", async () => {
  using s = await sites();
  await s.pause();
  await s.run(s.east.varve.send("orders", values(1, "lost")));
  const plan = await s.run(planReplay(s.east.varve, spec, { ports: s.ports }));
  await s.promote(true);
  await s.run(s.west.varve.send("orders", values(1, "new")));
  await expect(s.replay(s.west, { plan })).rejects.toMatchObject({ kind: "outdated-plan" });
  expect(await s.west.read("copy")).toEqual([]);
});
