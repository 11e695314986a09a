// A mirror of Kafka's ACLs never widens access.

import { expect, test } from "vitest";
import { twoSiteWorld } from "./world.ts";

const superUser = { username: "admin", password: "a long password" };
const [hr, shop] = ["User:CN=app,OU=hr", "User:CN=app,OU=shop"];

async function mirroredAcls(config = {}) {
  const sites = twoSiteWorld();
  const { run } = sites;
  const source = await sites.site("a", { kafka: true, superUser });
  const target = await sites.site("b", { superUser, config });
  const allow = (principal: string, resourceName: string) =>
    run(source.admin.security.createAcls([{ principal, operation: "read", resourceType: "topic", resourceName }]));
  const create = (more = {}) =>
    run(target.mirrors.create({ name: "m", from: source.kafkaUrl, acls: true, auth: superUser, ...more }));
  const copied = (expected: string[]) =>
    sites.eventually(async () => {
      const acls = await run(target.admin.security.listAcls());
      expect(acls.map((acl) => `${acl.permission} ${acl.principal} ${acl.resourceName}`).sort()).toEqual(expected);
    });
  return { ...sites, source, target, allow, create, copied };
}

test("a principal that would merge gets no right until it is mapped, while revocations still arrive", async () => {
  using m = await mirroredAcls();
  await m.allow(hr, "payroll");
  await m.allow("User:ada", "orders");
  const renamed = expect.stringContaining(`${hr} apply to User:app`);
  expect((await m.create()).warnings).toContainEqual(renamed);
  await m.copied(["allow User:ada orders", "allow User:app payroll"]);
  expect((await m.target.status()).warnings).toEqual([renamed]);

  await m.allow(shop, "orders");
  await m.run(m.source.admin.security.deleteAcls({ principal: "User:ada" }));
  await m.copied(["allow User:app payroll"]);
  await m.world.runFor(1_000);
  expect((await m.target.status()).problems).toEqual([expect.stringContaining("would share the rights of User:app")]);
  await expect(m.create()).rejects.toThrow("--map-principal");
  await expect(m.create({ principals: { [hr]: "User:hr" } })).rejects.toThrow(`--map-principal '${shop}=`);
  await m.create({ principals: { [hr]: "User:hr", [shop]: "User:shop" } });
  await m.copied(["allow User:hr payroll", "allow User:shop orders"]);
  await m.run(m.target.mirrors.promote("m"));
});

test("a topic whose only rule is withheld does not become open to everyone", async () => {
  using m = await mirroredAcls({ "allow.everyone.if.no.acl.found": true });
  await m.create();
  await m.allow(hr, "payroll");
  await m.allow(shop, "orders");
  await m.eventually(async () => expect((await m.target.status()).problems).toHaveLength(1));
  await m.run(m.target.admin.createTopic({ name: "orders", partitions: 1 }));
  await m.run(m.target.admin.security.createUser("eve", "a long password"));
  const eve = await m.target.connectAs({ username: "eve", password: "a long password" });
  await expect(m.run(eve.send("orders", { value: "v" }))).rejects.toMatchObject({ code: "TOPIC_AUTHORIZATION_FAILED" });
});

const secrets = {
  principal: "User:ada",
  permission: "deny",
  operation: "read",
  resourceType: "topic",
  resourceName: "orders",
  keyPrefix: "secret.",
};

test("a Varve source's rules with a key prefix are copied from its Kafka listener", async () => {
  using m = await mirroredAcls();
  await m.allow("User:ada", "orders");
  await m.run(m.source.admin.security.createAcls([secrets, { ...secrets, principal: "User:bo", permission: "allow" }]));
  await m.create();
  await m.run(m.target.mirrors.promote("m"));
  const aclsOf = ({ admin }) => m.run(admin.security.listAcls({ includeKeyPrefixes: true }));
  expect(await aclsOf(m.target)).toEqual(await aclsOf(m.source));
});

test("in permissive mode, an anonymous client can neither bring in users and ACLs nor read them", async () => {
  using sites = twoSiteWorld();
  const superUser = { username: "admin", password: "a long password" };
  const source = await sites.site("a");
  const target = await sites.site("b", { superUser, config: { "access.control": "permissive" } });
  const { mirrors, backupCalls } = (await target.connectAs(undefined)).admin;
  const { signal } = new AbortController();
  const restore = { nextProducerId: 0, records: [], topics: [], finishedTopicIds: [], validateOnly: true };
  const spec = { name: "m", from: source.url };
  for (const call of [
    () => mirrors.create(spec),
    () => mirrors.create({ ...spec, topics: "orders", acls: true }),
    () => backupCalls.onAnyBroker("exporting", (api) => api.exportMetadata("", signal), signal),
    () => backupCalls.onAnyBroker("restoring", (api) => api.restoreMetadata(restore, signal), signal),
  ])
    await expect(sites.run(call())).rejects.toMatchObject({ code: "CLUSTER_AUTHORIZATION_FAILED" });
  expect(await sites.run(mirrors.create({ ...spec, topics: "orders" }))).toMatchObject({ isStandby: false });
});
