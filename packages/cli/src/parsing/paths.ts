// Expands paths that no shell has seen: in settings files, variables and `--flag=~/x`.

import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { UsageError } from "../definition/command.ts";

export interface PathContext {
  readonly environment: ReadonlyMap<string, string>;
  readonly say: (line: string) => void;
}

const reference = /^~(?=$|[/\\])|^\$(\w+)|\$\{([^}]{0,255})\}/g;

/**
 * Expands `${NAME}`, and a leading `~` or `$NAME`.
 * @param source names the flag or setting in messages.
 * @throws {UsageError}
 */
export function parsePath(source: string, text: string, { environment, say }: PathContext): string {
  if (text.trim() === "") throw new UsageError([`${source} is empty; give a path ("." is the current directory)`]);
  if (!/^[~$]|\$\{/.test(text)) return text;
  // Earlier versions did not expand paths, so a node's data may be in a directory named "~".
  if (existsSync(text)) {
    say(`varve: warning: ${source} is not expanded, because a path literally named ${text} exists`);
    return text;
  }
  if (/^~[\w.-]+\//.test(text))
    throw new UsageError([`${source}: ~user is not expanded; write the full path of ${text}`]);
  return text.replaceAll(reference, (_, bare?: string, braced?: string) => {
    const name = bare ?? braced ?? "HOME";
    const value = environment.get(name) || (name === "HOME" ? homedir() : "");
    if (value === "") throw new UsageError([`${source} uses the variable ${name}, which is not set`]);
    return value;
  });
}
