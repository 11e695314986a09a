// Runs clients against deploy/compose.yaml while nodes are killed, paused and disconnected, then
// checks the history. Run it alone with `npm test -- compose`.

import { ComposeCluster } from "./compose-cluster.ts";
import { buildImage } from "./compose-image.ts";
import { playFaults } from "./up-faults.ts";
import { Load } from "./up-load.ts";

const say = (line: string) => console.log(`compose: ${line}`);
const anomaliesShown = 20;

async function main(): Promise<number> {
  // The Ryuk reaper would need an image pull. This test removes its own containers.
  process.env.TESTCONTAINERS_RYUK_DISABLED = "true";
  const beganMs = performance.now();
  const image = await buildImage();
  const builtMs = performance.now();
  const cluster = await ComposeCluster.up(image);
  say(`image in ${Math.round((builtMs - beganMs) / 1000)} s, three healthy nodes in ${Math.round((performance.now() - builtMs) / 1000)} s`);
  try {
    const load = await Load.begin({ bootstrap: cluster.bootstrap, replicationFactor: 3 });
    await playFaults(load, cluster.faults, say);
    const wrong = await load.end();
    for (const what of wrong.slice(0, anomaliesShown)) say(what);
    say(`${load.acked} records acknowledged, ${wrong.length} of the checks failed`);
    if (wrong.length > 0) say(await cluster.logs());
    return wrong.length === 0 ? 0 : 1;
  } catch (error) {
    say(await cluster.logs());
    throw error;
  } finally {
    await cluster.down();
  }
}

process.exit(await main());
