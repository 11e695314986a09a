// Freezes the data of one release: `node test/system/upgrade/frozen/freeze.ts VERSION`. It runs the release from git
// history, fills a cluster with its SDK and CLI, and kills it. It needs Linux and a PostgreSQL server's programs.

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { extractRelease, releases } from "../release.ts";
import { eachFeature, eventually, stateOf } from "./feature.ts";
import { featuresAt } from "./features.ts";
import { FrozenCluster, frozenHost, writeArchive } from "./frozen-cluster.ts";

const release = releases.find(({ version }) => version === process.argv[2]);
if (release === undefined) throw new Error(`name a release: ${releases.map(({ version }) => version).join(", ")}`);
const { version, commit, featureLevel: level } = release;
const temporary = mkdtempSync(join(tmpdir(), "varve-freeze-"));
const [tree, directory] = [join(temporary, "release"), join(temporary, "frozen")];
for (const path of [tree, directory]) mkdirSync(path);
const cluster = await FrozenCluster.plan(directory, level, frozenHost);
try {
  const { cli, connect } = await extractRelease(tree, commit);
  await cluster.start(cli);
  const varve = await eventually(() => connect(cluster.bootstrap, { auth: cluster.auth }));
  await eventually(async () => {
    const { featureLevel = 1 } = await varve.admin.describeHealth();
    if (featureLevel !== level) throw new Error(`the cluster is at level ${featureLevel}`);
    await varve.admin.createTopic({ name: "ready", replicationFactor: 3 });
  });
  const site = { cluster, varve, level, tree, connect };
  const features = featuresAt(level);
  await eachFeature(features, (feature) => feature.fill?.(site));
  for (const feature of features) await feature.fillLast?.(site);
  const state = await stateOf(features, site);
  await cluster.kill();
  writeArchive(version, directory, { killedAtMs: Date.now(), state });
} catch (error) {
  console.error(error);
  process.exitCode = 1;
} finally {
  await cluster.kill();
  rmSync(temporary, { recursive: true, force: true });
}
// The open transaction and the locked job's worker would keep the process alive.
process.exit();
