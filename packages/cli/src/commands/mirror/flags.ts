// The flags of `varve mirror`.

import type { FlagTable } from "../../definition/flags.ts";

export const createFlags = {
  from: {
    kind: "text",
    value: "url",
    about: "The source: kafka://host:port or varve://host:port, with commas between brokers",
  },
  topics: {
    kind: "text",
    value: "pattern",
    about: "As in 'orders,logs-*,!logs-debug'; by default all, which from Varve makes a standby",
  },
  acls: { kind: "switch", about: "Also copy the ACLs" },
  "map-principal": {
    kind: "text",
    value: "principal=User:name",
    many: true,
    about: "With --acls, give the rules of a Kafka principal to this user; repeatable",
  },
  schemas: { kind: "switch", about: "Also copy the registry's schemas, with their ids" },
  discard: { kind: "switch", about: "Delete what only a returning cluster has" },
  "replication-factor": {
    kind: "count",
    short: "r",
    value: "n",
    min: 1,
    max: 32_767,
    about: "Replicas per partition; defaults to this cluster's default.replication.factor",
  },
  "source-tls": { kind: "switch", about: "Reach the source over TLS; implied by every --source-tls-* flag" },
  "source-tls-ca": {
    kind: "text",
    value: "file",
    isPath: true,
    about: "PEM file of the CAs to trust instead of the public ones",
  },
  "source-tls-cert": { kind: "text", value: "file", isPath: true, about: "PEM client certificate for the source" },
  "source-tls-key": { kind: "text", value: "file", isPath: true, about: "PEM private key of --source-tls-cert" },
  "source-tls-server-name": {
    kind: "text",
    value: "name",
    about: "The name in the source's certificates, if it is not their brokers' host",
  },
  "source-user": { kind: "text", value: "name", about: "The user to log in to the source as" },
  "source-password-file": {
    kind: "text",
    value: "file",
    isPath: true,
    about: "That user's password; without it, a prompt",
  },
  "source-mechanism": {
    kind: "choice",
    choices: ["SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN"],
    about: "How the source checks the password; SCRAM-SHA-256 if omitted",
  },
  "source-oauth-url": {
    kind: "text",
    value: "url",
    about: "Log in to the source over TLS with OAuth tokens from this https endpoint",
  },
  "source-oauth-client": { kind: "text", value: "id", about: "The OAuth client's id" },
  "source-oauth-secret-file": { kind: "text", value: "file", isPath: true, about: "The OAuth client's secret" },
  "source-oauth-scope": { kind: "text", value: "scope", about: "The scope to request" },
  "source-oauth-audience": { kind: "text", value: "name", about: "The audience to request, which Auth0 needs" },
  "source-oauth-ca": {
    kind: "text",
    value: "file",
    isPath: true,
    about: "PEM file of the CAs to trust for the token endpoint",
  },
  "source-oauth-extension": {
    kind: "text",
    value: "name=value",
    many: true,
    about: "A SASL extension for Kafka, such as logicalCluster=lkc-1; repeatable",
  },
  yes: { kind: "switch", short: "y", about: "Needed with --discard, and if topics of this cluster become read-only" },
  "dry-run": { kind: "switch", about: "Check the source and print the plan" },
} as const;
createFlags satisfies FlagTable;

export const promoteFlags = {
  topics: { kind: "text", value: "pattern", about: "Promote only these topics; the mirror goes on with the others" },
  force: { kind: "switch", about: "The source is lost: promote what has been copied" },
  wait: {
    kind: "ms",
    value: "duration",
    min: 1_000,
    max: 2_000_000_000,
    default: 600_000,
    about: "Exit with 7 if the promotion is not complete by then",
  },
} as const;
promoteFlags satisfies FlagTable;

export const removeFlags = {
  force: { kind: "switch", about: "Delete the copies even if the source is unreachable, or lacks their records" },
} as const;
removeFlags satisfies FlagTable;
