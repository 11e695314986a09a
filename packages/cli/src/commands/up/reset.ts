// `varve reset`: stops the local cluster and deletes its data, leaving unrelated files alone.

import { rm } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import { nodeFolder, readLayout, remoteDirectory, removeLayout, securityFilesOf, takeDown } from "@varve/local-cluster";
import { retryWhileHeld } from "@varve/runtime/node";
import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { isConfirmed } from "../../prompts/confirmation.ts";
import { logFile } from "./background.ts";
import type { dataDirFlags, resetFlags } from "./local-cluster-flags.ts";
import { removeLocalProfile } from "./local-profile.ts";

type Flags = typeof formatFlags & typeof dataDirFlags & typeof resetFlags;

export async function run({ flags, output, say, environment, signal }: Invocation<Flags>): Promise<number> {
  const folder = flags["data-dir"];
  const existing = readLayout(folder);
  const shouldDelete =
    flags.yes ||
    existing === undefined ||
    (await isConfirmed(`Delete the cluster in ${folder} with all its topics?`, process, signal));
  if (!shouldDelete) {
    const what = { folder, clusterId: existing.clusterId, nodes: existing.nodes.length, deleted: false };
    if (flags.format === "json") output.json(what);
    else
      output.print(
        `the cluster in ${folder} would be stopped and deleted with all its topics (id ${existing.clusterId})`,
      );
    say("varve: nothing was deleted; add --yes to delete");
    return exitCodes.conditionNotMet.code;
  }
  const { layout, lock } = await takeDown(folder, say);
  const { clusterId, nodes } = layout;
  // Delete the layout last, so that an interrupted reset can be repeated.
  for (const { nodeId } of nodes) await remove(nodeFolder(folder, nodeId));
  if (layout.isTiered) await remove(remoteDirectory(folder));
  if (layout.isSecure) {
    await remove(securityFilesOf(folder).directory);
    await removeLocalProfile(folder, environment).catch(({ message }: Error) =>
      say(`varve: warning: no profile was removed: ${message}`),
    );
  }
  await remove(join(folder, logFile));
  await retryWhileHeld(async () => removeLayout(folder));
  await lock.release();
  if (flags.format === "json") output.json({ folder, clusterId, nodes: nodes.length, deleted: true });
  else output.print(`the cluster in ${folder} is deleted (id ${clusterId})`);
  return exitCodes.ok.code;
}

function remove(path: string): Promise<void> {
  return retryWhileHeld(() => rm(path, { recursive: true, force: true }));
}
