// `varve cert init`: creates the CA that signs the certificates of nodes and clients.

import { existsSync } from "node:fs";
import type { Invocation } from "../../definition/command.ts";
import { shellWord } from "../../terminal/shell-word.ts";
import { authorityFiles, rejectExisting, writeAuthority } from "./directory.ts";
import { type DirectoryFlags, directoryFlags, type initFlags } from "./flags.ts";
import { printWritten } from "./print.ts";

export async function run(invocation: Invocation<DirectoryFlags & typeof initFlags>): Promise<number> {
  const { dir, days, force } = invocation.flags;
  const files = authorityFiles(dir);
  if (!force) rejectExisting(files, "--force replaces the CA, after which every certificate must be issued again.");
  const isReplaced = existsSync(files.certFile);
  const written = await writeAuthority(dir, days);
  if (isReplaced)
    invocation.say(
      "varve: warning: the CA was replaced; issue every certificate again, and give clients the new ca.crt",
    );
  const dirFlag = dir === directoryFlags.dir.default ? "" : ` --dir ${shellWord(dir)}`;
  printWritten(invocation, written, {}, [
    "Nodes and clients need only ca.crt. Keep ca.key private: it can issue a certificate for any node or user.",
    "Next, issue a certificate for each node, with the names that clients connect to:",
    `  varve cert node 1 --host localhost --host 127.0.0.1${dirFlag}`,
  ]);
  return 0;
}
