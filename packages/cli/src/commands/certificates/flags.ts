// Flags of the `varve cert` commands.

import type { formatFlags } from "../../definition/flag-tables.ts";

export const directoryFlags = {
  dir: {
    kind: "text",
    value: "directory",
    isPath: true,
    default: "certs",
    about: "The directory of the CA and its certificates",
  },
} as const;

export const initFlags = {
  days: { kind: "count", value: "n", min: 1, max: 36_500, default: 3_650, about: "How long the CA is valid" },
  force: { kind: "switch", about: "Replace an existing CA and its key" },
} as const;

export const issueFlags = {
  days: { kind: "count", value: "n", min: 1, max: 36_500, default: 365, about: "How long the certificate is valid" },
  force: { kind: "switch", about: "Replace an existing certificate and its key" },
} as const;

export const nodeFlags = {
  host: {
    kind: "text",
    value: "name,…",
    many: true,
    about: "A name or IP address that clients connect to; may be repeated. A renewal defaults to the current ones",
  },
  "cluster-id": {
    kind: "text",
    value: "id",
    about: "Make the certificate valid in this cluster only. A renewal defaults to the current one",
  },
} as const;

export const statusFlags = {
  within: {
    kind: "ms",
    value: "duration",
    min: 0,
    max: 3_153_600_000_000,
    default: 2_592_000_000,
    about: "Exit with 7 if a certificate expires this soon, as in 30d",
  },
} as const;

export type DirectoryFlags = typeof formatFlags & typeof directoryFlags;
export type IssueFlags = DirectoryFlags & typeof issueFlags;
