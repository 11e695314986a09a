// A user's project directory outside the checkout, with a chosen Node first on its PATH.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";

export const root: string = join(import.meta.dirname, "../../..");

/** The Node versions that the packages are tested on, oldest first. Each gets another major version of npm. */
export const toolchains = [
  { node: "20.19.0", npm: "10.9.11" },
  { node: "22.12.0", npm: "11.21.3" },
  { node: "24.17.0", npm: "12.2.3" },
] as const;
export type Toolchain = (typeof toolchains)[number];

/** Only ends a command that hangs. */
const commandMsMax = 900_000;

export class Project {
  readonly directory: string;
  readonly #environment: NodeJS.ProcessEnv;

  /** @param nodeDirectory from `installNode`; without it, the machine's Node is used. */
  constructor(directory: string, nodeDirectory?: string, environment: NodeJS.ProcessEnv = {}) {
    this.directory = directory;
    const inherited = Object.entries(process.env).filter(
      ([name]) => !/^(?:VARVE_|GIT_|NODE_PATH|NODE_COMPILE_CACHE)/.test(name),
    );
    this.#environment = {
      ...Object.fromEntries(inherited),
      ...environment,
      VARVE_PROFILES_FILE: join(directory, "profiles.json"),
    };
    if (nodeDirectory !== undefined) this.#environment.PATH = `${nodeDirectory}${delimiter}${process.env.PATH}`;
    mkdirSync(directory, { recursive: true });
  }

  path(name: string): string {
    return join(this.directory, name);
  }

  write(name: string, text: string): void {
    writeFileSync(this.path(name), text);
  }

  /** @returns standard output. @throws with all output, when the command fails. */
  async run(file: string, ...args: string[]): Promise<string> {
    try {
      return (
        await promisify(execFile)(file, args, { cwd: this.directory, env: this.#environment, timeout: commandMsMax })
      ).stdout;
    } catch (error) {
      const { stdout, message } = error as Error & { readonly stdout: string };
      throw new Error(`${message}\n${stdout}`);
    }
  }

  /** The directory is also the prefix of a `--global` install. */
  async install(...args: string[]): Promise<void> {
    await this.run(
      "npm",
      "install",
      "--prefix",
      this.directory,
      "--prefer-offline",
      "--no-audit",
      "--no-fund",
      ...args,
    );
  }
}

/** Packs Varve to a relative path in `project`. @returns the tarballs. */
export async function pack(project: Project): Promise<readonly string[]> {
  await project.run("npm", "--prefix", root, "run", "pack", "--", "tarballs");
  return readdirSync(project.path("tarballs")).map((name) => project.path(`tarballs/${name}`));
}

/** @returns the directory that holds the executables `node`, `npm` and `npx`. */
export async function installNode(parent: string, { node, npm }: Toolchain): Promise<string> {
  const project = new Project(join(parent, `node-${node}`));
  // The package's install script downloads the executable, and npm 12 runs only the scripts that a project allows.
  project.write("package.json", JSON.stringify({ allowScripts: { node: true } }));
  await project.install(`node@${node}`, `npm@${npm}`);
  const nodeDirectory = project.path("node_modules/.bin");
  const user = new Project(parent, nodeDirectory);
  assert.equal(await user.run("node", "--version"), `v${node}\n`);
  assert.equal(await user.run("npm", "--version"), `${npm}\n`);
  return nodeDirectory;
}
