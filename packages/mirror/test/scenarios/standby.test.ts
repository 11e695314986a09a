// A standby: what it holds, what waits for its promotion, and the return of the old cluster.

import { expect, test } from "vitest";
import { twoSiteWorld, values } from "./world.ts";

const admin = (password: string) => ({ username: "admin", password });

test("users, ACLs, quotas and settings follow, also when they are removed", async () => {
  using sites = twoSiteWorld();
  const { run, eventually } = sites;
  const source = await sites.site("a", { superUser: admin("the first password") });
  const target = await sites.site("b", { superUser: admin("another password") });
  const acl = (resourceName: string) => ({
    principal: "User:billing",
    operation: "read",
    resourceType: "topic",
    resourceName,
  });
  await run(source.admin.security.createUser("billing", "a long password"));
  await run(source.admin.security.createAcls([acl("orders"), acl("secrets")]));
  await run(source.admin.security.setQuota("billing", { producer_byte_rate: 1_000_000 }));
  await run(source.admin.settings.alter({ set: { "num.partitions": 7 } }));
  await run(target.admin.security.createAcls([acl("local")]));
  const spec = { name: "dr", from: source.url };
  await expect(run(target.mirrors.create({ ...spec, auth: admin("a wrong password") }))).rejects.toThrow(
    /cannot read.*password/,
  );
  const weak = { username: "billing", password: "a long password" };
  await expect(run(target.mirrors.create({ ...spec, auth: weak }))).rejects.toThrow(/cannot read.*alter/);
  await run(target.mirrors.create({ ...spec, auth: admin("the first password") }));

  const names = async () =>
    (await run(target.admin.security.listAcls())).map(({ resourceName }) => resourceName).sort();
  await eventually(async () => expect(await names()).toEqual(["local", "orders", "secrets"]));
  await target.connectAs(weak);
  await target.connectAs(admin("another password"));
  expect(await run(target.admin.security.listQuotas())).toEqual(await run(source.admin.security.listQuotas()));
  expect(JSON.stringify(await target.status())).not.toContain("password");

  await run(source.admin.security.deleteAcls({ resourceName: "secrets" }));
  await run(source.admin.security.deleteUser("billing"));
  await eventually(async () => expect(await run(target.admin.security.listUsers())).toMatchObject([{ name: "admin" }]));
  expect(await names()).not.toContain("secrets");
  expect(await names()).toContain("local");
  await run(target.mirrors.promote("dr"));
  expect(await run(target.admin.createTopic({ name: "new" }))).toMatchObject({ partitionCount: 7 });
});

test("queues and schedules stand still until the promotion, and then go on where the source was", async () => {
  using sites = twoSiteWorld();
  const { run, eventually, world } = sites;
  const [source, target] = [await sites.site("a"), await sites.site("b", { nodes: 3 })];
  const mail = source.varve.queue("mail");
  await run(mail.add("send", "done"));
  const done = [];
  const worker = mail.work({ send: (job) => void done.push(job.data) });
  await eventually(() => expect(done).toEqual(["done"]));
  worker.close();
  await run(Promise.resolve(worker));
  await run(mail.add("send", "waiting"));
  await run(mail.schedule("digest", { everyMs: 120_000, job: "send", data: "tick" }));
  expect(await run(target.mirrors.create({ name: "dr", from: source.url }))).toMatchObject({ isStandby: true });
  await eventually(async () => expect(await target.status()).toMatchObject({ behindMs: expect.any(Number) }));
  await expect(run(target.admin.createTopic({ name: "mine" }))).rejects.toThrow("this cluster is a standby");

  await world.runFor(60_000);
  expect((await run(target.admin.describeHealth())).findings).toEqual([]);

  source.machine(1).kill("power");
  const before = await target.read("mail");
  await world.runFor(90_000);
  expect(await target.read("mail")).toEqual(before);
  await run(target.mirrors.promote("dr", { force: true }));
  target.varve.queue("mail").work({ send: (job) => void done.push(job.data) });
  await eventually(() => expect(done.toSorted()).toEqual(["done", "tick", "waiting"]));
});

test("the old cluster returns without a full copy, and loses its own records only with discard", async () => {
  using sites = twoSiteWorld();
  const { run, eventually, world } = sites;
  const auth = admin("a long password");
  const [old, standby] = [
    await sites.site("a", { nodes: 3, superUser: auth }),
    await sites.site("b", { superUser: auth }),
  ];
  await run(old.admin.createTopic({ name: "orders", partitions: 1 }));
  for (let batch = 0; batch < 10; batch += 1) await run(old.varve.send("orders", values(10, "x".repeat(1_000))));
  await run(old.admin.security.createUser("former", "a long password"));
  await run(standby.mirrors.create({ name: "dr", from: old.url, auth }));
  await eventually(async () => expect(await standby.read("orders")).toHaveLength(100));
  sites.cut(old.hosts, standby.hosts);
  await run(old.varve.send("orders", values(5, "lost")));
  await run(standby.mirrors.promote("dr", { force: true }));
  world.network.breakConnections();
  world.network.healAll();
  await run(standby.varve.send("orders", values(8, "new")));
  await run(standby.admin.security.deleteUser("former"));
  await expect(run(standby.mirrors.create({ name: "swapped", from: old.url, auth }))).rejects.toThrow(
    "are the two clusters swapped?",
  );

  const back = { name: "back", from: standby.url, auth };
  expect(await run(old.mirrors.create(back))).toMatchObject({ returningTopicCount: 1 });
  await eventually(async () =>
    expect((await old.status()).topics).toMatchObject([
      { state: "paused", problem: expect.stringContaining("offsets 100 to 104") },
    ]),
  );
  expect(await old.read("orders")).toHaveLength(105);
  const fetched = () => standby.machine(1).ports.metrics.value("varve_fetched_bytes_total");
  const fetchedBefore = fetched();
  await run(old.mirrors.create({ ...back, discard: true }));
  await run(old.mirrors.promote("back"));
  expect(fetched() - fetchedBefore).toBeLessThan(30_000);
  expect(await old.read("orders")).toEqual(await standby.read("orders"));
  expect(await run(old.admin.security.listUsers())).toMatchObject([{ name: "admin" }]);
  expect(await run((await old.connectAs(auth)).send("orders", { value: "again" }))).toMatchObject({ offset: 108 });
});

test.each([false, true])(
  "a return drops the old cluster's queue progress, but not its schedules (%s)",
  async (schedules) => {
    using sites = twoSiteWorld();
    const { run, eventually } = sites;
    const [old, standby] = [await sites.site("a"), await sites.site("b")];
    const mail = old.varve.queue("mail");
    await run(mail.add("send", "waiting"));
    await run(mail.schedule("digest", { everyMs: 86_400_000, job: "send" }));
    await run(standby.mirrors.create({ name: "dr", from: old.url }));
    await run(standby.mirrors.promote("dr"));
    const done = [];
    const worker = mail.work({ send: (job) => void done.push(job.data) });
    await eventually(() => expect(done).toEqual(["waiting"]));
    worker.close();
    await run(Promise.resolve(worker));
    if (schedules) await run(mail.schedule("report", { everyMs: 86_400_000, job: "send" }));
    else await run(mail.unschedule("digest"));
    await run(old.mirrors.create({ name: "back", from: standby.url }));
    if (schedules) {
      const paused = async () => (await old.status()).topics.filter(({ state }) => state === "paused");
      const problem = expect.stringContaining("changed its schedules");
      return eventually(async () => expect(await paused()).toMatchObject([{ name: "__varve_catalog", problem }]));
    }
    await run(old.mirrors.promote("back"));
    mail.work({ send: (job) => void done.push(job.data) });
    await eventually(() => expect(done).toEqual(["waiting", "waiting"]));
  },
);

test("a return keeps the progress of a queue that only the old cluster has", async () => {
  using sites = twoSiteWorld();
  const { run, eventually } = sites;
  const [old, standby] = [await sites.site("a"), await sites.site("b")];
  const finish = async (name: string) => {
    await run(old.varve.queue(name).add("run", name));
    const done = [];
    const worker = old.varve.queue(name).work({ run: (job) => void done.push(job.data) });
    await eventually(() => expect(done).toEqual([name]));
    worker.close();
    await run(Promise.resolve(worker));
  };
  await finish("mail");
  await run(standby.mirrors.create({ name: "dr", from: old.url }));
  await run(standby.mirrors.promote("dr"));
  await finish("pay");
  await run(old.mirrors.create({ name: "back", from: standby.url }));
  const paused = { name: "__share_group_state", state: "paused", problem: expect.stringMatching(/topic \S*pay,/) };
  await eventually(async () => expect((await old.status()).topics).toContainEqual(expect.objectContaining(paused)));
});

test("a topic whose name is taken does not hold back the offsets of the others", async () => {
  using sites = twoSiteWorld();
  const { run, eventually } = sites;
  const [source, target] = [await sites.site("a"), await sites.site("b")];
  await run(source.admin.createTopic({ name: "t.orders", partitions: 1 }));
  await run(source.varve.send("t.orders", values(10)));
  await run(target.admin.createTopic({ name: "t.logs" }));
  await run(target.mirrors.create({ name: "some", from: source.url, topics: "t.*" }));
  await run(source.admin.createTopic({ name: "t.logs" }));
  await run(source.admin.groups.seek("billing", { offset: 9 }, { topics: ["t.orders"] }));
  await eventually(async () =>
    expect(await run(target.admin.groups.offsets("billing"))).toMatchObject([{ offset: 9 }]),
  );
  expect((await target.status()).topics[0]).toMatchObject({ name: "t.logs", state: "failing" });
});

test("a promotion waits for a worker that is still finishing jobs in the source", async () => {
  using sites = twoSiteWorld();
  const [source, target] = [await sites.site("a"), await sites.site("b")];
  const mail = source.varve.queue("mail");
  await sites.run(Promise.all(Array.from({ length: 40 }, (_, job) => mail.add("send", job))));
  let finished = 0;
  mail.work({ send: () => source.sleep(300).then(() => void ++finished) }, { concurrency: 1 });
  await sites.run(target.mirrors.create({ name: "dr", from: source.url }));
  await sites.run(target.mirrors.promote("dr"));
  expect(finished).toBe(40);
});
