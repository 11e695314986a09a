// Runs the real CLI on the operator's simulated machine.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { tree } from "@varve/cli";
import type { SimNode } from "@varve/sim";
import { type CommandPorts, runOnPorts } from "../../../../packages/cli/test/on-ports.ts";
import { MemoryFiles } from "../../../../packages/replay/test/memory-files.ts";
import { type Login, simulatedHashing } from "../../security/plan.ts";
import { whileWorldWaits } from "../../turn.ts";
import { callCounter, rowOfCommand } from "../coverage/calls.ts";
import type { Product } from "../product.ts";
import type { Site } from "../site.ts";

export interface CommandOptions {
  /** Default: the cluster in service. */
  readonly site?: Site;
  /** Default: the operator's. */
  readonly login?: Login;
  /** The content of the file that the word FILE stands for. */
  readonly file?: string;
  /** What the standard output must match. */
  readonly prints?: RegExp;
  /** An error that counts as success, because an earlier attempt has done the work. */
  readonly orFails?: RegExp;
}

/** @param line words separated by spaces. @returns the standard output. @throws unless the command succeeds. */
export type Terminal = (line: string, options?: CommandOptions) => Promise<string>;

export function openTerminal(product: Product): Terminal {
  const replay = new MemoryFiles();
  return async (line, { site = product.site, login = product.superUser, file, prints, orFails } = {}) => {
    using directory = file === undefined ? undefined : directoryWith(file);
    const words = line.split(" ").map((word) => (word === "FILE" ? directory!.file : word));
    const { code, out, err } = await runCommand(product.operator, site, login, words, replay);
    product.operator.ports.logger.info(`varve ${line}`, { code });
    if (code !== 0 && !orFails?.test(err + out)) throw new Error(`varve ${line} has exited with ${code}: ${err}${out}`);
    if (prints?.test(out) === false) throw new Error(`varve ${line} has not printed ${prints}: ${out}`);
    const { path } = tree.find((command) => command.path.every((word, at) => word === words[at]))!;
    product.world.trace.count(callCounter(rowOfCommand(path)));
    return out;
  };
}

function runCommand(
  operator: SimNode,
  site: Site,
  login: Login | undefined,
  words: readonly string[],
  replay: MemoryFiles,
) {
  const environment = new Map([["VARVE_BOOTSTRAP", site.bootstrap.join()]]);
  if (login !== undefined) environment.set("VARVE_USER", login.username).set("VARVE_PASSWORD", login.password);
  return whileWorldWaits((release) => {
    // A command has loaded its modules and read its files by the time that it needs the simulated machine.
    const ports: CommandPorts = {
      processId: 1,
      get client() {
        release();
        return { ...operator.ports, hashing: simulatedHashing };
      },
      objectStore: operator.objectStore,
      replay,
    };
    return runOnPorts(words, environment, ports);
  });
}

function directoryWith(content: string): Disposable & { readonly file: string } {
  const directory = mkdtempSync(join(tmpdir(), "varve-command-"));
  const file = join(directory, "file");
  writeFileSync(file, content, { mode: 0o600 });
  return { file, [Symbol.dispose]: () => rmSync(directory, { recursive: true }) };
}
