// The active controller is upgraded, and a move leaves a partition only on a broker of an older release.

import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { varve as currentCli } from "../../support/processes/server-process.ts";
import { freeAddresses, VersionedNode } from "../../support/processes/versioned-node.ts";
import { extractRelease, hasRelease, level5ReleaseCommit } from "./release.ts";

const patiently = { timeout: 30_000, interval: 100 };

test.skipIf(!hasRelease(level5ReleaseCommit))(
  "a broker of 0.3.0 verifies its log before the other replica is dropped",
  { timeout: 120_000 },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "varve-old-moves-"));
    const addresses = await freeAddresses(4);
    const [upgraded, old] = [1, 2].map(
      (id) =>
        new VersionedNode({
          "node-id": id,
          roles: id === 1 ? "broker,controller" : "broker",
          "cluster-id": "AAAAAAAAAAAAAAAAAAAAAQ",
          "data-dir": join(directory, `node-${id}`),
          "journal-file-bytes": 1_048_576,
          "scrub-bytes-per-second": 0,
          listener: addresses[id - 1]!,
          "cluster-listener": addresses[id + 1]!,
          "controller-quorum-voters": `1@${addresses[2]}`,
        }),
    ) as [VersionedNode, VersionedNode];
    onTestFinished(async () => {
      await Promise.all([upgraded.stop("SIGKILL"), old.stop("SIGKILL")]);
      rmSync(directory, { recursive: true, force: true });
    });
    const release = await extractRelease(directory, level5ReleaseCommit);
    await Promise.all([upgraded.start(release.cli), old.start(release.cli)]);
    await using varve = await release.connect(addresses[0]!);
    const { admin } = varve;
    await expect.poll(async () => (await admin.describeHealth()).featureLevel, patiently).toBe(5);
    const { topicId } = await admin.createTopic({ name: "t", partitions: 1, replicationFactor: 2 });
    const value = "intact".repeat(100);
    await varve.send("t", { value });
    await upgraded.stop("SIGTERM");
    await upgraded.start(currentCli);
    const stateOf = async () => (await admin.describeTopic("t")).partitions[0]!;
    await expect.poll(async () => (await stateOf()).inSyncReplicas, patiently).toHaveLength(2);

    const [segment] = globSync(join(directory, "node-2", `${topicId}-0`, "*.log"));
    const bytes = readFileSync(segment!);
    bytes[bytes.indexOf("intact")] = 0;
    writeFileSync(segment!, bytes);
    await admin.reassignPartitions([{ topic: "t", partition: 0, replicas: [2] }]);
    await expect.poll(async () => (await stateOf()).replicas, patiently).toEqual([2]);
    // The checksum is read from the disk, and fails at a corrupt batch.
    const [[first], [end]] = await Promise.all([admin.listOffsets("t", "earliest"), admin.listOffsets("t", "latest")]);
    const range = { topic: "t", partition: 0, from: first!.offset!, below: end!.offset! };
    expect(await admin.checksumRecords(2, range)).toMatchObject({ nextOffset: 1 });
  },
);
