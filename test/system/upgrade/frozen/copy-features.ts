// Frozen copies of records: tiered objects, a replay's checkpoint, a mirror and a backup.

import { deepStrictEqual, ok } from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { freeAddresses, VersionedNode } from "../../../support/processes/versioned-node.ts";
import { becomes, eventually, type Feature, type Site, valuesOf } from "./feature.ts";
import { frozenHost } from "./frozen-cluster.ts";
import { createTopic, recordsOf } from "./log-features.ts";

const tiered: Feature = {
  name: "tiered",
  since: 5,
  isInBackup: true,
  async fill(site) {
    const config = { "remote.storage.enable": true, "local.retention.bytes": 1, "segment.bytes": 4096 };
    await createTopic(site.varve, "history", { ...config, "retention.ms": -1 });
    await tierRecords(site, 8);
  },
  read: ({ varve }) => recordsOf(varve, "history"),
  use: (site) => tierRecords(site, 20),
};

/** Sends 12 records, and waits until the leader's disk holds none below `localStart`. */
async function tierRecords({ varve }: Site, localStart: number): Promise<void> {
  for (let at = 0; at < 12; at += 1) await varve.send("history", { value: `${at}`.padEnd(1500) });
  await eventually(async () => {
    const [topic] = await varve.admin.describeSizes(["history"]);
    ok(topic!.partitions[0]!.tier!.localStartOffset >= localStart);
  });
}

const readings = Array.from({ length: 300 }, (_, at) => `reading ${at}`);
const replayOf = ({ cluster }: Site) =>
  `readings --to-topic readings.copy --state-dir ${join(cluster.directory, "replays")}`;

/** The replay is killed after it has copied some records. */
const replay: Feature = {
  name: "replay",
  since: 4,
  async fill(site) {
    const { varve, cluster, tree } = site;
    for (const name of ["readings", "readings.copy"]) await createTopic(varve, name);
    await varve.send(
      "readings",
      readings.map((value) => ({ value })),
    );
    const running = cluster.command(tree, `replay run ${replayOf(site)} --rate 5 --yes`);
    await Promise.race([running, eventually(async () => ok((await valuesOf(varve, "readings.copy")).length > 15))]);
    running.child.kill("SIGKILL");
    await running.catch(() => {});
  },
  read: ({ varve }) => valuesOf(varve, "readings.copy"),
  async use(site) {
    await site.cluster.command(site.tree, `replay run ${replayOf(site)} --yes`);
    await becomes(() => valuesOf(site.varve, "readings.copy"), readings);
  },
};

/** The source is gone for good, so the mirror can only be promoted by force. */
const mirror: Feature = {
  name: "mirror",
  since: 6,
  async fill({ varve, cluster, tree, connect }) {
    const directory = join(cluster.directory, "source");
    const listener = (await freeAddresses(1))[0]!.replace("127.0.0.1", frozenHost);
    const node = new VersionedNode({ "data-dir": directory, listener });
    try {
      await node.start(join(tree, "packages/cli/src/main.ts"));
      await using source = await connect(listener);
      await source.admin.createTopic({ name: "remote", partitions: 1 });
      await source.send("remote", { value: "mirrored" });
      await cluster.command(tree, `mirror create copies --from varve://${listener} --topics remote --yes`);
      await becomes(() => valuesOf(varve, "remote"), ["mirrored"]);
    } finally {
      await node.stop("SIGKILL");
      rmSync(directory, { recursive: true, force: true });
    }
  },
  read: async ({ varve }) => ({
    mirrors: (await varve.admin.mirrors.list()).map(({ name, from, topicPattern }) => ({ name, from, topicPattern })),
    records: await recordsOf(varve, "remote"),
  }),
  async use({ varve, cluster, tree }) {
    await cluster.command(tree, "mirror promote copies --force --yes");
    await eventually(() => varve.send("remote", { value: "promoted" }));
    deepStrictEqual(await valuesOf(varve, "remote"), ["mirrored", "promoted"]);
  },
};

/** The test restores it into a new cluster. */
export const backup: Feature = {
  name: "backup",
  since: 6,
  fillLast: ({ cluster, tree }) => cluster.command(tree, `backup create --to ${cluster.storeUrl("backups")}`),
};

export const copyFeatures = [backup, tiered, replay, mirror];
