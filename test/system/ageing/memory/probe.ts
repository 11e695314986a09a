// Loaded into a node with `--import`. It gives the node a container's limit, and on SIGUSR2 saves the live memory.

import { writeFileSync } from "node:fs";

const parameters = new URL(import.meta.url).searchParams;

const isController = process.argv.some((argument) => /^(--roles=)?controller$/.test(argument));
process.env.VARVE_MEMORY_BYTES = parameters.get(isController ? "controllerBytes" : "containerBytes")!;

process.on("SIGUSR2", () => {
  // The second collection waits until the first has freed its buffers.
  globalThis.gc!();
  globalThis.gc!();
  writeFileSync(`${parameters.get("directory")}/${process.pid}.json`, JSON.stringify(process.memoryUsage()));
});
