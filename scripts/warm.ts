// Run after an install, and when the sources have changed: makes the bundle of the commands, runs a server out of it that stores and gives
// back one record, and so leaves the code that a start needs compiled in Node's compile cache. Then the same for the sources, without a server.

import { flushCompileCache } from "node:module";
import { join } from "node:path";
import { tree } from "../packages/cli/src/index.ts";
import { sourcesFingerprint, stampBundle } from "./program.mjs";
import { serveOnce } from "./serve-once.ts";

const root = join(import.meta.dirname, "..");

async function bundle(): Promise<void> {
  const fingerprint = sourcesFingerprint(root);
  const { folder, name, removeOldBundles } = await bundleOf(fingerprint);
  await serveOnce(root, folder);
  stampBundle(root, fingerprint, name);
  removeOldBundles(root);
}

async function bundleOf(fingerprint: string) {
  const name = `${fingerprint.slice(0, 8)}-${process.pid}`;
  try {
    // Loaded here, for what it is made with is native code, which may be missing.
    const { makeBundle, removeOldBundles } = await import("./bundle.ts");
    return { folder: await makeBundle(root, name), name, removeOldBundles };
  } catch (error) {
    stampBundle(root, fingerprint);
    throw error;
  }
}

/** What runs from the sources: tests, the simulator, and all commands where there is no bundle. */
async function warmSources(): Promise<void> {
  for (const command of tree) await command.load();
  await Promise.all([import("../packages/server/src/node.ts"), import("../examples/demo/inventory.ts")]);
  const { loadGrpcNetwork } = await import("../packages/transport-grpc/src/index.ts");
  await loadGrpcNetwork();
  flushCompileCache();
}

await warmSources();
await bundle();
