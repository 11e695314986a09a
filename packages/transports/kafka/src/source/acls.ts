// Reads the source's ACLs as Varve's, such that no client gains a right that it lacks in the source.

import type { SourceAcls } from "@varve/api";
import {
  type Acl,
  aclKey,
  anonymousUser,
  ClusterError,
  describeAcl,
  errorName,
  everyPrincipal,
  failureOf,
  type PrincipalMap,
  principalOf,
  userOf,
} from "@varve/model";
import { anyCode, isKafkaOnly, permissionCodes, toAcl } from "../handlers/security/acl-codes.ts";
import { DescribeAcls } from "../schemas/index.ts";
import type { SourceBrokers } from "./brokers.ts";
import { sourceError } from "./errors.ts";
import { mayHideKeyPrefixes } from "./hidden-acls.ts";
import { mapPrincipals } from "./principals.ts";

type Rule = Parameters<typeof toAcl>[0] & { readonly keyPrefix: string };

const everyAcl = {
  resourceTypeFilter: anyCode,
  resourceNameFilter: null,
  patternTypeFilter: anyCode,
  principalFilter: null,
  hostFilter: null,
  operation: anyCode,
  permissionType: anyCode,
  includeKeyPrefixes: true,
};
const anonymous = principalOf(anonymousUser);

export async function describeAcls(
  brokers: SourceBrokers,
  chosen: PrincipalMap,
  signal: AbortSignal,
): Promise<SourceAcls> {
  const { errorCode, errorMessage, resources, includesKeyPrefixes } = await brokers.callAny(
    DescribeAcls,
    everyAcl,
    signal,
  );
  if (errorName(errorCode) === "SECURITY_DISABLED")
    throw new ClusterError("SECURITY_DISABLED", "the source has no authorizer, and so no ACLs to copy");
  if (errorCode !== 0) throw sourceError(errorCode, "Describe", "the cluster", errorMessage);
  const rules = resources.flatMap(({ resourceType, resourceName, patternType: resourcePatternType, acls }) =>
    acls.map((entry): Rule => ({ ...entry, resourceType, resourceName, resourcePatternType })),
  );
  const listed = translate(rules, chosen);
  return !includesKeyPrefixes && (await mayHideKeyPrefixes(brokers, signal)) ? withoutRecordAccess(listed) : listed;
}

/**
 * Leaves out the source cluster's ACLs that allow reading or writing topics. It is for a source that does not list
 * its deny rules with a key prefix, since any topic may have one.
 */
function withoutRecordAccess({ acls, held, leftOut, warnings, problems }: SourceAcls): SourceAcls {
  const everyTopic: Acl = {
    principal: everyPrincipal,
    host: "*",
    permission: "deny",
    operation: "all",
    resourceType: "topic",
    resourceName: "*",
    patternType: "literal",
  };
  const isSafe = ({ permission, resourceType, operation }: Acl): boolean =>
    permission === "deny" || resourceType !== "topic" || !["read", "write", "all"].includes(operation);
  const cause =
    "this release of Varve hides deny rules with a key prefix from Kafka clients; upgrade it, or mirror it from varve://";
  const notes = acls.flatMap((acl) => (isSafe(acl) ? [] : `the ACL "${describeAcl(acl)}" is left out: ${cause}`));
  return {
    acls: acls.filter(isSafe),
    held: held.filter(isSafe),
    leftOut: [...leftOut, everyTopic],
    warnings: [...notes, ...warnings],
    problems,
  };
}

function translate(rules: readonly Rule[], chosen: PrincipalMap): SourceAcls {
  const { targets, merging, ...notes } = mapPrincipals(new Set(rules.map(({ principal }) => principal)), chosen);
  const [warnings, problems] = [[...notes.warnings], [...notes.problems]];
  const [acls, held, leftOut, lostDenials]: [Acl[], Acl[], Acl[], Acl[]] = [[], [], [], []];
  for (const rule of rules) {
    for (const principal of targets.get(rule.principal)!) {
      const acl = aclOrCause({ ...rule, principal });
      if (typeof acl !== "string") {
        (acl.permission === "allow" && merging.has(rule.principal) ? held : acls).push(acl);
        continue;
      }
      const isUser = userOf(principal) !== undefined;
      const cause = isUser ? acl : `${acl}; name its users with --map-principal '${principal}=User:NAME'`;
      const general = aclOrCause({ ...rule, principal: everyPrincipal, host: "*" });
      const text = typeof general === "string" ? describeRule(rule) : describeAcl({ ...general, ...whoOf(rule) });
      // A rule about an operation that Varve lacks protects nothing here.
      const isNeeded = rule.permissionType === permissionCodes.deny && !isKafkaOnly(rule.resourceType, rule.operation);
      if (isNeeded) problems.push(`cannot copy the ACL "${text}", nor the allow rules that it limits: ${cause}`);
      else warnings.push(`the ACL "${text}" is left out: ${cause}`);
      if (typeof general === "string") continue;
      leftOut.push(general);
      if (isNeeded) lostDenials.push(isUser ? { ...general, principal } : general);
    }
  }
  // In Kafka, `User:*` includes anonymous clients.
  if (acls.some(({ principal, permission }) => principal === anonymous && permission === "allow")) {
    for (const acl of acls.filter(({ principal, permission }) => principal === everyPrincipal && permission === "deny"))
      acls.push({ ...acl, principal: anonymous });
  }
  const isSafe = (acl: Acl): boolean => acl.permission === "deny" || !lostDenials.some((deny) => limits(deny, acl));
  return {
    acls: [...new Map(acls.filter(isSafe).map((acl) => [aclKey(acl), acl])).values()],
    held: held.filter(isSafe),
    leftOut: [...leftOut, ...held, ...acls.filter((acl) => !isSafe(acl))],
    warnings,
    problems,
  };
}

/**
 * Converts a Kafka ACL.
 * @returns the Varve ACL, or why Varve cannot express the rule.
 */
function aclOrCause(rule: Rule): Acl | string {
  if (isKafkaOnly(rule.resourceType, rule.operation)) return "Varve has no delegation tokens or two-phase commit";
  try {
    return rule.keyPrefix === "" ? toAcl(rule) : { ...toAcl(rule), keyPrefix: rule.keyPrefix };
  } catch (error) {
    return failureOf(error).message;
  }
}

function whoOf({ principal, host }: Rule): Pick<Acl, "principal" | "host"> {
  return { principal, host };
}

/** Describes a Kafka ACL whose operation or resource has no name in Varve. */
function describeRule({ permissionType, principal, operation, resourceType, resourceName }: Rule): string {
  const permission = permissionType === permissionCodes.deny ? "deny" : "allow";
  return `${permission} ${principal} operation ${operation} on ${resourceName} of resource type ${resourceType}`;
}

/** Whether some request may match both the deny rule and the allow rule. */
function limits(deny: Acl, allow: Acl): boolean {
  const covers = ({ resourceName: name, patternType }: Acl, { resourceName: other }: Acl): boolean =>
    name === other || (patternType === "prefixed" ? other.startsWith(name) : name === "*");
  // Other operations imply those that describe.
  const sharesOperation =
    [allow.operation, "all", "describe", "describe-configs"].includes(deny.operation) || allow.operation === "all";
  return (
    sharesOperation &&
    (deny.principal === allow.principal || [deny.principal, allow.principal].includes(everyPrincipal)) &&
    deny.resourceType === allow.resourceType &&
    (covers(deny, allow) || covers(allow, deny))
  );
}
