// Builds the bundle, and fills Node's compile cache for both it and the sources. The launcher runs
// this after an install or a source change.

import { flushCompileCache } from "node:module";
import { join } from "node:path";
import { canRunSources, sourcesFingerprint, stampBundle } from "./program.mjs";

const root = join(import.meta.dirname, "..");

async function bundle(): Promise<void> {
  const fingerprint = sourcesFingerprint(root);
  const { directory, name, removeOldBundles } = await bundleOf(fingerprint);
  // The smoke test uses the SDK from its sources.
  if (canRunSources) await (await import("./serve-once.ts")).serveOnce(root, directory);
  stampBundle(root, fingerprint, name);
  removeOldBundles(root);
}

async function bundleOf(fingerprint: string) {
  const name = `${fingerprint.slice(0, 8)}-${process.pid}`;
  try {
    // Imported lazily, because the bundler's native code may be missing.
    const { makeBundle, removeOldBundles } = await import("./bundle.ts");
    return { directory: await makeBundle(root, name), name, removeOldBundles };
  } catch (error) {
    stampBundle(root, fingerprint);
    throw error;
  }
}

/** Tests and the simulator run from the sources, as do the commands if there is no bundle. */
async function warmSources(): Promise<void> {
  const { tree } = await import("../packages/cli/src/index.ts");
  for (const command of tree) await command.load();
  await Promise.all([import("../packages/server/src/node.ts"), import("../examples/demo/inventory.ts")]);
  const { loadGrpcNetwork } = await import("../packages/transports/grpc/src/index.ts");
  await loadGrpcNetwork();
  flushCompileCache();
}

if (canRunSources) await warmSources();
await bundle();
