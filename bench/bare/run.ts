// The command that runs one cell: see protocol.ts.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runFetch } from "./fetch-client.ts";
import { runNodeStart } from "./node-start.ts";
import { runProduce } from "./produce-client.ts";
import { type BareLoop, type BareOptions, type BareResult, parseCommand } from "./protocol.ts";
import { runReplicated } from "./replicated-client.ts";
import { runTcp } from "./tcp-client.ts";

// As many threads as a broker has. The size must be set before the pool's first use.
process.env.UV_THREADPOOL_SIZE ??= "8";

const runs: Readonly<Record<BareLoop, (options: BareOptions) => BareResult | Promise<BareResult>>> = {
  tcp: runTcp,
  produce: runProduce,
  replicated: runReplicated,
  fetch: runFetch,
  "node-start": runNodeStart,
};

const [name = "", ...flags] = process.argv.slice(2);
const { loop, options } = parseCommand(name, flags);
const directory = mkdtempSync(join(options.directory || tmpdir(), "varve-bare-"));
try {
  process.stdout.write(`${JSON.stringify(await runs[loop]({ ...options, directory }))}\n`);
} finally {
  rmSync(directory, { recursive: true });
}
