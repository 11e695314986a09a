// Parses the users, operations and resources of the `varve acl` commands.

import {
  type Acl,
  type AclFilter,
  type AclOperation,
  type AclResourceType,
  aclOperations,
  aclOperationsByType,
  anonymousUser,
  canonicalIp,
  clusterResource,
  principalOf,
} from "@varve/model";
import { type Invocation, UsageError } from "../../definition/command.ts";
import type { FlagValues } from "../../definition/flags.ts";
import { parseUser } from "../../parsing/user-names.ts";
import type { FilterFlags, prefixFlags, resourceFlags } from "./flags.ts";

export type Pattern = Pick<Acl, "resourceType" | "resourceName" | "patternType">;

/** Returns an error message if an ACL operation has no meaning for this type of resource. */
export function mismatchOf(operation: AclOperation, type: AclResourceType): string | undefined {
  if (operation === "all" || aclOperationsByType[type].includes(operation)) return undefined;
  return `${operation} has no meaning for ${type === "cluster" ? "the" : "a"} ${type}, which has ${aclOperationsByType[type].join(", ")}`;
}

/**
 * Parses a user argument, with or without `User:`, into an ACL principal.
 * @throws {UsageError}
 */
export function parsePrincipal(text: string): string {
  return principalOf(parseUser(text, ["*", anonymousUser]));
}

/**
 * Parses a list of ACL operations. Also accepts Kafka's spellings, such as `DescribeConfigs` and
 * `DESCRIBE_CONFIGS`.
 * @throws {UsageError}
 */
export function parseOperations(text: string): readonly AclOperation[] {
  const plain = (word: string) => word.toLowerCase().replaceAll(/[-_\s]/g, "");
  const operations = text.split(",").map((word) => {
    const operation = aclOperations.find((known) => plain(known) === plain(word));
    if (operation !== undefined) return operation;
    throw new UsageError([
      `${JSON.stringify(word)} is not an operation; after the user, give some of ${aclOperations.join(", ")}`,
    ]);
  });
  return [...new Set(operations)];
}

/**
 * Validates the --host of an ACL: one IP address, or `*`.
 * @throws {UsageError}
 */
export function parseHost(text: string): string {
  if (text === "*" || canonicalIp(text) !== undefined) return text;
  throw new UsageError([
    `--host must be one IP address, not ${JSON.stringify(text)}; names and ranges are not supported`,
  ]);
}

export function patternsOf(
  flags: FlagValues<typeof resourceFlags> & Partial<FlagValues<typeof prefixFlags>>,
): readonly Pattern[] {
  const named = (resourceType: AclResourceType, patternType: Acl["patternType"], names: readonly string[] = []) =>
    names.map((resourceName) => ({ resourceType, resourceName, patternType }));
  // Unlike a group id, a topic name cannot contain a comma.
  const split = (lists: readonly string[] = []) => lists.flatMap((list) => list.split(","));
  return [
    ...named("topic", "literal", split(flags.topic)),
    ...named("topic", "prefixed", split(flags["topic-prefix"])),
    ...named("group", "literal", flags.group),
    ...named("group", "prefixed", flags["group-prefix"]),
    ...named("transactional-id", "literal", flags["transactional-id"]),
    ...named("transactional-id", "prefixed", flags["transactional-id-prefix"]),
    ...named("cluster", "literal", flags.cluster ? [clusterResource.name] : []),
  ];
}

/**
 * Builds ACL filters from a command's arguments and flags. An ACL is selected if it matches any of the filters.
 * @param literal how --topic and --group select: by name, or every ACL that applies to the name.
 * @throws {UsageError}
 */
export function filtersOf(
  { args: [user, operations], flags }: Invocation<FilterFlags>,
  literal: "literal" | "match",
): readonly AclFilter[] {
  const keyPrefix = flags["key-prefix"];
  const common = {
    principal: user === undefined ? undefined : parsePrincipal(user),
    host: flags.host === undefined ? undefined : parseHost(flags.host),
    permission: flags.permission,
    ...(keyPrefix === "*" ? { includeKeyPrefixes: true } : { keyPrefix }),
  };
  const patterns = patternsOf(flags).map((pattern): AclFilter => {
    if (pattern.resourceName === "") throw new UsageError([`the name of a ${pattern.resourceType} is empty`]);
    if (pattern.resourceType === "cluster") return { resourceType: "cluster" };
    return pattern.patternType === "literal" ? { ...pattern, patternType: literal } : pattern;
  });
  return (operations === undefined ? [undefined] : parseOperations(operations)).flatMap((operation) =>
    (patterns.length === 0 ? [{}] : patterns).map((pattern) => ({ ...common, operation, ...pattern })),
  );
}
