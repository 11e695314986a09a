// A private PostgreSQL server on loopback, from Debian's package, and a PgBouncer in front of it.

import { execFile, execFileSync, spawn } from "node:child_process";
import { chownSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { freeAddresses } from "./versioned-node.ts";

const versions = "/usr/lib/postgresql";
const bouncerProgram = "/usr/sbin/pgbouncer";

/** The directory of the server's programs, if they are installed. */
function postgresPrograms(): string | undefined {
  const directories = existsSync(versions) ? readdirSync(versions).map((name) => join(versions, name, "bin")) : [];
  return directories.find((directory) => existsSync(join(directory, "initdb")));
}

export const hasPostgres: boolean = postgresPrograms() !== undefined;
export const hasPgBouncer: boolean = hasPostgres && existsSync(bouncerProgram);

/** The servers do not run as root. */
function serverUser(): { readonly uid: number; readonly gid: number } | undefined {
  const id = (flag: string) => Number(execFileSync("id", [flag, "postgres"], { encoding: "utf8" }));
  return process.getuid?.() === 0 ? { uid: id("-u"), gid: id("-g") } : undefined;
}

async function freePort(): Promise<string> {
  return (await freeAddresses(1))[0]!.split(":")[1]!;
}

export class PostgresServer implements AsyncDisposable {
  readonly url: string;
  readonly #directory = mkdtempSync(join(tmpdir(), "varve-postgres-"));
  readonly #user = serverUser();
  readonly #port: string;
  readonly #flags: string;
  #stopBouncer: (() => void) | undefined;

  private constructor(port: string, hasFsync: boolean) {
    this.url = `postgres://test@127.0.0.1:${port}/postgres`;
    this.#port = port;
    this.#flags = `-h 127.0.0.1 -p ${port} -k '' ${hasFsync ? "" : "-F"}`;
  }

  /** Without fsync, a kill still loses nothing, since the machine's page cache survives it. */
  static async start({ hasFsync = false } = {}): Promise<PostgresServer> {
    if (!hasPostgres) throw new Error(`there is no server in ${versions}; install the package postgresql`);
    const server = new PostgresServer(await freePort(), hasFsync);
    if (server.#user !== undefined) chownSync(server.#directory, server.#user.uid, server.#user.gid);
    await server.#run("initdb", "--username", "test", "--auth", "trust", "--no-sync", "--encoding", "UTF8");
    await server.restart();
    return server;
  }

  /** Ends all processes without a checkpoint, so that the next start recovers from the WAL. */
  async kill(): Promise<void> {
    await this.#run("pg_ctl", "--mode", "immediate", "stop");
  }

  async restart(): Promise<void> {
    await this.#run("pg_ctl", "--log", "server.log", "--options", this.#flags, "start");
  }

  /** Suspends all of the server's processes for a time. Their connections stay open. */
  async freeze(durationMs: number): Promise<void> {
    const main = Number.parseInt(readFileSync(join(this.#directory, "data/postmaster.pid"), "utf8"), 10);
    process.kill(main, "SIGSTOP");
    const children = readFileSync(`/proc/${main}/task/${main}/children`, "utf8").match(/\d+/g)!.map(Number);
    // A suspended parent reaps no child, so each of these ids stays valid until it is resumed.
    for (const child of children) process.kill(child, "SIGSTOP");
    await sleep(durationMs);
    for (const id of [...children, main]) process.kill(id, "SIGCONT");
  }

  /** Copies the data directory. @returns the function that puts the copy back, with a restart. */
  async backUp(): Promise<() => Promise<void>> {
    const shell = async (command: string) => {
      await this.kill();
      await promisify(execFile)("sh", ["-c", command], { cwd: this.#directory });
      await this.restart();
    };
    await shell("rm -rf backup && cp -a data backup");
    return () => shell("rm -r data && cp -a backup data");
  }

  /** Returns the database as plain SQL statements, without psql's own commands. */
  async dump(): Promise<string> {
    const program = join(postgresPrograms()!, "pg_dump");
    const { stdout } = await promisify(execFile)(program, ["--inserts", "--no-owner", this.url]);
    return stdout.replaceAll(/^\\(un)?restrict .*\n/gm, "");
  }

  /** Starts a PgBouncer with transaction pooling. @returns its URL. It accepts connections a moment later. */
  async startBouncer(): Promise<string> {
    const port = await freePort();
    const lines = [
      "[databases]",
      `postgres = host=127.0.0.1 port=${this.#port} user=test`,
      "[pgbouncer]",
      "listen_addr = 127.0.0.1",
      `listen_port = ${port}`,
      "unix_socket_dir =",
      "auth_type = any",
      "pool_mode = transaction",
      "default_pool_size = 6",
      "server_round_robin = 1",
      "server_login_retry = 1",
    ];
    writeFileSync(join(this.#directory, "bouncer.ini"), `${lines.join("\n")}\n`);
    const bouncer = spawn(bouncerProgram, ["bouncer.ini"], { cwd: this.#directory, stdio: "ignore", ...this.#user });
    this.#stopBouncer = () => bouncer.kill("SIGKILL");
    return `postgres://test@127.0.0.1:${port}/postgres`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopBouncer?.();
    await this.kill().catch(() => {});
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #run(program: string, ...args: string[]): Promise<unknown> {
    const options = { cwd: this.#directory, env: {}, ...this.#user };
    return promisify(execFile)(join(postgresPrograms()!, program), ["--pgdata", "data", ...args], options);
  }
}
