// `varve acl test`: asks a broker what the ACLs decide, and names the deciding rule.

import { anonymousUser, describeAcl, describeResource } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { parseUser } from "../../parsing/user-names.ts";
import { printable } from "../../terminal/table.ts";
import { mismatchOf, parseHost, parseOperations, patternsOf } from "./acl-arguments.ts";
import type { AdminFlags, resourceFlags, testFlags } from "./flags.ts";

const reasons = {
  "super-user": "a super user bypasses ACLs",
  "no-acl-found": "the resource has no ACL, and allow.everyone.if.no.acl.found is set",
  "default-deny": "no ACL allows it",
} as const;

export async function run(
  invocation: Invocation<AdminFlags & typeof resourceFlags & typeof testFlags>,
): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const user = parseUser(args[0]!, [anonymousUser]);
  const operations = parseOperations(args[1]!);
  if (operations.includes("all"))
    throw new UsageError(["no request needs the operation all; name those to test, as in read,write"]);
  const from = flags.host === undefined ? {} : { host: parseHost(flags.host) };
  const { key, "client-id": clientId } = flags;
  if (key === undefined && clientId !== undefined) throw new UsageError(["--client-id needs --key"]);
  const keyed = key === undefined ? {} : { key, clientId };
  const queries = patternsOf(flags).flatMap(({ resourceType: type, resourceName: name }) =>
    operations.map((operation) => ({ user, ...from, operation, resource: { type, name }, ...keyed })),
  );
  if (queries.length === 0) throw new UsageError(["give --topic, --group, --transactional-id or --cluster"]);
  const mismatches = new Set(queries.flatMap(({ operation, resource }) => mismatchOf(operation, resource.type) ?? []));
  if (
    key !== undefined &&
    queries.some(({ operation, resource }) => resource.type !== "topic" || !["read", "write"].includes(operation))
  )
    mismatches.add("--key applies only to read and write on a topic");
  if (mismatches.size > 0) throw new UsageError([...mismatches]);

  const [{ accessControl }, results] = await withCluster(invocation, ({ admin: { security } }) =>
    Promise.all([
      security.whoAmI({ signal }),
      Promise.all(queries.map(async (query) => ({ ...query, ...(await security.testAccess(query, { signal })) }))),
    ]),
  );
  if (flags.format === "json") output.json({ accessControl, results });
  else {
    const part = key === undefined ? "" : `key ${JSON.stringify(key)} of `;
    for (const result of results) {
      const why = result.reason === "acl" ? `by the ACL: ${describeAcl(result.acl)}` : reasons[result.reason];
      output.print(
        printable(
          `${result.allowed ? "allowed" : "denied"}: ${user} ${result.operation} on ${part}${describeResource(result.resource)}; ${why}`,
        ),
      );
    }
    await output.flush();
    if (accessControl === "permissive")
      say("varve: access.control is permissive, so denials are logged but not yet enforced");
  }
  return exitCodes[results.every(({ allowed }) => allowed) ? "ok" : "conditionNotMet"].code;
}
