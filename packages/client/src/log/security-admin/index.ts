// The public names of `varve.admin.security`.

export type { AccessDecision, AccessKeyDescription, CallerDescription, Quota, UserDescription } from "@varve/api";
export type { Acl, AclFilter, AclOperation, AclResourceType, QuotaKey, QuotaValues } from "@varve/model";
export type { AccessTest, AclSpec, QuotaChanges, QuotaClient } from "./requests.ts";
export type { CreatedAccessKey, SecurityAdmin } from "./security-admin.ts";
