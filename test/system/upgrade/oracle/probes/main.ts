// Runs every probe on the packages that this directory resolves. Prints their location, and then the observations.

import { probeRunningNode } from "./running-node.ts";
import { probeStoppedNode } from "./stopped-node.ts";
import { probeTestCluster } from "./test-cluster.ts";

const observations = { ...(await probeTestCluster()), ...(await probeRunningNode()), ...(await probeStoppedNode()) };
console.log(import.meta.resolve("@varve/client"));
// Some calls never end.
process.stdout.write(`${JSON.stringify(observations)}\n`, () => process.exit(0));
