// How a mirror imports schemas, follows their deletion, and keeps the two registries' ids apart.

import { createBackup, Repository, Restore } from "@varve/backup";
import { nodeMetrics } from "@varve/runtime/node";
import { loadProtocolModules } from "@varve/server";
import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { MemoryStore, signal } from "../../../backup/test/scenarios/world.ts";
import { importWithoutSources } from "../../../gateways/schema-registry/test/unsourced-imports.ts";
import { VarveBrokers } from "../../src/sources/varve-brokers.ts";
import { twoSiteWorld } from "./world.ts";

const protocols = await loadProtocolModules(["registry"]);
const record = (name: string) => ({ format: "AVRO", text: JSON.stringify({ type: "record", name, fields: [] }) });

async function registries(options = {}, sourceOptions = {}) {
  const sites = twoSiteWorld(1, noFaults, protocols);
  const { run, eventually } = sites;
  const withRegistry = async (site) => {
    const { schemas } = site.admin;
    // The first call loads a module, which takes real time.
    await eventually(() => run(schemas.highestId()));
    /** The SDK has no calls for an import. */
    function call(request) {
      const access = { addresses: [`${site.hosts[0]}:7070`], checkAddress() {} };
      const brokers = new VarveBrokers(sites.world.node("operator").ports, access);
      return run(brokers.onAny(request, signal).finally(() => brokers.close()));
    }
    return {
      ...site,
      register: async (subject: string, name: string) => (await run(schemas.register(subject, record(name)))).id,
      idOf: (subject: string) =>
        run(
          schemas.get({ subject }).then(
            ({ id }) => id,
            ({ code }) => code,
          ),
        ),
      setImportMode: () => call((api) => api.schemas.changeSettings({ set: { mode: "IMPORT" }, force: true }, signal)),
      importSchema: (subject: string, name: string, id: number) =>
        call((api) => api.schemas.register({ subject, schema: { ...record(name), references: [] }, id }, signal)),
      async purge(subject: string) {
        await run(schemas.delete(subject));
        await run(schemas.delete(subject, { permanent: true }));
      },
    };
  };
  const source = await withRegistry(await sites.site("a", { kafka: true, ...sourceOptions }));
  const target = await withRegistry(await sites.site("b", options));
  for (const name of ["pay", "ship"]) await run(source.admin.createTopic({ name, partitions: 1 }));
  const create = (name: string, more = {}) =>
    run(target.mirrors.create({ name, from: source.url, topics: name, schemas: true, ...more }));
  const arrives = (subject: string, id: number | string) =>
    eventually(async () => expect(await target.idOf(subject)).toBe(id));
  async function restartTarget(meanwhile: () => Promise<unknown>) {
    target.machine(1).kill("process");
    await meanwhile();
    await target.start(1);
  }
  /** Restores a backup of `site` into a new cluster. */
  async function restoreOf(site, name: string) {
    const repository = new Repository({
      ...site.varve.raw.ports,
      metrics: nodeMetrics(),
      objectStore: new MemoryStore(),
    });
    await run(createBackup(site.admin.backupCalls, repository, { signal }));
    const empty = await sites.site(name, options);
    await run(Restore.prepare(empty.admin.backupCalls, repository, { signal }).then((restore) => restore.run()));
    return withRegistry(empty);
  }
  return { ...sites, restoreOf, source, target, create, arrives, restartTarget };
}

test("permanent deletions are followed, also across a restart, and spare this cluster's own schemas", async () => {
  using m = await registries();
  const { source, target } = m;
  await source.register("gone", "Gone");
  await source.purge("gone");
  expect(await target.register("own", "Own")).toBe(1);
  await source.register("pay-value", "Old");
  await source.register("ship-value", "Ship");
  await m.create("pay");
  await m.arrives("ship-value", 3);
  await m.restartTarget(async () => {
    await source.purge("pay-value");
    await source.purge("ship-value");
    await source.register("pay-value", "New");
  });
  await m.arrives("pay-value", 4);
  await m.arrives("ship-value", "RESOURCE_NOT_FOUND");
  expect(await target.idOf("own")).toBe(1);
  await m.run(target.mirrors.promote("pay"));
});

test("the restore of a mirroring cluster registers schemas, with unused ids", async () => {
  using m = await registries();
  await m.source.register("pay-value", "Pay");
  await m.create("pay");
  await m.arrives("pay-value", 1);
  const restored = await m.restoreOf(m.target, "c");
  const id = await restored.register("own", "Own");
  expect(id).toBeGreaterThan(10_001);
  expect(await restored.register("next", "Next")).toBe(id + 1);
  expect(await restored.idOf("pay-value")).toBe(1);
  await expect(m.target.register("own", "Own")).rejects.toThrow(/import/i);
});

test("an operator's mode IMPORT holds on a restored cluster", async () => {
  using m = await registries();
  await m.target.register("own", "Own");
  const restored = await m.restoreOf(m.target, "c");
  await restored.setImportMode();
  await expect(restored.register("next", "Next")).rejects.toThrow(/import/i);
});

test("a restore keeps the mode IMPORT that an operator has set", async () => {
  using m = await registries();
  await m.target.setImportMode();
  await m.run(m.target.admin.schemas.setCompatibility(undefined, "FULL"));
  await expect((await m.restoreOf(m.target, "c")).register("own", "Own")).rejects.toThrow(/import/i);
});

test("a subject that the login may no longer see is kept", async () => {
  using m = await registries({}, { superUser: { username: "admin", password: "a long password" } });
  const { source, target, run } = m;
  const auth = { username: "mirror", password: "another password" };
  const acl = (resourceType, resourceName) => ({
    principal: "User:mirror",
    operation: "all",
    resourceType,
    resourceName,
  });
  await run(source.admin.security.createUser(auth.username, auth.password));
  await run(source.admin.security.createAcls([acl("cluster", "*"), acl("topic", "pay"), acl("topic", "ship")]));
  await source.register("ship-value", "Ship");
  await m.create("pay", { auth });
  await m.arrives("ship-value", 1);
  await run(source.admin.security.deleteAcls({ resourceName: "ship" }));
  await m.eventually(async () =>
    expect((await target.status()).warnings).toEqual([expect.stringContaining("ship-value (id 1) is kept")]),
  );
  expect(await target.idOf("ship-value")).toBe(1);
});

test("a forced promotion after a restart issues no id of the source, seen or not", async () => {
  using m = await registries();
  const { source, target } = m;
  await target.register("own", "Own");
  await source.register("pay-value", "Pay");
  await m.create("pay", { topics: "pay,ship" });
  await m.eventually(async () =>
    expect((await target.status()).missingSchemas).toEqual(["version 1 of subject pay-value (id 1)"]),
  );
  await m.restartTarget(async () => {
    await source.register("ship-value", "Unseen");
    m.cut(source.hosts, target.hosts);
  });
  expect((await target.status()).warnings).toEqual([expect.stringContaining("some may be missing")]);
  await m.run(target.mirrors.promote("pay", { force: true }));
  expect(await target.register("new", "New")).toBe(10_002);
});

test("a promoted standby issues no id that the source may have issued last", async () => {
  using m = await registries();
  const { source, target } = m;
  await source.register("pay-value", "Pay");
  await m.create("dr", { topics: "*" });
  await m.world.runFor(10_000);
  m.cut(source.hosts, target.hosts);
  await source.register("ship-value", "Unseen");
  await m.run(target.mirrors.promote("dr", { force: true }));
  expect(await target.idOf("pay-value")).toBe(1);
  expect(await target.register("new", "New")).toBe(20_002);
  expect(await target.register("newer", "Newer")).toBe(20_003);
});

test.each(["before", "after"])(
  "a second wave, created %s the first promotion, leaves the registry open",
  async (when) => {
    using m = await registries();
    const { source, target } = m;
    await source.register("pay-value", "Pay");
    await m.create("pay");
    if (when === "before") await m.create("ship");
    await m.run(target.mirrors.promote("pay"));
    expect(await target.register("moved", "Moved")).toBe(10_002);
    // The moved application still needs the schema that is cleared out of the source.
    await source.purge("pay-value");
    expect(await source.register("ship-value", "Ship")).toBe(2);
    if (when === "after") await m.create("ship");
    await m.arrives("ship-value", 2);
    await m.world.runFor(15_000);
    expect(await target.register("moved-later", "Later")).toBe(10_003);
    expect(await target.idOf("pay-value")).toBe(1);
    await m.run(target.mirrors.promote("ship"));
  },
);

test("a mirror that stops copying schemas opens the registry", async () => {
  using m = await registries();
  await m.source.register("pay-value", "Pay");
  await m.create("pay");
  await m.arrives("pay-value", 1);
  await expect(m.target.register("new", "New")).rejects.toThrow("import mode");
  await m.create("pay", { schemas: false });
  expect(await m.target.register("new", "New")).toBe(10_002);
});

test("from Kafka: other contexts are left out with a warning, and a tombstone is followed", async () => {
  using m = await registries();
  const { source, target, run } = m;
  const write = (subject: string, id?: number) =>
    run(
      source.varve.send("_schemas", {
        key: JSON.stringify({ keytype: "SCHEMA", subject, version: 1 }),
        value: id === undefined ? null : JSON.stringify({ id, schema: record(`R${subject.length}`).text }),
      }),
    );
  await run(source.admin.createTopic({ name: "_schemas", partitions: 1 }));
  await write(":.eu:users-value", 1);
  await write("pay-value", 1);
  const warning = expect.stringContaining("subject :.eu:users-value is left out");
  expect((await m.create("pay", { from: source.kafkaUrl })).warnings).toContainEqual(warning);
  await m.arrives("pay-value", 1);
  expect(await target.status()).toMatchObject({ problems: [], warnings: [warning] });
  await write("pay-value");
  await m.arrives("pay-value", "RESOURCE_NOT_FOUND");
});

test("a later wave follows the deletion of what an earlier one imported, unless moved records may need it", async () => {
  using m = await registries();
  const { source, target } = m;
  const subjects = ["ship-value", "pay-value", "com.shop.Shared"];
  for (const [at, subject] of subjects.entries()) await source.register(subject, `R${at}`);
  await m.create("pay");
  await m.run(target.mirrors.promote("pay"));
  for (const subject of subjects) await source.purge(subject);
  await source.register("ship-value", "New");
  await m.create("ship");
  await m.world.runFor(3_000);
  expect(await target.idOf("ship-value")).toBe(4);
  expect(await target.idOf("pay-value")).toBe(2);
  expect(await target.idOf("com.shop.Shared")).toBe(3);
  expect((await target.status()).warnings).toEqual(Array(2).fill(expect.stringContaining("a promoted topic may need")));
});

test("versions that were imported at level 6 follow deletions before, during and after the upgrade", async () => {
  using level6 = importWithoutSources();
  using m = await registries();
  const { source, target, world } = m;
  for (const [at, subject] of ["before", "pay-value", "after"].entries()) await source.register(subject, `R${at}`);
  await m.create("pay");
  await m.arrives("after", 3);
  await source.purge("before");
  await world.runFor(12_000);
  expect(await target.idOf("before")).toBe("RESOURCE_NOT_FOUND");
  level6[Symbol.dispose]();
  await m.restartTarget(() => source.purge("pay-value"));
  await m.arrives("pay-value", "RESOURCE_NOT_FOUND");
  await world.runFor(12_000);
  await m.restartTarget(() => source.purge("after"));
  await m.arrives("after", "RESOURCE_NOT_FOUND");
});
