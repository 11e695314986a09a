// Loads the certificates, password or token of a connection into the SDK's options.

import { statSync } from "node:fs";
import type { ConnectOptions } from "@varve/client";
import { UsageError } from "../definition/command.ts";
import { readPemFile, readSecretFile } from "../files/read-secret.ts";
import { promptPasswords } from "../prompts/password-prompt.ts";
import { printable } from "../terminal/table.ts";
import type { Settings } from "./target.ts";

export type Credentials = Pick<ConnectOptions, "tls" | "auth">;

/** Loads a connection's certificates and login. Prompts for the password if none is given. */
export async function loadCredentials(settings: Settings, signal: AbortSignal): Promise<Credentials> {
  const tls = await loadTls(settings, signal);
  const auth = await loadAuth(settings, signal);
  return { ...(tls && { tls }), ...(auth && { auth }) };
}

export async function loadTls(
  { tls, tlsCa, tlsCert, tlsKey, tlsServerName }: Settings,
  signal: AbortSignal,
): Promise<Credentials["tls"]> {
  if (!tls) return undefined;
  return {
    ...(tlsCa && { ca: await readPemFile(tlsCa, "certificate", signal) }),
    ...(tlsCert && { cert: await readPemFile(tlsCert, "certificate", signal) }),
    ...(tlsKey && { key: await readPemFile(tlsKey, "private key", signal) }),
    ...(tlsServerName && { serverName: tlsServerName }),
  };
}

async function loadAuth(settings: Settings, signal: AbortSignal): Promise<Credentials["auth"]> {
  const { user, passwordFile, password, mechanism, tokenFile, token } = settings;
  if (tokenFile !== undefined) {
    const read = async () => (await readSecretFile(tokenFile, signal)).trim();
    const current = await read();
    // A pipe, as in `--token-file <(command)`, can be read only once.
    return { token: statSync(tokenFile).isFile() ? read : current };
  }
  if (token !== undefined) return { token: token.trim() };
  if (user === undefined) return undefined;
  const secret =
    passwordFile === undefined
      ? (password ?? (await askPassword(user, signal)))
      : await readSecretFile(passwordFile, signal);
  return { username: user, password: secret, ...(mechanism && { mechanism }) };
}

/**
 * Prompts for a user's password.
 * @throws {UsageError} if there is no terminal.
 */
export async function askPassword(
  user: string,
  signal: AbortSignal,
  advice = "give --password-file or set VARVE_PASSWORD",
): Promise<string> {
  const [password] = (await promptPasswords([`Password for ${printable(user)}: `], signal)) ?? [];
  if (password) return password;
  if (password === "") throw new UsageError(["the password is empty"]);
  throw new UsageError([`user ${printable(user)} needs a password, and there is no terminal to ask on; ${advice}`]);
}
