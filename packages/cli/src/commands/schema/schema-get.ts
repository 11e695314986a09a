// `varve schema get`: prints a schema's text, in a form that `varve schema add` reads.

import { parseSchemaSelector } from "@varve/client/tooling";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { printable } from "../../terminal/table.ts";
import type { deletedFlags, SchemaFlags } from "./flags.ts";

export async function run(invocation: Invocation<SchemaFlags & typeof deletedFlags>): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const selector = parseSchemaSelector(args[0]!);
  const { dependencies: _, ...schema } = await withCluster(invocation, ({ admin }) =>
    admin.schemas.get(selector, { includeDeleted: flags.deleted, signal }),
  );
  if (flags.format === "json") {
    output.json(schema);
    return 0;
  }
  for (const line of schema.text.trimEnd().split("\n")) output.print(output.isTerminal ? printable(line) : line);
  await output.flush();
  for (const { name, subject, version } of schema.references)
    say(printable(`reference: ${name}=${subject}@${version}`));
  return 0;
}
