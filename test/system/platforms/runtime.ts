// What the passes need of a JavaScript runtime, and how a script is run on one.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

export interface Runtime {
  /** The flags with which `npm install` picks this platform's native packages. */
  readonly npmFlags: readonly string[];
  /** The executable and the arguments that precede a script. */
  readonly command: readonly [file: string, ...args: string[]];
  readonly env?: Readonly<Record<string, string>>;
  /** Whether the runtime implements TLS and X.509 without Node's code. Its pass then adds a secured cluster. */
  readonly hasOwnTls?: boolean;
  /** Ends the runtime's own background processes. */
  close?(): Promise<void>;
}

export interface ScriptOptions {
  readonly cwd: string;
  readonly env?: NodeJS.ProcessEnv;
  /** Ends a script that hangs. The default is 10 minutes. */
  readonly timeoutMs?: number;
}

/** @returns standard output and standard error together. @throws with that output, unless the exit code is 0. */
export async function runScript(runtime: Runtime, args: readonly string[], options: ScriptOptions): Promise<string> {
  const scratch = mkdtempSync(join(tmpdir(), "varve-output-"));
  // The output goes to a file, since Node under Wine cannot use a Unix pipe.
  const outputFile = join(scratch, "output");
  const descriptor = openSync(outputFile, "a");
  const inherited = Object.entries(process.env).filter(([name]) => !/^(?:VARVE_|NODE_)/.test(name));
  try {
    const [file, ...firstArgs] = runtime.command;
    const child = spawn(file, [...firstArgs, ...args], {
      cwd: options.cwd,
      env: { ...Object.fromEntries(inherited), ...runtime.env, ...options.env },
      stdio: ["ignore", descriptor, descriptor],
      timeout: options.timeoutMs ?? 600_000,
    });
    const [code, signal] = await once(child, "exit");
    const output = readFileSync(outputFile, "utf8");
    if (code !== 0) throw new Error(`${args.join(" ")} ended with ${signal ?? code}\n${output}`);
    return output;
  } finally {
    closeSync(descriptor);
    rmSync(scratch, { recursive: true });
  }
}
