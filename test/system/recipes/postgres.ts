// A private PostgreSQL server on loopback, from Debian's package, with its data in a temporary directory.

import { execFile, execFileSync } from "node:child_process";
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { RandomPortGenerator } from "testcontainers";

const versions = "/usr/lib/postgresql";

/** The directory of the server's programs, if they are installed. */
export function postgresPrograms(): string | undefined {
  const directories = existsSync(versions) ? readdirSync(versions).map((name) => join(versions, name, "bin")) : [];
  return directories.find((directory) => existsSync(join(directory, "initdb")));
}

/** The server does not run as root. */
function serverUser(): { readonly uid: number; readonly gid: number } | undefined {
  const id = (flag: string) => Number(execFileSync("id", [flag, "postgres"], { encoding: "utf8" }));
  return process.getuid?.() === 0 ? { uid: id("-u"), gid: id("-g") } : undefined;
}

export async function withPostgres(use: (url: string) => Promise<unknown>): Promise<void> {
  const programs = postgresPrograms();
  if (programs === undefined) throw new Error(`there is no server in ${versions}; install the package postgresql`);
  const directory = mkdtempSync(join(tmpdir(), "varve-postgres-"));
  const user = serverUser();
  const run = (program: string, ...args: string[]) =>
    promisify(execFile)(join(programs, program), ["--pgdata", "data", ...args], { cwd: directory, env: {}, ...user });
  try {
    if (user !== undefined) chownSync(directory, user.uid, user.gid);
    await run("initdb", "--username", "test", "--auth", "trust", "--no-sync", "--encoding", "UTF8");
    const port = await new RandomPortGenerator().generatePort();
    await run("pg_ctl", "--log", "server.log", "--options", `-h 127.0.0.1 -p ${port} -k '' -F`, "start");
    try {
      await use(`postgres://test@127.0.0.1:${port}/postgres`);
    } finally {
      await run("pg_ctl", "--mode", "immediate", "stop");
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
