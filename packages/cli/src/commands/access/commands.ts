// The `varve user`, `acl` and `quota` branches of the command tree.

import { type Command, command } from "../../definition/command.ts";
import { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";
import * as tables from "./flags.ts";

const common = { ...formatFlags, ...connectionFlags, ...timeoutFlags };
const shared = ["format", "bootstrap", "timeout"];
const user = { usage: "<user>", about: "The user name" };
const operationList = "read, write, create, delete, alter, describe, describe-configs, alter-configs";
const ruleArguments = [
  { usage: "<user>", about: "The user name, or '*' for every user. '*' as a topic or group means all of them" },
  { usage: "[operations]", about: `Comma-separated: ${operationList} or all` },
];
const filterArguments = [
  { usage: "[user]", about: "Only the ACLs of this user" },
  { usage: "[operations]", about: "Only the ACLs with one of these operations, comma-separated" },
];
const quotaUser = { usage: "[user]", about: "The user name; not with --default" };

export const accessCommands: readonly Command[] = [
  command({
    path: "user add",
    about: "Create a user who logs in with a password",
    arguments: [user],
    flags: { ...common, ...tables.newPasswordFlags },
    shared,
    example: "user add alice --generate > alice.password",
    load: () => import("./user-add.ts"),
  }),
  command({
    path: "user passwd",
    about: "Change a user's password",
    arguments: [user],
    flags: { ...common, ...tables.newPasswordFlags },
    shared,
    example: "user passwd alice --new-password-file alice.password",
    load: () => import("./user-passwd.ts"),
  }),
  command({
    path: "user list",
    alias: "ls",
    about: "List the users who have a password",
    flags: common,
    shared,
    example: "user ls",
    load: () => import("./user-list.ts"),
  }),
  command({
    path: "user remove",
    alias: "rm",
    about: "Delete a user and end their sessions",
    arguments: [user],
    flags: { ...common, ...tables.removeFlags },
    shared,
    example: "user rm alice --yes",
    load: () => import("./user-remove.ts"),
  }),
  command({
    path: "user whoami",
    about: "Show the user that this client is logged in as",
    flags: common,
    shared,
    example: "user whoami",
    load: () => import("./user-whoami.ts"),
  }),
  command({
    path: "user key create",
    about: "Create an access key for SQS clients, and print its secret once",
    arguments: [user],
    flags: common,
    shared,
    example: "user key create alice > alice.env",
    load: () => import("./user-key-create.ts"),
  }),
  command({
    path: "user key list",
    alias: "ls",
    about: "List access keys, without their secrets",
    arguments: [{ usage: "[user]", about: "Only the keys of this user" }],
    flags: common,
    shared,
    example: "user key ls alice",
    load: () => import("./user-key-list.ts"),
  }),
  command({
    path: "user key remove",
    alias: "rm",
    about: "Delete an access key, which stops working at once",
    arguments: [{ usage: "<id>", about: "The access key id" }],
    flags: { ...common, ...tables.removeFlags },
    shared,
    example: "user key rm VKJ4X7QW2M5TZ3RB6NAC --yes",
    load: () => import("./user-key-remove.ts"),
  }),
  command({
    path: "acl allow",
    about: "Allow a user operations on topics, groups or the cluster",
    arguments: ruleArguments,
    flags: { ...common, ...tables.resourceFlags, ...tables.prefixFlags, ...tables.ruleFlags },
    shared,
    example: "acl allow alice read,write --topic orders",
    load: () => import("./acl-allow.ts"),
  }),
  command({
    path: "acl deny",
    about: "Deny a user operations, even if another ACL allows them",
    arguments: ruleArguments,
    flags: { ...common, ...tables.resourceFlags, ...tables.prefixFlags, ...tables.ruleFlags },
    shared,
    example: "acl deny alice write --topic-prefix audit.",
    load: () => import("./acl-deny.ts"),
  }),
  command({
    path: "acl list",
    alias: "ls",
    about: "List ACLs; --topic and --group include the prefixes and wildcards that apply",
    arguments: filterArguments,
    flags: { ...common, ...tables.resourceFlags, ...tables.prefixFlags, ...tables.filterFlags },
    shared,
    example: "acl ls --topic orders",
    load: () => import("./acl-list.ts"),
  }),
  command({
    path: "acl remove",
    alias: "rm",
    about: "Delete the ACLs that match exactly",
    arguments: filterArguments,
    flags: { ...common, ...tables.resourceFlags, ...tables.prefixFlags, ...tables.filterFlags, ...tables.removeFlags },
    shared,
    example: "acl rm alice write --topic orders --yes",
    load: () => import("./acl-remove.ts"),
  }),
  command({
    path: "acl test",
    about: "Show which ACL decides a request, and exit with 7 if it is denied",
    arguments: [user, { usage: "<operations>", about: `Comma-separated: ${operationList}` }],
    flags: { ...common, ...tables.resourceFlags, ...tables.testFlags },
    shared,
    example: "acl test alice write --topic orders",
    load: () => import("./acl-test.ts"),
  }),
  command({
    path: "quota set",
    about: "Limit the throughput or connections of a user or client id, per broker",
    arguments: [quotaUser],
    flags: { ...common, ...tables.quotaSetFlags },
    shared,
    example: "quota set alice --produce-rate 10MB --connections 100",
    load: () => import("./quota-set.ts"),
  }),
  command({
    path: "quota list",
    alias: "ls",
    about: "List the quotas",
    flags: common,
    shared,
    example: "quota ls",
    load: () => import("./quota-list.ts"),
  }),
  command({
    path: "quota remove",
    alias: "rm",
    about: "Remove the given limits of a user or client id, or all of them",
    arguments: [quotaUser],
    flags: { ...common, ...tables.quotaRemoveFlags },
    shared,
    example: "quota rm alice --connections",
    load: () => import("./quota-remove.ts"),
  }),
];
