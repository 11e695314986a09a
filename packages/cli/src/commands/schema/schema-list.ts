// `varve schema ls`: lists the registry's subjects, or the versions of one.

import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { table } from "../../terminal/table.ts";
import type { deletedFlags, SchemaFlags } from "./flags.ts";

export async function run(invocation: Invocation<SchemaFlags & typeof deletedFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const [subject] = args;
  const options = { includeDeleted: flags.deleted, signal };
  if (subject === undefined) {
    const subjects = await withCluster(invocation, ({ admin }) => admin.schemas.list(options));
    const rows = subjects.map(({ subject, latest, versions, compatibility }) => [
      subject,
      latest.format,
      versions,
      latest.version,
      latest.id,
      compatibility,
    ]);
    const heads = ["SUBJECT", "FORMAT", "VERSIONS", "LATEST", "ID", "COMPATIBILITY"];
    if (flags.format === "json") output.json({ subjects });
    else output.print(rows.length === 0 ? "no subjects" : table(heads, rows));
    return 0;
  }
  const versions = await withCluster(invocation, ({ admin }) => admin.schemas.versions(subject, options));
  const rows = versions.map(({ version, id, format, isDeleted }) => [
    version,
    id,
    format,
    isDeleted ? "deleted" : "active",
  ]);
  if (flags.format === "json") output.json({ versions });
  else output.print(table(["VERSION", "ID", "FORMAT", "STATE"], rows));
  return 0;
}
