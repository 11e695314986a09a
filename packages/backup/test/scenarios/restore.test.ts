// What a restored cluster or topic has, and what a restore rejects.

import { redriveHeaders } from "@varve/record";
import { ObjectStoreError } from "@varve/runtime";
import { expect, test } from "vitest";
import { MemoryStore, signal, site, values } from "./world.ts";

async function backedUpOrders(store: MemoryStore, config = {}) {
  await using source = await site(store);
  await source.run(source.admin.createTopic({ name: "orders", partitions: 2, config }));
  for (let batch = 0; batch < 20; batch += 1)
    await source.run(
      source.varve.send(
        "orders",
        values(5, "x".repeat(5_000)).map((one) => ({ ...one, partition: batch % 2 })),
      ),
    );
  await source.backUp();
  return await source.read("orders");
}

test("a cluster of another size gets the records, offsets, jobs, schedules, settings, users and ACLs", async () => {
  const store = new MemoryStore();
  const superUser = { username: "admin", password: "the first password" };
  await using source = await site(store, { brokers: 3, superUser, config: { "log.retention.ms": 2_592_000_000 } });
  const { varve, admin, run } = source;
  await run(admin.createTopic({ name: "orders", partitions: 2, config: { "segment.ms": 60_000 } }));
  await run(
    varve.send(
      "orders",
      values(10).map((record) => ({ ...record, partition: 1 })),
    ),
  );
  await run(admin.deleteRecords("orders", [{ partition: 1, before: 3 }]));
  await run(admin.groups.seek("billing", "latest", { topics: ["orders"] }));
  await run(varve.queue("mail").add("send", "ada", { id: "one", delayMs: 5_000 }));
  await run(varve.queue("mail").schedule("daily", { cron: "@daily", job: "digest" }));
  await run(admin.settings.alter({ set: { "num.partitions": 7 } }));
  await run(admin.security.createUser("billing", "a long password"));
  await run(
    admin.security.createAcls([
      { principal: "User:billing", operation: "read", resourceType: "topic", resourceName: "orders" },
    ]),
  );
  await run(admin.security.setQuota("billing", { producer_byte_rate: 1_000_000 }));
  await source.backUp();

  await using target = await site(store, { seed: 2, superUser: { ...superUser, password: "another password" } });
  await target.restore();
  expect(await target.read("orders")).toEqual(await source.read("orders"));
  expect(await target.run(target.admin.listOffsets("orders", "earliest"))).toMatchObject([
    { offset: 0 },
    { offset: 3 },
  ]);
  expect((await target.run(target.admin.groups.offsets("billing"))).map(({ offset }) => offset)).toEqual([0, 10]);
  const config = await target.run(target.admin.describeConfigs("orders"));
  expect(Object.fromEntries(config.filter(({ isSet }) => isSet).map(({ key, value }) => [key, value]))).toEqual({
    "retention.ms": "2592000000",
    "segment.ms": "60000",
  });
  expect(await target.run(target.admin.createTopic({ name: "new" }))).toMatchObject({ partitionCount: 7 });
  expect(await target.run(target.admin.security.listAcls())).toEqual(await run(admin.security.listAcls()));
  expect(await target.run(target.admin.security.listQuotas())).toEqual(await run(admin.security.listQuotas()));
  const billing = await target.connect({ auth: { username: "billing", password: "a long password" } });
  expect(await target.run(billing.admin.security.whoAmI())).toMatchObject({ user: "billing" });
  const mail = target.varve.queue("mail");
  expect(await target.run(mail.schedules())).toMatchObject([{ name: "daily" }]);
  expect((await target.run(mail.add("send", "again", { id: "one" }))).outcome).toBe("dropped");
  void mail.work({ send: (job) => `sent to ${job.data}`, digest() {} });
  expect(await target.run(mail.job("one").result())).toBe("sent to ada");
  expect((await target.run(target.varve.send("orders", { value: "next", partition: 1 }))).offset).toBe(10);
  expect((await target.run(target.admin.describeHealth())).findings).toEqual([]);
});

test("an open transaction is aborted, and holds back no reader", async () => {
  const store = new MemoryStore();
  await using source = await site(store);
  await source.run(source.admin.createTopic({ name: "ledger", partitions: 1 }));
  const { promise: backedUp, resolve } = Promise.withResolvers();
  const open = source.varve.transaction(async (tx) => {
    await tx.send("ledger", { value: "undecided" });
    await backedUp;
  });
  await source.cluster.pass(1_000);
  await source.run(source.varve.transaction((tx) => tx.send("ledger", { value: "committed" })));
  await source.backUp();
  resolve(undefined);
  await source.run(open);
  await using target = await site(store, { seed: 2, brokers: 3 });
  await target.restore({ replicationFactor: 3 });
  await target.run(target.varve.transaction((tx) => tx.send("ledger", { value: "new" })));
  await target.cluster.pass(1_000);
  expect((await target.read("ledger")).map(({ value }) => value)).toEqual(["committed", "new"]);
});

test("one topic is restored beside its original, and a producer's repeated sequence is no duplicate there", async () => {
  const store = new MemoryStore();
  await using source = await site(store);
  const { varve, admin, run } = source;
  await run(admin.createTopic({ name: "orders", partitions: 1 }));
  await run(varve.send("orders", { value: "first" }));
  await run(varve.transaction((tx) => tx.send("orders", { value: "committed" })));
  await run(
    varve
      .transaction((tx) => tx.send("orders", { value: "aborted" }).then(() => Promise.reject(new Error("no"))))
      .catch(() => {}),
  );
  await source.backUp();
  await expect(source.restore({ topic: "orders" })).rejects.toMatchObject({ code: "TOPIC_ALREADY_EXISTS" });
  await expect(source.restore({ topic: "nothing" })).rejects.toThrow("has no topic nothing");
  await expect(source.restore({ topic: "orders", name: "__varve_catalog" })).rejects.toThrow("is an internal topic");
  await source.restore({ topic: "orders", name: "copy" });
  await run(varve.send("copy", { value: "second" }));
  expect((await source.read("copy")).map(({ value }) => value)).toEqual(["first", "committed", "second"]);
});

test.each(["none", "gzip"] as const)(
  "a restored topic's redriven records keep their marks (%s)",
  async (compression) => {
    await using source = await site(new MemoryStore());
    const { admin, run, varve } = source;
    const { topicId } = await run(admin.createTopic({ name: "orders", partitions: 1 }));
    const letter = { key: Buffer.from("a"), value: Buffer.from("old".repeat(100)) };
    const headers = [...redriveHeaders(letter, topicId, "mailer"), ["varve.job.origin", `${topicId} 0 0`] as const];
    const forwarded = { key: "b", value: "other content", headers };
    const records = [letter, { key: "a", value: "new" }, { ...letter, headers }, forwarded];
    await run(varve.send("orders", records, { compression }));
    await source.backUp();
    await source.restore({ topic: "orders", name: "copy" });
    const read = (group?: string) =>
      run(
        Array.fromAsync(
          varve.consume("copy", { from: "earliest", until: "end", ...(group ? { group } : { includeRedriven: true }) }),
        ),
      );
    expect((await read("new")).map(({ offset }) => offset)).toEqual([0, 1, 3]);
    const copy = await run(admin.describeTopic("copy"));
    const origins = (await read()).slice(2).map((record) => record.header("varve.job.origin"));
    expect(origins).toEqual([`${copy.topicId} 0 0`, `${topicId} 0 0`]);
  },
);

test("an interrupted restore keeps its topics closed, and only the same command continues it", async () => {
  const store = new MemoryStore();
  const records = await backedUpOrders(store);
  await using target = await site(store, { seed: 2, brokers: 3 });
  const interruption = new AbortController();
  const onProgress = ({ step, bytes }) =>
    step === "restoring" && bytes > 100_000 && interruption.abort(new Error("stop"));
  const options = { replicationFactor: 3, bytesPerSecond: 500_000 };
  await expect(target.restore({ ...options, signal: interruption.signal, onProgress })).rejects.toThrow("stop");
  expect((await target.run(target.admin.describeHealth())).findings).toMatchObject([{ kind: "restore-unfinished" }]);
  await expect(target.run(target.admin.listOffsets("orders", "latest"))).rejects.toThrow("is being restored");
  await expect(target.run(target.admin.alterConfigs("orders", { unset: ["restore.id"] }))).rejects.toThrow(
    "only `varve backup restore`",
  );
  const manifest = await target.run(target.repository.getManifest(store.keys("backups/")[0]!.slice(8), signal));
  await target.run(target.repository.putManifest({ ...manifest, id: "20990101T000000000Z-0000", topics: [] }, signal));
  await expect(target.restore()).rejects.toThrow("other options");
  await target.restore(options);
  expect(await target.read("orders")).toEqual(records);
  await expect(target.restore(options)).rejects.toThrow("the cluster is not empty");
});

test.each([
  ["a missing chunk", (store, key) => store.objects.delete(key), "is missing or incomplete"],
  ["a flipped bit", (store, key) => store.objects.get(key).bytes.fill(1, 500, 501), "is corrupt"],
  [
    "a truncated manifest",
    (store) => store.objects.get(store.keys("backups/")[0]).bytes.fill(0, -9),
    "its checksum does not match",
  ],
])("%s is found before anything changes", async (_, corrupt, problem) => {
  const store = new MemoryStore();
  await backedUpOrders(store);
  corrupt(store, store.keys("chunks/")[0]);
  await using target = await site(store, { seed: 2 });
  await expect(target.restore()).rejects.toThrow(problem);
  expect(await target.run(target.admin.listTopics())).toEqual([]);
});

test("with allowGaps, bad chunks cost only their own records, and groups and queues continue past them", async () => {
  const store = new MemoryStore();
  await using source = await site(store);
  const { varve, admin, run } = source;
  await run(admin.createTopic({ name: "logs", partitions: 1 }));
  for (const prefix of ["a", "b", "c", "d"]) {
    await run(varve.send("logs", values(2, prefix)));
    await run(varve.queue("mail").add("send", prefix, { delayMs: 5_000 }));
    if (prefix === "b") await run(admin.groups.seek("billing", "latest", { topics: ["logs"] }));
    await source.backUp();
  }
  const { manifest } = await source.backUp();
  store.corrupt(manifest, "logs", 2);
  store.objects.delete(store.corrupt(manifest, "logs", 6));
  store.corrupt(manifest, "mail", 1);

  await using target = await site(store, { seed: 2, brokers: 3 });
  const options = { allowGaps: true, replicationFactor: 3 };
  expect((await target.run(target.prepare(options))).plan.gaps).toMatchObject([
    { topic: "logs", partition: 0, firstOffset: 2, lastOffset: 3, cause: expect.stringContaining("is corrupt") },
    { topic: "logs", partition: 0, firstOffset: 6, lastOffset: 7, cause: expect.stringContaining("does not exist") },
    { topic: "mail", firstOffset: 1, lastOffset: 1 },
  ]);
  const interruption = new AbortController();
  const onProgress = ({ step }) => step === "restoring" && interruption.abort(new Error("stop"));
  await expect(target.restore({ ...options, signal: interruption.signal, onProgress })).rejects.toThrow("stop");
  const key = store.corrupt(manifest, "logs", 2);
  await expect(target.restore(options)).rejects.toThrow("other gaps");
  store.objects.delete(key);
  await target.restore(options);
  expect((await target.read("logs")).map(({ offset, value }) => `${offset} ${value}`)).toEqual([
    "0 a0",
    "1 a1",
    "4 c0",
    "5 c1",
  ]);
  expect(await target.run(target.admin.groups.offsets("billing"))).toMatchObject([{ offset: 4 }]);
  expect((await target.run(target.varve.send("logs", { value: "next" }))).offset).toBe(8);
  const sent: string[] = [];
  void target.varve.queue("mail").work({ send: (job) => void sent.push(job.data) });
  await target.cluster.pass(20_000);
  expect(sent.sort()).toEqual(["a", "c", "d"]);
  expect((await target.run(target.admin.describeHealth())).findings).toEqual([]);
  expect((await target.backUp()).warnings).toEqual([]);
});

test("a transaction whose abort marker is in a lost chunk is not committed by its producer's next one", async () => {
  const store = new MemoryStore();
  await using source = await site(store);
  const { varve, admin, run } = source;
  await run(admin.createTopic({ name: "ledger", partitions: 1 }));
  await run(varve.transaction((tx) => tx.send("ledger", { value: "first" })));
  const aborted = varve.transaction(async (tx) => {
    await tx.send("ledger", { value: "aborted" });
    await varve.send("ledger", { value: "plain" });
    await source.startBackup();
    throw new Error("no");
  });
  await expect(run(aborted)).rejects.toThrow("no");
  await source.cluster.pass(1_000);
  await source.backUp();
  await run(varve.transaction((tx) => tx.send("ledger", { value: "last" })));
  store.corrupt((await source.backUp()).manifest, "ledger", 4);

  await using target = await site(store, { seed: 2 });
  expect((await target.run(target.prepare({ allowGaps: true }))).plan.gaps).toMatchObject([
    { firstOffset: 2, lastOffset: 2, cause: expect.stringContaining("may have been aborted") },
    { firstOffset: 4, lastOffset: 4 },
  ]);
  await target.restore({ allowGaps: true });
  await target.restore({ allowGaps: true, topic: "ledger", name: "copy" });
  for (const topic of ["ledger", "copy"])
    expect((await target.read(topic)).map(({ value }) => value)).toEqual(["first", "plain", "last"]);
});

test("a gap in the offsets costs only its commits, and one in a queue's state empties that partition", async () => {
  const store = new MemoryStore();
  const config = { "offsets.topic.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1 };
  await using source = await site(store, { config });
  const { varve, admin, run } = source;
  for (const name of ["lost", "kept"]) {
    await run(varve.queue(name).add("send", name));
    await run(admin.queues.pause(name));
    await run(admin.groups.seek(`${name}-group`, "latest", { topics: [name] }));
    await source.backUp();
  }
  const { manifest } = await source.backUp();
  for (const topic of ["__consumer_offsets", "__share_group_state"]) store.corrupt(manifest, topic);

  await using target = await site(store, { seed: 2 });
  const { plan } = await target.run(target.prepare({ allowGaps: true }));
  expect(plan.warnings).toEqual([
    expect.stringContaining("some groups may have older offsets or none"),
    expect.stringContaining("some queues lose their settings and progress"),
  ]);
  expect(plan.gaps.at(-1)).toMatchObject({ topic: "__share_group_state", cause: "it depends on a lost range" });
  await target.restore({ allowGaps: true });
  expect(await target.run(target.admin.groups.list())).toMatchObject([{ groupId: "kept-group" }]);
  expect(await target.run(target.admin.groups.offsets("kept-group"))).toMatchObject([{ offset: 1 }]);
  const sent: string[] = [];
  void target.varve.queue("kept").work({ send: (job) => void sent.push(job.data) });
  await target.cluster.pass(10_000);
  expect(sent).toEqual(["kept"]);
});

test("a cluster whose producer ids are in use is not empty", async () => {
  const store = new MemoryStore();
  await backedUpOrders(store);
  await using target = await site(store, { seed: 2 });
  await target.run(target.admin.createTopic({ name: "test" }));
  await expect(target.restore()).rejects.toThrow("it has the topic test");
  await target.run(target.varve.send("test", { value: "x" }));
  await target.run(target.admin.deleteTopic("test"));
  await expect(target.restore()).rejects.toThrow("producers have used it");
});

test("a restore of an old backup restarts the retention of its records", async () => {
  const store = new MemoryStore();
  const records = await backedUpOrders(store, { "retention.ms": "1d", "segment.bytes": 8_192 });
  await using target = await site(store, { seed: 2, startTime: Date.UTC(2026, 5) });
  await target.restore();
  await target.cluster.pass(400_000);
  expect(await target.read("orders")).toEqual(records);
});

test("a tiered topic comes back whole, and is uploaded again by the new cluster", async () => {
  const store = new MemoryStore();
  const options = { tiered: true, config: { "log.retention.check.interval.ms": 1_000 } };
  const localStartOf = async ({ run, admin }) =>
    (await run(admin.describeSizes(["t"])))[0].partitions[0].tier?.localStartOffset;
  await using source = await site(store, options);
  const config = { "remote.storage.enable": true, "local.retention.ms": 0, "segment.bytes": 4_096 };
  await source.run(source.admin.createTopic({ name: "t", partitions: 1, config }));
  for (const record of values(20, "x".repeat(1_000))) await source.run(source.varve.send("t", record));
  await source.cluster.pass(20_000);
  expect(await localStartOf(source)).toBeGreaterThan(10);
  await source.backUp();
  await using plain = await site(store, { seed: 3 });
  await expect(plain.restore()).rejects.toThrow("needs remote.storage.url");
  await using target = await site(store, { ...options, seed: 2 });
  await target.restore();
  await target.cluster.pass(30_000);
  expect(await localStartOf(target)).toBeGreaterThan(10);
  expect(await target.read("t")).toEqual(await source.read("t"));
});

test("a backup whose replicas cannot fit on the disks is rejected before anything changes", async () => {
  const store = new MemoryStore();
  await backedUpOrders(store);
  // A simulated disk has 1 TiB, and a broker spares only what exceeds 1.5 times this reserve.
  await using target = await site(store, { seed: 2, brokers: 2, config: { "disk.free.bytes": 800e9 } });
  await expect(target.restore({ replicationFactor: 2 })).rejects.toThrow(
    /replicas need 1\d{6} bytes, but the brokers can spare/,
  );
  expect(await target.run(target.admin.listTopics())).toEqual([]);
});

test("a restore locks its backup, or warns if the store is read-only", async () => {
  const store = new MemoryStore();
  const records = await backedUpOrders(store);
  await using target = await site(store, { seed: 2 });
  const lockCounts = new Set<number>();
  await target.restore({ onProgress: () => lockCounts.add(store.keys("locks/use-").length) });
  expect([...lockCounts]).toEqual([1]);
  store.onPut = (key) => Promise.reject(new ObjectStoreError("unavailable", key, "403"));
  const warnings: string[] = [];
  await target.restore({ topic: "orders", name: "copy", onWarning: (warning) => warnings.push(warning) });
  expect(warnings).toEqual([expect.stringContaining("cannot be locked")]);
  expect(await target.read("copy")).toEqual(records);
});

test("a log that starts beyond 2^32 continues there, also after a restart and in its next backup", async () => {
  const store = new MemoryStore();
  await backedUpOrders(store);
  await using target = await site(store, { seed: 2, brokers: 3 });
  const manifest = await target.run(target.repository.getManifest(store.keys("backups/")[0]!.slice(8), signal));
  const partitions = [{ startOffset: 9e9, endOffset: 9e9, leaderEpoch: 40, chunks: [] }];
  await target.run(
    target.repository.putManifest({ ...manifest, topics: [{ ...manifest.topics[0], partitions }] }, signal),
  );
  await target.restore({ replicationFactor: 3 });
  await target.run(target.varve.send("orders", { value: "first" }));
  for (const node of [1, 2, 3]) target.cluster.kill(node, "power");
  await Promise.all([1, 2, 3].map((node) => target.cluster.restart(node)));
  const { manifest: next } = await target.backUp();
  await using third = await site(store, { seed: 3 });
  await third.restore({ id: next.id });
  expect(await third.read("orders")).toMatchObject([{ offset: 9e9, value: "first" }]);
});

test("metadata of several pages and requests is restored whole", async () => {
  const store = new MemoryStore();
  const superUser = { username: "admin", password: "the first password" };
  await using source = await site(store, { superUser });
  const names = Array.from({ length: 800 }, (_, at) => `${at}`.padStart(240, "t"));
  await source.run(source.admin.createTopics(names.map((name) => ({ name, partitions: 1 }))));
  const acls = names.map((resourceName) => ({
    principal: "User:a",
    operation: "read",
    resourceType: "topic",
    resourceName,
  }));
  await source.run(source.admin.security.createAcls(acls));
  await source.backUp();
  await using target = await site(store, { seed: 2, superUser });
  await target.restore();
  expect(await target.run(target.admin.listTopics())).toEqual(await source.run(source.admin.listTopics()));
  expect(await target.run(target.admin.security.listAcls())).toHaveLength(800);
  expect((await target.run(target.admin.describeHealth())).findings).toEqual([]);
});

test("a topic that is restored under its own name warns that its readers start over", async () => {
  await using source = await site(new MemoryStore());
  const { admin, run } = source;
  await run(admin.createTopic({ name: "orders", partitions: 1 }));
  await source.backUp();
  await run(admin.deleteTopic("orders"));
  const warningsOf = async (name?: string) => (await run(source.prepare({ topic: "orders", name }))).plan.warnings;
  expect(await warningsOf()).toEqual([expect.stringContaining("groups, queues and pipelines that read orders")]);
  expect(await warningsOf()).toEqual([expect.stringContaining("varve queue create QUEUE orders --from end")]);
  expect(await warningsOf("copy")).toEqual([]);
});
