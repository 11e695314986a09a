// `varve schema check`: tests a schema against a subject, and exits with 7 if it is incompatible.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { printable } from "../../terminal/table.ts";
import type { fileFlags, SchemaFlags } from "./flags.ts";
import { printVerdict } from "./incompatibilities.ts";
import { readSchemaFile } from "./schema-file.ts";
import { parseSubjectVersion } from "./subject-version.ts";

export async function run(invocation: Invocation<SchemaFlags & typeof fileFlags>): Promise<number> {
  const { args, say, signal } = invocation;
  const { subject, version } = parseSubjectVersion(args[0]!);
  const schema = await readSchemaFile(args[1]!, invocation);
  return withCluster(invocation, async ({ admin: { schemas } }) => {
    const incompatibilities = await schemas.check(subject, schema, { version, signal });
    const { compatibility } = await schemas.settings(subject, { signal });
    // Otherwise a misspelt subject would pass unnoticed.
    if (!(await schemas.list({ prefix: subject, signal })).some((one) => one.subject === subject))
      say(`varve: subject ${printable(subject)} has no versions, so any valid schema is compatible`);
    return printVerdict(invocation, subject, compatibility, incompatibilities);
  });
}
