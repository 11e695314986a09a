// Runs `varve acl allow` and `varve acl deny`, and warns about likely mistakes.

import {
  type Acl,
  type AclOperation,
  anonymousUser,
  describeAcl,
  newAclProblem,
  separatorOfTopic,
  userOf,
} from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { printable } from "../../terminal/table.ts";
import { mismatchOf, type Pattern, parseHost, parseOperations, parsePrincipal, patternsOf } from "./acl-arguments.ts";
import { distinctAcls } from "./acl-listing.ts";
import type { RuleFlags } from "./flags.ts";

export async function runCreateAcls(permission: Acl["permission"], invocation: Invocation<RuleFlags>): Promise<number> {
  const { flags, output, say, signal } = invocation;
  const warnings = new Set<string>();
  const acls = aclsOf(permission, invocation, warnings);
  const user = userOf(acls[0]!.principal)!;
  const created = !flags["dry-run"];
  await withCluster(invocation, async ({ admin: { security } }) => {
    const isKnown =
      user === "*" ||
      user === anonymousUser ||
      (await security.listUsers({ signal })).some(({ name }) => name === user);
    if (!isKnown)
      warnings.add(`there is no user ${user} with a password; that is expected only for a certificate or a token`);
    if (created) await security.createAcls(acls, { signal });
  });
  if (flags.format === "json") output.json({ acls, created, warnings: [...warnings] });
  else {
    for (const warning of warnings) say(`varve: warning: ${printable(warning)}`);
    for (const acl of acls) output.print(printable(`${created ? "created" : "would create"}: ${describeAcl(acl)}`));
  }
  return 0;
}

/**
 * Builds the ACLs that `varve acl allow` or `deny` is to create, at least one.
 * @throws {UsageError}
 */
function aclsOf(
  permission: Acl["permission"],
  { args, flags }: Invocation<RuleFlags>,
  warnings: Set<string>,
): readonly Acl[] {
  const principal = parsePrincipal(args[0]!);
  const listed = args[1] === undefined ? [] : parseOperations(args[1]);
  if (listed.length === 0 && !flags.producer && !flags.consumer)
    throw new UsageError(["give the operations after the user, as in read,write, or use --producer or --consumer"]);
  const patterns = patternsOf(flags);
  if (patterns.length === 0)
    throw new UsageError([
      "give --topic, --topic-prefix, --group, --group-prefix, --transactional-id, --transactional-id-prefix or --cluster",
    ]);
  const has = (type: Acl["resourceType"]) => patterns.some(({ resourceType }) => resourceType === type);
  if ((flags.producer || flags.consumer) && !has("topic"))
    throw new UsageError(["--producer and --consumer need --topic or --topic-prefix"]);
  const keyPrefixes = flags["key-prefix"];
  if (keyPrefixes.length > 0 && !has("topic")) throw new UsageError(["--key-prefix needs --topic or --topic-prefix"]);
  const hosts = flags.host.length === 0 ? ["*"] : flags.host.map(parseHost);

  const acls = patterns.flatMap((pattern) => {
    const { resourceType: type } = pattern;
    const operations: AclOperation[] = [];
    for (const operation of listed) {
      const mismatch = mismatchOf(operation, type);
      if (mismatch === undefined) operations.push(operation);
      else warnings.add(`${mismatch}; skipped`);
    }
    if (flags.producer && (type === "topic" || type === "transactional-id")) operations.push("write");
    if (flags.consumer && (type === "topic" || type === "group")) operations.push("read");
    if (listed.length === 0 && operations.length === 0) warnings.add(`no operation is given for the ${type}; skipped`);
    const whole = operations.flatMap((operation) =>
      hosts.map((host): Acl => ({ principal, host, permission, operation, ...pattern })),
    );
    if (type !== "topic" || keyPrefixes.length === 0) return whole;
    return whole.flatMap((acl) => keyPrefixes.map((keyPrefix) => ({ ...acl, keyPrefix })));
  });
  if (acls.length === 0) throw new UsageError([...warnings].map((warning) => warning.replace(/; skipped$/, "")));
  const problems = new Set(acls.flatMap((acl) => newAclProblem(acl) ?? []));
  if (problems.size > 0) throw new UsageError([...problems]);
  for (const warning of patterns.flatMap((pattern) => nameWarningOf(pattern) ?? [])) warnings.add(warning);
  for (const warning of acls.flatMap(keyWarningsOf)) warnings.add(warning);
  if (flags.consumer && permission === "allow" && !has("group"))
    warnings.add("a consumer in a group also needs --group or --group-prefix");
  return distinctAcls(acls);
}

function keyWarningsOf({ permission, operation, resourceName: name, patternType, keyPrefix }: Acl): readonly string[] {
  if (keyPrefix === undefined) return [];
  const warnings: string[] = [];
  const separator = separatorOfTopic(name);
  if (patternType === "literal" && name !== "*" && /[/.:]/.test(keyPrefix) && !keyPrefix.includes(separator))
    warnings.push(
      `the keys of topic ${name} have "${separator}" between their levels, unlike ${JSON.stringify(keyPrefix)}`,
    );
  // A shell expands the variables inside double quotes.
  if (keyPrefix.includes(separator + separator))
    warnings.push(`${JSON.stringify(keyPrefix)} has an empty level; put a prefix with variables in single quotes`);
  if (permission === "deny")
    warnings.push(`this also denies ${operation} to Kafka clients, the SDK and all others that use the whole topic`);
  else if (keyPrefix.includes(`\${clientId}`) && !keyPrefix.includes(`\${user}`))
    warnings.push(`a client chooses its own id, so \${clientId} without \${user} does not keep clients apart`);
  return warnings;
}

function nameWarningOf({ resourceName: name }: Pattern): string | undefined {
  return name !== "*" && name.includes("*") ? `the * in ${JSON.stringify(name)} is not a wildcard` : undefined;
}
