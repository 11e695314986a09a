// `varve schema add`: registers a schema, or says why it is incompatible.

import { ClusterError } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { printable } from "../../terminal/table.ts";
import type { fileFlags, SchemaFlags } from "./flags.ts";
import { printVerdict } from "./incompatibilities.ts";
import { readSchemaFile } from "./schema-file.ts";

export async function run(invocation: Invocation<SchemaFlags & typeof fileFlags>): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const [subject, path] = args as [string, string];
  const schema = await readSchemaFile(path, invocation);
  return withCluster(invocation, async ({ admin: { schemas } }) => {
    try {
      const { version, id, format, isNew } = await schemas.register(subject, schema, { signal });
      if (flags.format === "json") output.json({ subject, version, id, format, isNew });
      else
        output.print(`${printable(subject)} ${isNew ? "now has" : "already has"} it as version ${version}, id ${id}`);
      return 0;
    } catch (error) {
      if (!(error instanceof ClusterError) || error.code !== "POLICY_VIOLATION") throw error;
      const incompatibilities = await schemas.check(subject, schema, { signal });
      if (incompatibilities.length === 0) throw error;
      const { compatibility } = await schemas.settings(subject, { signal });
      return printVerdict(invocation, subject, compatibility, incompatibilities);
    }
  });
}
