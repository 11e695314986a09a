// Runs clients against deploy/compose.yaml while nodes are killed, paused and disconnected, then
// checks the history. Also checks deploy/compose.secure.yaml. Run it alone with `npm test -- compose`.

import { kafkaSend } from "../../support/clients/kafka-client.ts";
import { checkConsoleIsServed } from "../../support/processes/console-served.ts";
import { injectFaults } from "../leader-faults.ts";
import { Load } from "../load.ts";
import { checkContainerRecipe } from "../recipes/recipes.ts";
import { ComposeCluster } from "./compose-cluster.ts";
import { buildImage, checkProtoFiles } from "./compose-image.ts";
import { checkSecureCluster } from "./compose-secure.ts";

const print = (line: string) => console.log(`compose: ${line}`);
const anomaliesShown = 20;
const secondsSince = (startedMs: number) => Math.round((performance.now() - startedMs) / 1000);

async function main(): Promise<number> {
  // The Ryuk reaper would need an image pull. This test removes its own containers.
  process.env.TESTCONTAINERS_RYUK_DISABLED = "true";
  const startedMs = performance.now();
  const image = await buildImage();
  const builtMs = performance.now();
  print(`image in ${secondsSince(startedMs)} s`);
  await checkProtoFiles(image);
  await checkSecureCluster(image);
  print(`secure cluster checked in ${secondsSince(builtMs)} s`);
  const recipeMs = performance.now();
  await checkContainerRecipe(image);
  print(`Testcontainers recipe in ${secondsSince(recipeMs)} s`);
  const upMs = performance.now();
  const cluster = await ComposeCluster.up(image);
  print(`three healthy nodes in ${secondsSince(upMs)} s`);
  try {
    await kafkaSend(cluster.kafkaBootstrap, "auto-created", "from the host");
    for (const url of cluster.gatewayUrls) await checkConsoleIsServed(url);
    const load = await Load.start({ bootstrap: cluster.bootstrap, replicationFactor: 3 });
    await injectFaults(load, cluster.faults, print);
    const violations = await load.end();
    for (const what of violations.slice(0, anomaliesShown)) print(what);
    print(`${load.acked} records acknowledged, ${violations.length} of the checks failed`);
    if (violations.length > 0) print(await cluster.logs());
    return violations.length === 0 ? 0 : 1;
  } catch (error) {
    print(await cluster.logs());
    throw error;
  } finally {
    await cluster.down();
  }
}

process.exit(await main());
