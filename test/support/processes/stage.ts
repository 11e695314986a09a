// A fixture shared by the tests of one file: a broker, a temporary directory, and a way to run
// `varve` against that broker.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect } from "vitest";
import { type Ended, type Options, runCommand } from "./command.ts";
import { ServerProcess } from "./server-process.ts";

export interface Stage {
  readonly directory: string;
  readonly server: ServerProcess;
  run(args: readonly string[], options?: Options): Promise<Ended>;
}

export function stage(): Stage {
  const directory = mkdtempSync(join(tmpdir(), "varve-commands-"));
  const server = new ServerProcess();
  beforeAll(() => server.start());
  afterAll(async () => {
    expect(await server.stop()).toBe(0);
    rmSync(directory, { recursive: true, force: true });
  });
  const run = (args: readonly string[], options: Options = {}) =>
    runCommand(args, { ...options, environment: { VARVE_BOOTSTRAP: server.address, ...options.environment } });
  return { directory, server, run };
}
