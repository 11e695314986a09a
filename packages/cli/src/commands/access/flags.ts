// Flags of the `varve user`, `acl` and `quota` commands.

import type { connectionFlags, formatFlags, timeoutFlags } from "../../definition/flag-tables.ts";

export type AdminFlags = typeof formatFlags & typeof connectionFlags & typeof timeoutFlags;

export const newPasswordFlags = {
  "new-password-file": {
    kind: "text",
    value: "file",
    isPath: true,
    about: "The new password; - is standard input. Without it, a prompt",
  },
  generate: { kind: "switch", about: "Generate the new password and print it to standard output" },
} as const;

export const removeFlags = {
  yes: { kind: "switch", short: "y", about: "Delete; without it the plan is printed" },
  "dry-run": { kind: "switch", about: "Print the plan, also with --yes" },
} as const;

export const resourceFlags = {
  topic: { kind: "text", short: "t", value: "name", many: true, about: "A topic; may be repeated" },
  group: { kind: "text", short: "g", value: "id", many: true, about: "A consumer group or queue; may be repeated" },
  "transactional-id": { kind: "text", value: "id", many: true, about: "A transactional id; may be repeated" },
  cluster: { kind: "switch", about: "The cluster, which covers nodes, users, ACLs and quotas" },
} as const;

export const prefixFlags = {
  "topic-prefix": {
    kind: "text",
    value: "text",
    many: true,
    about: "The topics whose names start with this; may be repeated",
  },
  "group-prefix": {
    kind: "text",
    value: "text",
    many: true,
    about: "The groups whose ids start with this; may be repeated",
  },
  "transactional-id-prefix": {
    kind: "text",
    value: "text",
    many: true,
    about: "The transactional ids that start with this; may be repeated",
  },
} as const;

export const ruleFlags = {
  "key-prefix": {
    kind: "text",
    value: "text",
    many: true,
    about: `Only the topic's keys that start with this, as in 'devices/\${user}/'; may be repeated`,
  },
  host: { kind: "text", value: "ip", many: true, about: "Only for clients at this IP address; may be repeated" },
  producer: { kind: "switch", about: "Add write on the topics and transactional ids" },
  consumer: { kind: "switch", about: "Add read on the topics and groups, for consumers and queue workers" },
  "dry-run": { kind: "switch", about: "Print the ACLs without creating them" },
} as const;

export const filterFlags = {
  "key-prefix": {
    kind: "text",
    value: "text",
    about: "Only the ACLs with this key prefix; '*' selects those with any or none",
  },
  host: { kind: "text", value: "ip", about: "Only the ACLs with this host" },
  permission: { kind: "choice", choices: ["allow", "deny"], about: "Only the ACLs with this permission" },
} as const;

export const testFlags = {
  key: { kind: "text", value: "key", about: "One key of the topic, such as an MQTT topic, instead of all of it" },
  "client-id": { kind: "text", value: "id", about: `With --key: the value of \${clientId}` },
  host: { kind: "text", value: "ip", about: "The client's IP address; this machine's if omitted" },
} as const;

export type RuleFlags = AdminFlags & typeof resourceFlags & typeof prefixFlags & typeof ruleFlags;
export type FilterFlags = AdminFlags & typeof resourceFlags & typeof prefixFlags & typeof filterFlags;

export const quotaSetFlags = {
  default: { kind: "switch", about: "Instead of a user: every user who has no value of their own" },
  "client-id": {
    kind: "text",
    value: "id",
    about: "Only Kafka clients with this client.id, of all users unless one is given; '*' limits each id on its own",
  },
  "produce-rate": {
    kind: "bytes",
    value: "size",
    isRate: true,
    min: 1,
    max: 9_007_199_254_740_991,
    about: "Bytes written per second, as in 10MB",
  },
  "consume-rate": {
    kind: "bytes",
    value: "size",
    isRate: true,
    min: 1,
    max: 9_007_199_254_740_991,
    about: "Bytes read per second, as in 10MB",
  },
  connections: { kind: "count", value: "n", min: 1, max: 9_007_199_254_740_991, about: "Open connections" },
} as const;

export const quotaRemoveFlags = {
  default: { kind: "switch", about: "Instead of a user: the default for all users" },
  "client-id": { kind: "text", value: "id", about: "The client id that the quota was set for" },
  "produce-rate": { kind: "switch", about: "Remove the write limit" },
  "consume-rate": { kind: "switch", about: "Remove the read limit" },
  connections: { kind: "switch", about: "Remove the connection limit" },
} as const;
