// ACL evaluation, and the audit log of denials.

import { type Acl, type AclOperation, aclKey, aclMatchesFilter, clusterResource } from "@varve/model";
import { auditEventsMax, auditWindowMs } from "@varve/security";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Authorizer } from "../src/acl/authorizer.ts";
import { acl, Rig } from "./rig.ts";

const topic = (name: string) => ({ type: "topic", name }) as const;
const deny = { permission: "deny" } as const;
const prefixed = { patternType: "prefixed" } as const;

test.each<[string, Acl[], AclOperation, boolean]>([
  ["nothing is allowed by default", [], "describe", false],
  ["a literal name matches", [acl("alice", "read", "orders.eu")], "read", true],
  ["a literal name is no prefix", [acl("alice", "read", "orders")], "read", false],
  ["a prefix matches", [acl("alice", "read", "orders.", prefixed)], "read", true],
  ["a longer prefix does not", [acl("alice", "read", "orders.eu.", prefixed)], "read", false],
  ["the wildcards match", [acl("*", "all", "*")], "delete", true],
  ["another user's ACL does not", [acl("bob", "all", "*")], "read", false],
  ["another resource type does not", [acl("alice", "all", "*", { resourceType: "group" })], "read", false],
  [
    "a broad deny beats a specific allow",
    [acl("alice", "read", "orders.eu"), acl("*", "all", "o", { ...deny, ...prefixed })],
    "read",
    false,
  ],
  ["write implies describe", [acl("alice", "write", "orders.eu")], "describe", true],
  ["write does not imply read", [acl("alice", "write", "orders.eu")], "read", false],
  ["alter-configs implies describe-configs", [acl("alice", "alter-configs", "orders.eu")], "describe-configs", true],
  ["denying read leaves describe", [acl("alice", "all", "*"), acl("alice", "read", "*", deny)], "describe", true],
  ["the host matches in Java's spelling", [acl("alice", "read", "*", { host: "0:0:0:0:0:0:0:1" })], "read", true],
  ["another host does not", [acl("alice", "read", "*", { host: "::2" })], "read", false],
])("%s", (_, acls, operation, expected) => {
  using rig = new Rig();
  rig.changeAcls(acls);
  expect(rig.session("alice", "[::1]").permissions.allows(operation, topic("orders.eu"))).toBe(expected);
});

test("a super user passes a deny, in any of Kafka's spellings", () => {
  using rig = new Rig({ "super.users": ["User:a; User:b", "c"] });
  rig.changeAcls([acl("*", "all", "*", deny)]);
  expect(["a", "b", "c", "d"].map((user) => rig.session(user).permissions.allows("delete", topic("orders")))).toEqual([
    true,
    true,
    true,
    false,
  ]);
});

test("allow.everyone.if.no.acl.found opens only topics and groups without any ACL", () => {
  using rig = new Rig({ "allow.everyone.if.no.acl.found": true });
  const { permissions } = rig.session("alice");
  const guarded = acl("bob", "read", "pay", prefixed);
  rig.changeAcls([guarded]);
  expect(
    [topic("orders"), topic("payments"), clusterResource].map((resource) => permissions.allows("alter", resource)),
  ).toEqual([true, false, false]);
  rig.changeAcls([], [guarded]);
  expect(permissions.allows("alter", topic("payments"))).toBe(true);
});

test("the index decides as a scan of all ACLs does, through additions and removals", async () => {
  const name = fc.stringMatching(/^[ab]{1,3}$/);
  const anyAcl = fc.record({
    principal: fc.constantFrom("User:alice", "User:bob", "User:*"),
    host: fc.constantFrom("*", "10.0.0.1", "10.0.0.2"),
    permission: fc.constantFrom("allow", "allow", "deny"),
    operation: fc.constantFrom("all", "read", "write"),
    resourceType: fc.constant("topic"),
    resourceName: fc.oneof({ weight: 5, arbitrary: name }, fc.constant("*")),
    patternType: fc.constantFrom("literal", "prefixed"),
  }) as fc.Arbitrary<Acl>;
  await fc.assert(
    fc.property(
      fc.uniqueArray(anyAcl, { selector: aclKey, maxLength: 30, size: "max" }),
      fc.nat(15),
      name,
      (acls, removed, resourceName) => {
        const authorizer = new Authorizer({ superUsers: new Set(), allowWithoutAcl: false });
        for (const entry of acls) authorizer.add(entry);
        for (const entry of acls.slice(0, removed)) authorizer.remove(entry);
        const applying = acls
          .slice(removed)
          .filter((entry) => aclMatchesFilter(entry, { resourceName, patternType: "match" }))
          .filter(
            ({ principal, host, operation }) =>
              principal !== "User:bob" && host !== "10.0.0.2" && operation !== "write",
          );
        const expected = applying.length > 0 && applying.every(({ permission }) => permission === "allow");
        expect(authorizer.decide({ user: "alice", host: "10.0.0.1" }, "read", topic(resourceName)).allowed).toBe(
          expected,
        );
      },
    ),
    { numRuns: 500 },
  );
});

test("a repeated denial is written once and then counted, and distinct ones are capped", async () => {
  using rig = new Rig();
  const { permissions } = rig.session("alice");
  for (let at = 0; at < 50; at++) permissions.check("read", topic("orders"));
  for (let at = 0; at < 2 * auditEventsMax; at++) permissions.check("read", topic(`topic-${at}`));
  await rig.world.runFor(auditWindowMs + 1_000);
  const denials = rig.audit.filter(({ event }) => event === "denied");
  expect(denials).toHaveLength(auditEventsMax + 2);
  expect(denials.slice(-2)).toMatchObject([
    { user: "alice", resource: "orders", repeats: 49 },
    { omitted: auditEventsMax + 1 },
  ]);
  expect(rig.ports.metrics.value("varve_security_events_total", { event: "denied" })).toBe(2 * auditEventsMax + 50);
});
