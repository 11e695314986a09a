// ACLs that narrow a topic to key prefixes.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: key prefixes have variables

import { type Acl, aclKey, aclProblem, subjectOfText } from "@varve/model";
import { gatewayNodePrincipal } from "@varve/security";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Authorizer } from "../src/acl/authorizer.ts";
import { nodeMay } from "../src/acl/node-principals.ts";
import { acl, Rig } from "./rig.ts";

const topic = (name: string) => ({ type: "topic", name }) as const;
const keys = (keyPrefix: string, rest: Partial<Acl> = {}) => acl("*", "read", "mqtt", { keyPrefix, ...rest });
const deny = { permission: "deny" } as const;

test("one ACL confines each user to its own prefix, and grants nothing on the whole topic", () => {
  using rig = new Rig();
  rig.changeAcls([keys("devices/${user}/"), keys("devices/${user}/", { operation: "write" })]);
  const { permissions } = rig.session("zoë");
  const own = subjectOfText("devices/zoë/");
  const reads = (key: string | undefined) => permissions.allowsKey("read", "mqtt", key, "");
  expect([`${own}heat`, own.slice(0, -1), "devices/bob/heat", undefined].map(reads)).toEqual([
    true,
    false,
    false,
    false,
  ]);
  expect([own, "devices/"].map((prefix) => permissions.allowsKeyPrefix("read", "mqtt", prefix, ""))).toEqual([
    true,
    false,
  ]);
  expect(permissions.checkKeyPrefix("read", "mqtt", "", "")).toBeUndefined();
  expect(permissions.checkKeyPrefix("read", "mqtt", "devices/bob", "")).toEqual({
    code: "TOPIC_AUTHORIZATION_FAILED",
    message: 'User:zoë lacks the read permission on key prefix "devices/bob" of topic "mqtt"',
  });
  for (const operation of ["read", "write", "describe"] as const) {
    expect(permissions.allows(operation, topic("mqtt"))).toBe(false);
    expect(permissions.isGrantedAny(operation, "topic")).toBe(false);
  }
  expect(permissions.allowsKey("read", "other", `${own}heat`, "")).toBe(false);
});

test("a denied prefix also denies the whole topic, for that operation only", () => {
  using rig = new Rig();
  rig.changeAcls([acl("alice", "all", "*"), keys("secret/", deny)]);
  const { permissions } = rig.session("alice");
  const reads = (key: string | undefined) => permissions.allowsKey("read", "mqtt", key, "");
  expect(["public/a", "secret/a", undefined].map(reads)).toEqual([true, false, false]);
  expect(permissions.check("read", topic("mqtt"))?.message).toContain("since an ACL denies some of its keys");
  expect(permissions.allows("write", topic("mqtt"))).toBe(true);
});

test.each(["", "a/b", "+", "#", "*", ">", "a:b"])("the value %j gets no allow, and every deny", (clientId) => {
  using rig = new Rig();
  rig.changeAcls([keys("in/${clientId}:"), keys("out/"), keys("out/${clientId}:", deny)]);
  const { permissions } = rig.session("alice");
  expect(permissions.checkKeyPrefix("read", "mqtt", "", clientId)).toBeDefined();
  expect(["in/a:1", "out/a:1", "out/b:1"].map((key) => permissions.allowsKey("read", "mqtt", key, "a"))).toEqual([
    true,
    false,
    true,
  ]);
});

test("a user name with the topic's separator reaches no other user's keys", () => {
  using rig = new Rig();
  rig.changeAcls([keys("d/${user}/"), keys("d.${user}.", { resourceName: "nats" })]);
  const reads = (user: string, name: string, key: string) =>
    rig.session(user).permissions.allowsKey("read", name, key, "");
  expect([reads("bob/x", "mqtt", "d/bob/x/1"), reads("bob.x", "nats", "d.bob.x.1")]).toEqual([false, false]);
  expect(reads("bob.x", "mqtt", "d/bob.x/1")).toBe(true);
});

test.each<[Acl, string]>([
  [keys(""), "is empty"],
  [keys("d/${user}"), "followed by a separator"],
  [keys("${user}-${clientId}/"), "followed by a separator"],
  [keys("d/${username}/"), "the variables of a key prefix are"],
  [keys("d/#"), "no wildcards"],
  [keys("d.*.x"), "no wildcards"],
  [keys("d".repeat(252)), "longer than 255 bytes"],
  [keys("d/", { operation: "all" }), "only to read and write"],
  [keys("d/", { resourceType: "group" }), "only to read and write"],
])("an unsafe key prefix is rejected (%#)", (invalid, problem) => {
  expect(aclProblem(invalid)).toContain(problem);
});

test("allow.everyone.if.no.acl.found closes a topic that has only a key prefix", () => {
  using rig = new Rig({ "allow.everyone.if.no.acl.found": true });
  rig.changeAcls([keys("a/", { principal: "User:bob" })]);
  const { permissions } = rig.session("alice");
  expect(permissions.allows("read", topic("mqtt"))).toBe(false);
  expect(["mqtt", "nats"].map((name) => permissions.allowsKey("read", name, "a/1", ""))).toEqual([false, true]);
});

test("open sessions and stored principals follow the ACLs, and lose everything with their user", async () => {
  using rig = new Rig();
  await rig.addUser("alice", "secret");
  const { permissions, principal } = await rig.world.run(rig.connect().passwordSession("alice", "secret"));
  const reads = () =>
    [permissions, rig.access.permissionsOf(principal)].map((one) => one.allowsKey("read", "mqtt", "a/1", ""));
  expect(reads()).toEqual([false, false]);
  rig.changeAcls([keys("a/", { host: "10.0.0.1" })]);
  expect(reads()).toEqual([true, true]);
  rig.changeAcls([keys("a/1", deny)]);
  expect(reads()).toEqual([false, false]);
  rig.changeAcls([], [keys("a/1", deny)]);
  expect(reads()).toEqual([true, true]);
  rig.removeUser("alice");
  await rig.addUser("alice", "secret");
  expect(reads()).toEqual([false, false]);
});

test("permissive mode audits a denied key and lets it pass", () => {
  using rig = new Rig({ "access.control": "permissive" });
  const { permissions } = rig.session("alice");
  expect(permissions.allowsKey("write", "mqtt", "a/1", "")).toBe(true);
  expect(permissions.checkKey("write", "mqtt", "a/1", "")).toBeUndefined();
  expect(rig.audit.at(-1)).toMatchObject({ event: "denied", resource: "mqtt", key: "a/1", enforced: false });
});

test("a gateway's node has fixed rights, no quota, and only through the relay", () => {
  const relayed = gatewayNodePrincipal("mqtt");
  using rig = new Rig({ "super.users": [relayed.user] });
  rig.setQuota("*", { producer_byte_rate: 1, consumer_byte_rate: 1 });
  rig.changeAcls([acl("*", "all", "*", deny)]);
  const connection = { protocol: "mqtt", address: ":0", isTls: true, certificate: undefined, relayed } as const;
  const session = rig.access
    .bareGatekeeper()
    .accept(connection, () => {})
    .implicitSession();
  const { permissions, produceQuota, fetchQuota } = session;
  expect([produceQuota.bytesPerSecond, fetchQuota.bytesPerSecond]).toEqual([Infinity, Infinity]);
  expect(permissions.allows("write", topic("mqtt"))).toBe(true);
  expect(permissions.allows("delete", topic("mqtt"))).toBe(false);
  expect(permissions.allows("read", topic("__consumer_offsets"))).toBe(false);
  expect(permissions.allows("alter", { type: "cluster", name: "kafka-cluster" })).toBe(false);
  expect(rig.access.permissionsOf({ ...relayed, user: "mallory" }).allows("write", topic("mqtt"))).toBe(false);
});

test("only AMQP's node may also delete topics and use transactions", () => {
  const may = (protocol: "amqp" | "mqtt") => [
    nodeMay(gatewayNodePrincipal(protocol), "delete", topic("mail")),
    nodeMay(gatewayNodePrincipal(protocol), "write", { type: "transactional-id", name: "varve.a" }),
    nodeMay(gatewayNodePrincipal(protocol), "delete", topic("__share_group_state")),
    nodeMay(gatewayNodePrincipal(protocol), "alter-configs", topic("mail")),
  ];
  expect(may("amqp")).toEqual([true, true, false, false]);
  expect(may("mqtt")).toEqual([false, false, false, false]);
});

test("neither a prefix nor the lack of an ACL grants a topic that holds many users' AMQP queues", () => {
  const requester = { user: "ann", host: "10.0.0.1" };
  const writes = (name: string, ...acls: Acl[]) => {
    const authorizer = new Authorizer({ superUsers: new Set(), allowWithoutAcl: true });
    for (const each of acls) authorizer.add(each);
    const { allowed } = authorizer.decide(requester, "write", topic(name));
    expect(authorizer.decideKey(requester, { operation: "write", topic: name, clientId: "" }, "k").allowed).toBe(
      allowed,
    );
    return allowed;
  };
  const prefix = acl("ann", "all", "amqp.", { patternType: "prefixed" });
  expect([writes("amqp.other"), writes("amqp.other", prefix)]).toEqual([true, true]);
  for (const name of ["amqp.temporary", "amqp.exclusive", "amqp.dead-letters", "amqp.waiting-letters"]) {
    const [exact, all] = [acl("ann", "write", name), acl("ann", "all", "*")];
    expect([writes(name), writes(name, prefix), writes(name, all, { ...prefix, ...deny })]).not.toContain(true);
    expect([writes(name, exact), writes(name, all)]).toEqual([true, true]);
  }
});

test("the cached rules agree with the explained decision for every key", async () => {
  const text = fc.string({ unit: fc.constantFrom("a", "b"), maxLength: 3 });
  const rule = fc.record({ prefix: text, permission: fc.constantFrom("allow", "allow", "deny") });
  // The third letter stands for the keys that no longer prefix names.
  const under = (prefix: string): string[] =>
    prefix.length > 3 ? [prefix] : [prefix, `${prefix}c`, ...under(`${prefix}a`), ...under(`${prefix}b`)];
  await fc.assert(
    fc.property(fc.array(rule, { maxLength: 8 }), text, (given, asked) => {
      const authorizer = new Authorizer({ superUsers: new Set(), allowWithoutAcl: false });
      const acls = given.map(({ prefix, permission }) =>
        acl("u", "read", "t", { permission, keyPrefix: prefix || undefined }),
      );
      for (const one of new Map(acls.map((one) => [aclKey(one), one])).values()) authorizer.add(one);
      const requester = { user: "u", host: "" };
      const scope = { operation: "read", topic: "t", clientId: "" } as const;
      const rules = authorizer.keyRules(requester, scope);
      const decided = under(asked).map((key) => authorizer.decideKey(requester, scope, key).allowed);
      expect(under(asked).map((key) => rules.allowsKey(key))).toEqual(decided);
      expect([rules.allowsSomeUnder(asked), rules.allowsAllUnder(asked)]).toEqual([
        decided.includes(true),
        !decided.includes(false),
      ]);
      expect(rules.allowsKey(undefined)).toBe(authorizer.decide(requester, "read", topic("t")).allowed);
    }),
    { numRuns: 500 },
  );
});
