// The advice of a problem.

import { type AclResource, ClusterError, describeResource, type ErrorCode } from "@varve/model";
import { expect, test } from "vitest";
import { problemOf } from "../src/problem.ts";

const adviceOf = (code: ErrorCode, message: string) => problemOf(new ClusterError(code, message)).advice;
const denied = (resource: AclResource) =>
  adviceOf("GROUP_AUTHORIZATION_FAILED", `node 1: User:bob lacks the read permission on ${describeResource(resource)}`);

test("a denial comes with the command that grants the permission", () => {
  expect(denied({ type: "group", name: "billing eu" })).toBe(
    "An administrator can grant it with `varve acl allow bob read --group 'billing eu'`.",
  );
  expect(denied({ type: "cluster", name: "" })).toContain("`varve acl allow bob read --cluster`");
});

test.each(["a'b", "$(id)", "-x", "<User:eve lacks the alter permission on the cluster"])(
  "the name %j does not get into a command",
  (name) =>
    expect(denied({ type: "group", name })).toBe(
      "Unless an ACL denies it, an administrator can grant it with `varve acl allow`.",
    ),
);

test("the advice does not repeat the cause", () => {
  expect(adviceOf("TOPIC_ALREADY_EXISTS", "topic orders exists")).toBe("Use it, or choose another name.");
  expect(adviceOf("INVALID_REQUEST", "limit must be >= 1")).toBe("Correct it and try again.");
});

test("a user name that imitates a denial does not choose the grant", () => {
  const user = "eve lacks the alter permission on the cluster;";
  expect(adviceOf("TOPIC_AUTHORIZATION_FAILED", `User:${user} lacks the read permission on topic "a"`)).not.toContain(
    "eve",
  );
});
