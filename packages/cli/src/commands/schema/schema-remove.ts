// `varve schema rm`: deletes a subject, or one of its versions.

import type { SchemaAdmin } from "@varve/client";
import { withCluster } from "../../connecting/connection.ts";
import type { Invocation } from "../../definition/command.ts";
import { printable } from "../../terminal/table.ts";
import type { changeFlags } from "../group/flags.ts";
import { exitOfPlan, isApproved } from "../plan.ts";
import type { removeFlags, SchemaFlags } from "./flags.ts";
import { parseSubjectVersion } from "./subject-version.ts";

export async function run(
  invocation: Invocation<SchemaFlags & typeof removeFlags & typeof changeFlags>,
): Promise<number> {
  const { args, flags, output, signal } = invocation;
  const { subject, version } = parseSubjectVersion(args[0]!);
  const { permanent } = flags;
  const deleted = isApproved(flags);
  const plan = async (schemas: SchemaAdmin) => {
    const options = { includeDeleted: permanent, signal };
    const found =
      version === undefined
        ? await schemas.versions(subject, options)
        : [await schemas.get({ subject, version }, options)];
    return found.map((one) => one.version);
  };
  const versions = await withCluster(invocation, ({ admin: { schemas } }) =>
    deleted ? schemas.delete(subject, { version, permanent, signal }) : plan(schemas),
  );
  const what = `${printable(subject)} version${versions.length === 1 ? "" : "s"} ${versions.join(", ")}`;
  if (flags.format === "json") output.json({ subject, versions, permanent, deleted });
  else output.print(`${what} ${deleted ? "" : "would be "}${permanent ? "permanently deleted" : "soft-deleted"}`);
  return exitOfPlan(invocation, "nothing was deleted; add --yes to delete");
}
