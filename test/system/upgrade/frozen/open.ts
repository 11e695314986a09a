// Opens a release's frozen data with the checkout. It needs no git history.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@varve/client";
import { supportedFeatureLevels } from "@varve/model";
import { expect, onTestFinished, test, vi } from "vitest";
import { startSite } from "../../../support/backup/site.ts";
import { varve as currentCli } from "../../../support/processes/server-process.ts";
import { type releases, root } from "../release.ts";
import { backup } from "./copy-features.ts";
import { eachFeature, type Feature, type Site, stateOf } from "./feature.ts";
import { featuresAt } from "./features.ts";
import { extractArchive, FrozenCluster } from "./frozen-cluster.ts";
import { shiftDate } from "./shift-date.ts";

const patiently = { timeout: 90_000, interval: 500 };

/** Sets the wall clock of this process and its children, so that nothing in the data has expired, in any year. */
function setClocksTo(timeMs: number): void {
  const shiftMs = timeMs - Date.now();
  const preload = `import { shiftDate } from "${new URL("./shift-date.ts", import.meta.url)}"; shiftDate(${shiftMs});`;
  const flag = `--import=data:text/javascript,${encodeURIComponent(preload)}`;
  vi.stubEnv("NODE_OPTIONS", `${process.env.NODE_OPTIONS ?? ""} ${flag}`);
  const restoreDate = shiftDate(shiftMs);
  onTestFinished(() => {
    restoreDate();
    vi.unstubAllEnvs();
  });
}

/** Unpacks a release's cluster for one test, a minute after its kill. No node is started yet. */
export async function thaw(version: string, level: number) {
  const directory = mkdtempSync(join(tmpdir(), "varve-frozen-"));
  const { killedAtMs, state } = extractArchive(version, directory);
  setClocksTo(killedAtMs + 60_000);
  const cluster = await FrozenCluster.plan(directory, level);
  onTestFinished(() => cluster.kill().then(() => rmSync(directory, { recursive: true, force: true })));
  return { cluster, state };
}

/** Restores the release's backup into a new cluster, and compares the features that a backup holds. */
async function expectRestore(site: Site, features: readonly Feature[], state: Record<string, unknown>): Promise<void> {
  const target = await startSite({ "remote-storage-url": site.cluster.storeUrl("restored-tiered") }, site.cluster.auth);
  await target.command(`backup restore --from ${site.cluster.storeUrl("backups")} --yes`);
  const restored = features.filter(({ isInBackup }) => isInBackup);
  await expect
    .poll(() => stateOf(restored, { ...site, varve: target.varve }), patiently)
    .toEqual(Object.fromEntries(restored.map(({ name }) => [name, state[name]])));
}

export function testFrozenData({ version, featureLevel: level }: (typeof releases)[number]): void {
  test(`the data of ${version} opens whole, and takes further writes`, { timeout: 600_000 }, async () => {
    const { cluster, state } = await thaw(version, level);
    await cluster.start(currentCli);
    await using varve = await connect(cluster.bootstrap, { auth: cluster.auth, onWarning() {} });
    const site = { cluster, varve, level, tree: root, connect };
    const features = featuresAt(level);

    await expect.poll(() => stateOf(features, site), patiently).toEqual(state);
    await expect
      .poll(() => varve.admin.describeHealth(), patiently)
      .toMatchObject({ featureLevel: supportedFeatureLevels.max, underReplicated: { count: 0 } });
    // One at a time, since all at once can keep two busy cores from responding within the SDK's time limits.
    for (const feature of features) await eachFeature([feature], ({ use }) => use?.(site));
    if (features.includes(backup)) await expectRestore(site, features, state);

    // The logs now hold state that both versions wrote, which a restart must load together.
    const written = await stateOf(features, site);
    await cluster.kill();
    await cluster.start(currentCli);
    await expect.poll(() => stateOf(features, site), patiently).toEqual(written);
  });
}
