// Runs `varve user add` and `varve user passwd`, which differ only in whether the user exists.

import process from "node:process";
import { ClusterError } from "@varve/model";
import { withCluster } from "../../connecting/connection.ts";
import { type Invocation, UsageError } from "../../definition/command.ts";
import { CommandError } from "../../failures/failure.ts";
import { readSecret, readSecretFile } from "../../files/read-secret.ts";
import { parseUser } from "../../parsing/user-names.ts";
import { promptPasswords } from "../../prompts/password-prompt.ts";
import { shellWord } from "../../terminal/shell-word.ts";
import { printable } from "../../terminal/table.ts";
import type { AdminFlags, newPasswordFlags } from "./flags.ts";
import { generatePassword } from "./generate-password.ts";

export type PasswordInvocation = Invocation<AdminFlags & typeof newPasswordFlags>;

export async function runSetPassword(action: "created" | "changed", invocation: PasswordInvocation): Promise<number> {
  const { args, flags, output, say, signal } = invocation;
  const name = parseUser(args[0]!);
  const given = await givenPassword(invocation);
  const { password, isOwn } = await withCluster(invocation, async ({ admin: { security } }) => {
    // Log in first, so that the caller's own prompt and any denial come before the new password.
    const caller = await security.whoAmI({ signal });
    const exists = (await security.listUsers({ signal })).some((user) => user.name === name);
    if (exists && action === "created") {
      const cause = new ClusterError("DUPLICATE_RESOURCE", `user ${printable(name)} already exists`);
      throw new CommandError("failed", cause.message, { cause, help: "`varve user passwd` changes the password." });
    }
    if (!exists && action === "changed")
      throw new ClusterError("RESOURCE_NOT_FOUND", `user ${printable(name)} does not exist`);
    const password = given ?? (await askNewPassword(name, signal));
    await (exists ? security.setPassword(name, password, { signal }) : security.createUser(name, password, { signal }));
    return { password, isOwn: caller.user === name };
  });

  if (flags.format === "json") {
    output.json({ name, [action]: true, ...(flags.generate && { password }) });
    return 0;
  }
  const done = printable(action === "created" ? `user ${name} created` : `the password of ${name} is changed`);
  // A generated password is alone on standard output, so that it can be redirected to a file.
  output.print(flags.generate ? password : done);
  await output.flush();
  if (flags.generate) say(`${done}; the password cannot be shown again`);
  if (isOwn) say("varve: this is your own user; update the password files and profiles that hold the old password");
  else if (action === "created")
    say(`Grant access next, as in: varve acl allow ${printable(shellWord(name))} read,write --topic orders`);
  return 0;
}

/** Returns the new password from --generate or --new-password-file. Undefined if the user must type it. */
async function givenPassword({ flags, say, signal }: PasswordInvocation): Promise<string | undefined> {
  const file = flags["new-password-file"];
  if (flags.generate && file !== undefined) throw new UsageError(["give either --generate or --new-password-file"]);
  if (flags.generate) return generatePassword();
  if (file === undefined && process.stderr.isTTY !== true) throw noTerminal();
  // Typing into standard input would echo the password.
  if (file === undefined || (file === "-" && process.stdin.isTTY)) return undefined;
  const password =
    file === "-" ? await readSecret("standard input", process.stdin, signal) : await readSecretFile(file, signal);
  if (/[\r\n]/.test(password)) throw new UsageError(["the new password has more than one line"]);
  if (password.trim() !== password)
    say("varve: warning: the new password starts or ends with a space, which is part of it");
  return password;
}

async function askNewPassword(name: string, signal: AbortSignal): Promise<string> {
  const answers = await promptPasswords([`New password for ${printable(name)}: `, "Repeat the new password: "], signal);
  if (answers === undefined) throw noTerminal();
  const [password, repeated] = answers;
  if (password !== repeated) throw new CommandError("failed", "the passwords differ; nothing was changed");
  if (!password) throw new CommandError("failed", "the new password is empty; nothing was changed");
  return password;
}

function noTerminal(): UsageError {
  return new UsageError([
    "give the new password with --new-password-file FILE (- is standard input), or use --generate",
    "--password-file and VARVE_PASSWORD hold your own password, not the new one",
  ]);
}
