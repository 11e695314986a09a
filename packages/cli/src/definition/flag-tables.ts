// The flags that many commands share.

import type { FlagTable } from "./flags.ts";

/** The --format flag, which every command has. */
export const formatFlags = {
  format: { kind: "choice", choices: ["text", "json"], default: "text", about: "Output format" },
} as const;
formatFlags satisfies FlagTable;

/** The flags of every command that talks to a cluster. Each such command also has a `timeout` flag of its own. */
export const connectionFlags = {
  bootstrap: {
    kind: "text",
    short: "b",
    value: "host:port,…",
    isList: true,
    default: "127.0.0.1:7070",
    about: "Brokers to connect to; one is enough",
  },
  profile: {
    kind: "text",
    value: "name",
    isConnection: true,
    about: "A saved profile to use instead of the current one",
  },
  tls: { kind: "switch", isConnection: true, about: "Use TLS; implied by every --tls-* flag" },
  "tls-ca": {
    kind: "text",
    value: "file",
    isPath: true,
    isConnection: true,
    about: "PEM file of the CAs to trust instead of the public ones",
  },
  "tls-cert": {
    kind: "text",
    value: "file",
    isPath: true,
    isConnection: true,
    about: "PEM client certificate to log in with",
  },
  "tls-key": { kind: "text", value: "file", isPath: true, isConnection: true, about: "PEM private key of --tls-cert" },
  "tls-server-name": {
    kind: "text",
    value: "name",
    isConnection: true,
    about: "The name to expect in the brokers' certificates",
  },
  user: { kind: "text", value: "name", isConnection: true, about: "The user to log in as" },
  "password-file": {
    kind: "text",
    value: "file",
    isPath: true,
    isConnection: true,
    about: "The user's password; without it, VARVE_PASSWORD or a prompt",
  },
  mechanism: {
    kind: "choice",
    choices: ["SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN"],
    isConnection: true,
    about: "How the password is checked; SCRAM-SHA-256 if omitted",
  },
  "token-file": {
    kind: "text",
    value: "file",
    isPath: true,
    isConnection: true,
    about: "A JWT, read again at each login; without it, VARVE_TOKEN",
  },
} as const;
connectionFlags satisfies FlagTable;

/** The --timeout flag of the admin commands. */
export const timeoutFlags = {
  timeout: {
    kind: "ms",
    value: "duration",
    min: 1,
    max: 86_400_000,
    default: 10_000,
    about: "How long to wait for a response",
  },
} as const;
timeoutFlags satisfies FlagTable;

export const isolationFlags = {
  isolation: {
    kind: "choice",
    choices: ["read-committed", "read-uncommitted"],
    default: "read-committed",
    about: "Skip aborted records and end before the oldest open transaction, or read every record",
  },
} as const;
isolationFlags satisfies FlagTable;
