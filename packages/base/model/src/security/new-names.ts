// The rules for new users, quotas and ACLs. They reject names that look right but would apply to no caller or
// resource. Stored, restored and mirrored entries are exempt, since earlier releases accepted such names.

import { isWildcard } from "../address.ts";
import { topicNameProblem } from "../topic-name.ts";
import { type Acl, type AclOperation, aclOperationsByType, aclProblem } from "./acl.ts";
import { userOf } from "./principal.ts";

const padding = /^[\s\p{Cf}]+|[\s\p{Cf}]+$/gu;
/** The operations whose allow ACL also grants `describe`, on any type of resource. */
const implyingDescribe: readonly AclOperation[] = ["read", "write", "delete", "alter"];

/** Returns an error message if a well-formed name cannot be that of a new user, or the user of a new ACL or quota. */
export function newUserNameProblem(name: string): string | undefined {
  const what = `the user name ${JSON.stringify(name)}`;
  const unprefixed = userOf(name);
  if (unprefixed !== undefined) return `${what} starts with "User:"; the name is just ${JSON.stringify(unprefixed)}`;
  if (name === "." || name === "..") return `${what} is reserved, since a URL cannot hold it; choose another`;
  if (name !== "*" && name.endsWith("*"))
    return `the * in ${what} is not a wildcard; name each user, or use * alone for every user`;
  return paddingProblem(what, name);
}

/** Returns an error message if an ACL is invalid, or could match no request. */
export function newAclProblem(acl: Acl): string | undefined {
  return aclProblem(acl) ?? newUserNameProblem(userOf(acl.principal)!) ?? resourceProblem(acl) ?? requestProblem(acl);
}

function resourceProblem({ resourceType: type, resourceName: name, patternType }: Acl): string | undefined {
  if (name === "*") return undefined;
  const what = `the ${type} ${patternType === "prefixed" ? "prefix" : "name"} ${JSON.stringify(name)}`;
  // Unlike a topic, a group or transactional id may have any printable character.
  if (type === "topic" ? name.includes("*") : name.endsWith("*")) {
    const prefix = name.slice(0, name.indexOf("*"));
    const fix = prefix === "" ? `the name * alone for every ${type}` : `the prefix ${JSON.stringify(prefix)}`;
    return `the * in ${what} is not a wildcard; use ${fix}`;
  }
  const isReservedPrefix = patternType === "prefixed" && (name === "." || name === "..");
  const problem = type === "topic" && !isReservedPrefix ? topicNameProblem(name) : undefined;
  return paddingProblem(what, name) ?? (problem && `${what} ${problem}, so no topic can match it`);
}

function requestProblem({ host, permission, operation, resourceType }: Acl): string | undefined {
  if (isWildcard(host)) return `no client has the address ${host}; use the host * for every address`;
  const checked = aclOperationsByType[resourceType];
  if (operation === "all" || checked.includes(operation)) return undefined;
  if (permission === "allow" && implyingDescribe.includes(operation)) return undefined;
  return `no request needs ${operation} on a ${resourceType}; its operations are ${checked.join(", ")}`;
}

function paddingProblem(what: string, name: string): string | undefined {
  const trimmed = name.replace(padding, "");
  if (trimmed === name) return undefined;
  if (trimmed === "") return `${what} is blank`;
  return `${what} starts or ends with a space or an invisible character; did you mean ${JSON.stringify(trimmed)}?`;
}
