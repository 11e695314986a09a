// The runtimes that get a pass, by the names that main.ts takes.

import { join } from "node:path";
import { installArm64 } from "./arm64.ts";
import { npmPackage } from "./downloads.ts";
import { installMusl } from "./musl.ts";
import type { Runtime } from "./runtime.ts";
import { installWine } from "./wine.ts";

/** The Node that runs the tests. */
export const linuxX64: Runtime = { npmFlags: [], command: [process.execPath] };

/** Each installer gets an empty directory, which lasts until the end of the pass. */
export const installers: Readonly<Record<string, (scratch: string) => Promise<Runtime>>> = {
  bun: async () => ({
    npmFlags: [],
    hasOwnTls: true,
    // Without node_modules, Bun would fetch the packages that the bundle is meant to lack.
    command: [join(await npmPackage("@oven/bun-linux-x64", "1.5.0"), "bin/bun"), "--no-install"],
    env: { DO_NOT_TRACK: "1" },
  }),
  deno: async (scratch) => ({
    npmFlags: [],
    command: [join(await npmPackage("@deno/linux-x64-glibc", "2.9.10"), "deno"), "run", "--allow-all"],
    hasOwnTls: true,
    // glibc overwrites freed memory, so that a use after free crashes every time.
    env: { MALLOC_PERTURB_: "85", DENO_DIR: scratch, DENO_NO_UPDATE_CHECK: "1" },
  }),
  musl: installMusl,
  wine: installWine,
  arm64: installArm64,
};
