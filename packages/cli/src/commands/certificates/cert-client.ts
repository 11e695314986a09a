// `varve cert client`: issues or renews a certificate whose common name is a user.

import { resolve } from "node:path";
import type { Invocation } from "../../definition/command.ts";
import { parseUser } from "../../parsing/user-names.ts";
import { shellWord } from "../../terminal/shell-word.ts";
import { authorityFiles, clientFiles, rejectExisting, writeCertificate } from "./directory.ts";
import type { IssueFlags } from "./flags.ts";
import { printWritten } from "./print.ts";

export async function run(invocation: Invocation<IssueFlags>): Promise<number> {
  const { args, flags, signal } = invocation;
  const user = parseUser(args[0]!);
  if (!flags.force)
    rejectExisting(clientFiles(flags.dir, user), "--force issues a new one. The old one stays valid until it expires.");
  const written = await writeCertificate(flags.dir, { kind: "client", user }, flags.days, signal);
  const caFile = authorityFiles(flags.dir).certFile;
  printWritten(invocation, written, { user, caFile }, [
    `Brokers accept it with the setting tls.client.ca.file: ${resolve(caFile)}`,
    "Connect with:",
    `  --tls-ca ${shellWord(caFile)} --tls-cert ${shellWord(written.certFile)} --tls-key ${shellWord(written.keyFile)}`,
  ]);
  return 0;
}
