// A backup has the schema of each of its records, and a restored registry reuses no id.

import { catalogTopicName } from "@varve/model";
import { expect, test } from "vitest";
import { createBackup } from "../../src/index.ts";
import { MemoryStore, signal, site } from "./world.ts";

const everyCut = Number.POSITIVE_INFINITY;
/** With one shard, schedules and schemas share a log. */
const options = { clock: "real", enable: ["registry"], config: { "catalog.topic.num.partitions": 1 } };
const schemaOf = (name: string) => ({ format: "AVRO", text: JSON.stringify({ type: "record", name, fields: [] }) });

async function sourceWithOrders(store: MemoryStore, config = options.config) {
  const source = await site(store, { ...options, config });
  const { admin, varve, run } = source;
  await run(admin.createTopic({ name: "orders", partitions: 1 }));
  // A cut holds commits only if the cluster has had a transaction.
  await run(varve.transaction((tx) => tx.send("orders", { key: "plain", value: "" })));
  const { topicId } = await run(admin.describeTopic("orders"));
  let schemaCount = 0;
  let scheduleCount = 0;
  return {
    ...source,
    /** Sends a record whose key is a new subject, and whose value is the id of its schema. */
    async sendWithSchema() {
      const subject = `S${++schemaCount}`;
      const { id } = await admin.schemas.register(subject, schemaOf(subject));
      await varve.send("orders", { key: subject, value: `${id}` });
    },
    /** Writes a catalog entry that is no schema, and that a cut therefore must not pass. */
    schedule: () =>
      admin.schedules.upsert(`s${++scheduleCount}`, { topic: "orders", cron: "0 0 29 2 *", record: { value: "" } }),
    /** Runs `meanwhile` in each of the first `cuts` cuts, between the state and the records. */
    backUpWith(cuts: number, meanwhile: () => Promise<unknown>) {
      const calls = admin.backupCalls;
      let isCutting = false;
      const onBroker = (id, what, call, within) => {
        if (what.endsWith(" commits")) isCutting = what === "holding commits" && cuts-- > 0;
        const intercept = (api) => ({
          async describeExtents(ids, attempt) {
            if (ids.some((one) => one.topicId === topicId)) await meanwhile();
            return api.describeExtents(ids, attempt);
          },
        });
        const isMeasuring = isCutting && what === "reading offsets";
        return calls.onBroker(id, what, (api, attempt) => call(isMeasuring ? intercept(api) : api, attempt), within);
      };
      const cluster = { onBroker, onAnyBroker: calls.onAnyBroker.bind(calls), refresh: calls.refresh.bind(calls) };
      return run(createBackup(cluster, source.repository, { signal }));
    },
  };
}

test.each([
  { when: "in every cut", cuts: everyCut, hasCatalog: true, isMixed: false },
  { when: "after another write to its shard", cuts: 1, hasCatalog: true, isMixed: true },
  { when: "as the catalog's first entry", cuts: 1, hasCatalog: false, isMixed: false },
])("a restored record has its schema, if that was registered $when", async ({ cuts, hasCatalog, isMixed }) => {
  const store = new MemoryStore();
  await using source = await sourceWithOrders(store);
  if (hasCatalog) await source.run(source.sendWithSchema());
  const { warnings } = await source.backUpWith(cuts, async () => {
    if (isMixed) await source.schedule();
    await source.sendWithSchema();
  });
  expect(warnings).toEqual([]);

  await using target = await site(store, { ...options, seed: 2 });
  await target.restore();
  const { schemas } = target.admin;
  const records = (await target.read("orders")).filter(({ key }) => key !== "plain");
  // The last record was sent during the cut.
  expect(records.map(({ key }) => key)).toEqual(hasCatalog ? ["S1", "S2"] : ["S1"]);
  for (const { key: subject, value } of records)
    expect(await target.run(schemas.get({ subject }))).toMatchObject({ id: Number(value), ...schemaOf(subject) });
  expect((await target.run(schemas.register("new", schemaOf("New")))).id).toBeGreaterThan(records.length + 10_000);
});

test("a backup that finds no cut with all schemas ends with a warning", async () => {
  await using source = await sourceWithOrders(new MemoryStore());
  const { warnings } = await source.backUpWith(everyCut, () => source.schedule().then(source.sendWithSchema));
  expect(warnings).toEqual([expect.stringContaining("may lack their schemas")]);
});

test("a backup cannot leave out the catalog", async () => {
  await using source = await sourceWithOrders(new MemoryStore());
  await source.run(source.sendWithSchema());
  await expect(source.backUp({ topics: `*,!${catalogTopicName}` })).rejects.toThrow("would reuse schema ids");
});

test("a restore warns of an internal topic that the backup has left out", async () => {
  const store = new MemoryStore();
  await using source = await sourceWithOrders(store);
  await source.run(source.admin.groups.seek("billing", "earliest", { topics: ["orders"] }));
  await source.backUp({ topics: "*,!__consumer_offsets" });
  await using target = await site(store, { ...options, seed: 2 });
  const restore = await target.run(target.prepare());
  expect(restore.plan.warnings).toContainEqual(expect.stringContaining("would repeat or skip records"));
});

test("a restored registry that is empty, and so may have been lost, starts above 100,000,000", async () => {
  const store = new MemoryStore();
  await using source = await sourceWithOrders(store);
  await source.run(source.schedule());
  await source.backUp();
  await using target = await site(store, { ...options, seed: 2 });
  await target.restore();
  expect((await target.run(target.admin.schemas.register("S", schemaOf("S")))).id).toBeGreaterThan(100_000_000);
});

test("a second restore reuses no id of the first restored cluster", async () => {
  const { config } = options;
  const stores = [new MemoryStore(), new MemoryStore()];
  await using source = await sourceWithOrders(stores[0], config);
  await source.run(source.sendWithSchema());
  await source.backUp();
  await using first = await site(stores[0], { ...options, config, seed: 2 });
  await first.restore();
  await using second = await site(stores[1], { ...options, config, seed: 3 });
  await first.run(createBackup(first.admin.backupCalls, second.repository, { signal }));
  await second.restore();
  const register = async ({ run, admin }) => (await run(admin.schemas.register("new", schemaOf("New")))).id;
  expect(await register(second)).toBeGreaterThanOrEqual((await register(first)) + 10_000);
});
