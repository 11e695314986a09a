// Asks git which files the current work has changed.

import { spawnSync } from "node:child_process";

export interface Changes {
  /** Names the commit that the working tree was compared with, for messages. */
  readonly since: string;
  /** From the repository root. Includes uncommitted, untracked and deleted files, and both names of a moved one. */
  readonly paths: readonly string[];
}

/** A git command failed, or the directory is no clone. */
export class GitError extends Error {}

/** Where the main branch may be, in order: a fork's upstream, the clone's origin, and the local branch. */
const mainBranches = ["upstream/main", "origin/main", "main"];
const recentCommits = 30;

export class Repository {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /**
   * The changes since the merge base of HEAD and `base`. Later commits of `base` do not count.
   * @throws {GitError} if `base` names no commit that shares history with HEAD.
   */
  changesSince(base: string): Changes {
    const commit = this.#tryGit("merge-base", "--end-of-options", base, "HEAD");
    if (commit === undefined) throw new GitError(`"${base}" is not a commit that shares history with HEAD`);
    return { since: `${base} (${commit.slice(0, 8)})`, paths: this.#pathsChangedSince(commit) };
  }

  /** The changes since the main branch that the work started from. Without such a branch, those of the recent commits. */
  changesSinceMain(): Changes {
    const main = this.#mainBranch();
    return main === undefined ? this.#recentChanges() : this.changesSince(main);
  }

  /** Like `changesSinceMain`. But if HEAD is itself on that branch, the start of the work is unknown, so the recent commits count. */
  changesToVerify(): Changes {
    const main = this.#mainBranch();
    const hasOwnCommits = main !== undefined && this.#git("rev-list", "--count", `${main}..HEAD`) !== "0";
    return hasOwnCommits ? this.changesSince(main) : this.#recentChanges();
  }

  #mainBranch(): string | undefined {
    return mainBranches.find((name) => this.#tryGit("merge-base", name, "HEAD") !== undefined);
  }

  #recentChanges(): Changes {
    const commits = this.#git("rev-list", "--first-parent", `--max-count=${recentCommits + 1}`, "HEAD").split("\n");
    if (commits.length <= recentCommits && this.#git("rev-parse", "--is-shallow-repository") === "true")
      throw new GitError(`this clone lacks the last ${recentCommits} commits; run git fetch --unshallow`);
    const commit = commits.at(-1)!;
    return {
      since: `${commit.slice(0, 8)}, up to ${recentCommits} commits ago`,
      paths: this.#pathsChangedSince(commit),
    };
  }

  #pathsChangedSince(commit: string): readonly string[] {
    const tracked = this.#git("diff", "--name-only", "--no-renames", "-z", commit, "--");
    const untracked = this.#git("ls-files", "--others", "--exclude-standard", "-z");
    return `${tracked}\0${untracked}`.split("\0").filter((path) => path !== "");
  }

  #git(...args: readonly string[]): string {
    const { status, stdout, stderr, error } = spawnSync("git", args, {
      cwd: this.#directory,
      encoding: "utf8",
      maxBuffer: 64 * 1024 * 1024,
    });
    if (status !== 0) throw new GitError(`git ${args[0]} failed: ${error?.message ?? stderr.trim()}`);
    return stdout.trimEnd();
  }

  #tryGit(...args: readonly string[]): string | undefined {
    try {
      return this.#git(...args);
    } catch {
      return undefined;
    }
  }
}

/** Returns what `find` reports of this clone, or exits with 2 if git cannot tell. */
export function changesOrExit(command: string, find: (repository: Repository) => Changes): Changes {
  try {
    return find(new Repository(process.cwd()));
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    console.error(`${command}: cannot tell what has changed: ${error.message}`);
    return process.exit(2);
  }
}
