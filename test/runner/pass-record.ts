// Records the stages and parts that have passed on a commit, so that `.ci/run full --missing` runs only the others.

import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Tally } from "./tally.ts";

/** An empty file `COMMIT/STAGE` for each pass. Uncommitted changes belong to no commit, so they have no record. */
export class PassRecord {
  readonly #directory: string;
  readonly #clone: string;
  /** HEAD at the start of the run, or undefined if the tree differed from it. */
  readonly #commit: string | undefined;

  constructor(directory: string, clone: string) {
    this.#directory = directory;
    this.#clone = clone;
    this.#commit = this.#cleanCommit("normal");
  }

  hasPassed(stage: string): boolean {
    return this.#commit !== undefined && existsSync(join(this.#directory, this.#commit, stage));
  }

  /** @param tally the counts of the whole stage. A failure or a skip also removes an earlier pass. */
  update(stage: string, { failed, skipped }: Tally): void {
    // Running tests may have untracked files in the tree.
    if (this.#commit === undefined || this.#cleanCommit("no") !== this.#commit) return;
    const directory = join(this.#directory, this.#commit);
    mkdirSync(directory, { recursive: true });
    if (failed + skipped === 0) writeFileSync(join(directory, stage), "");
    else rmSync(join(directory, stage), { force: true });
  }

  #cleanCommit(untrackedFiles: "normal" | "no"): string | undefined {
    const git = (...args: string[]) => spawnSync("git", args, { cwd: this.#clone, encoding: "utf8" });
    const { status, stdout } = git("--no-optional-locks", "status", "--porcelain", `-u${untrackedFiles}`);
    return status === 0 && stdout === "" ? git("rev-parse", "HEAD").stdout.trim() : undefined;
  }
}
