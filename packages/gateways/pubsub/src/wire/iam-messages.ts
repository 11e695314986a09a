// The messages of google.iam.v1.IAMPolicy.

import { policyEntriesMax } from "../limits.ts";
import { fieldMask } from "./messages.ts";

export const binding = {
  role: [1, "string"],
  members: [2, "strings", policyEntriesMax as number],
  condition: [
    3,
    { expression: [1, "string"], title: [2, "string"], description: [3, "string"], location: [4, "string"] },
  ],
} as const;
export const policy = {
  version: [1, "int"],
  etag: [3, "bytes"],
  bindings: [4, [binding as typeof binding], policyEntriesMax as number],
  auditConfigs: [6, "present"],
} as const;
export const getPolicyRequest = {
  resource: [1, "string"],
  options: [2, { requestedPolicyVersion: [1, "int"] }],
} as const;
export const setPolicyRequest = {
  resource: [1, "string"],
  policy: [2, policy as typeof policy],
  updateMask: [3, fieldMask as typeof fieldMask],
} as const;
export const testPermissionsRequest = { resource: [1, "string"], permissions: [2, "strings", 100] } as const;
export const permissionList = { permissions: [1, "strings"] } as const;
