// Which commit the working tree is compared with, in the clones that contributors and CI have.

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { GitError, Repository } from "./changes.ts";

function emptyDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "varve-changes-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** The commands of git-fast-import(1) that add a file to `main`. */
function importedCommit(name: string): string {
  const committer = "committer test <test@example.com> 0 +0000";
  const data = `data ${name.length}\n${name}`;
  return `${["commit refs/heads/main", committer, data, `M 100644 inline ${name}`, data].join("\n")}\n`;
}

/** A repository whose branch `main` has one commit for each of `files`. */
function cloneWith(...files: string[]) {
  const directory = emptyDirectory();
  const identity = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"];
  const git = (...args: string[]) => execFileSync("git", [...identity, ...args], { cwd: directory, stdio: "pipe" });
  const write = (name: string, text = name) => writeFileSync(join(directory, name), text);
  const commit = (name: string) => {
    write(name);
    git("add", "--all");
    git("commit", "--message", name);
  };
  git("init", "--initial-branch=main");
  // One process makes all commits, since starting one from a worker with a large heap is slow.
  const input = files.map(importedCommit).join("");
  execFileSync("git", ["fast-import", "--quiet"], { cwd: directory, input });
  git("reset", "--hard");
  return { repository: new Repository(directory), git, write, commit };
}

test("a branch's changes are its commits and its working tree, but not what main has gained since", () => {
  const { repository, git, write, commit } = cloneWith("edited", "moved", "deleted");
  git("branch", "work");
  commit("later on main");
  git("switch", "work");
  commit("committed");
  write("edited", "again");
  write("näme with\nanything");
  git("mv", "moved", "moved here");
  git("rm", "deleted");
  const expected = ["committed", "deleted", "edited", "moved", "moved here", "näme with\nanything"];
  expect(repository.changesSinceMain().paths.toSorted()).toEqual(expected);
  expect(repository.changesToVerify().paths.toSorted()).toEqual(expected);
});

test("commits on main count since the origin's main, and in a fork since the upstream's", () => {
  const { repository, git } = cloneWith("released", "pushed to the fork", "local");
  git("update-ref", "refs/remotes/origin/main", "HEAD~1");
  expect(repository.changesSinceMain().paths).toEqual(["local"]);
  git("update-ref", "refs/remotes/upstream/main", "HEAD~2");
  expect(repository.changesSinceMain().paths).toEqual(["local", "pushed to the fork"]);
});

test("in a fresh clone of main, CI verifies the last 30 commits, and a check has nothing to add", () => {
  const names = Array.from({ length: 33 }, (_, at) => String(10 + at));
  const { repository, git } = cloneWith(...names);
  git("update-ref", "refs/remotes/origin/main", "HEAD");
  expect(repository.changesToVerify().paths).toEqual(names.slice(3));
  expect(repository.changesSinceMain().paths).toEqual([]);
});

test("without a main branch, a short history counts from its first commit", () => {
  const { repository, git } = cloneWith("first", "second");
  git("branch", "--move", "trunk");
  expect(repository.changesSinceMain().paths).toEqual(["second"]);
});

test("a shallow clone is an error, and does not pass for one without changes", () => {
  const directory = emptyDirectory();
  cloneWith("first", "second").git("clone", "--depth=1", "--no-local", ".", directory);
  expect(() => new Repository(directory).changesToVerify()).toThrow("run git fetch --unshallow");
});

test("an unknown base, or a directory that is no clone, is an error", () => {
  expect(() => cloneWith("first").repository.changesSince("--all")).toThrow('"--all" is not a commit');
  expect(() => new Repository(emptyDirectory()).changesSinceMain()).toThrow(GitError);
});
