// `varve partition move` warns of risky moves, on two processes of which one has no disk space to spare.

import { mkdtempSync, rmSync, statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { runCommand } from "../../support/processes/command.ts";
import { varve as cli } from "../../support/processes/server-process.ts";
import { freeAddresses, VersionedNode } from "../../support/processes/versioned-node.ts";

test("a move warns if it fills a disk, or leaves fewer replicas than min ISR", { timeout: 120_000 }, async () => {
  const directory = mkdtempSync(join(tmpdir(), "varve-move-warnings-"));
  const addresses = await freeAddresses(4);
  const { bavail, bsize } = statfsSync(directory);
  const nodes = [1, 2].map(
    (id) =>
      new VersionedNode({
        "node-id": id,
        roles: id === 1 ? "broker,controller" : "broker",
        "cluster-id": "AAAAAAAAAAAAAAAAAAAAAQ",
        "data-dir": join(directory, `node-${id}`),
        "journal-file-bytes": 1_048_576,
        listener: addresses[id - 1]!,
        "cluster-listener": addresses[id + 1]!,
        "controller-quorum-voters": `1@${addresses[2]}`,
        // It accepts writes, but has less than the 1.5 times this that a move must leave.
        ...(id === 2 && { "disk-free-bytes": Math.floor(0.8 * bavail * bsize) }),
      }),
  );
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.stop("SIGKILL")));
    rmSync(directory, { recursive: true, force: true });
  });
  await Promise.all(nodes.map((node) => node.start(cli)));
  await using varve = await connect(addresses[0]!);
  const move = (...args: string[]) =>
    runCommand(["partition", "move", "t", "0", ...args], { environment: { VARVE_BOOTSTRAP: addresses[0]! } });
  await varve.admin.createTopic({
    name: "t",
    partitions: 1,
    replicationFactor: 2,
    config: { "min.insync.replicas": 2 },
  });

  expect(await move("--to", "1", "--wait")).toMatchObject({
    code: 0,
    err: expect.stringContaining("t has min.insync.replicas=2, but acks=all writes will be stored on only 1 broker"),
  });
  for (let count = 0; count < 8; count += 1) await varve.send("t", { value: new Uint8Array(900_000) });
  expect(await move("--to", "2", "--throttle", "1KB/s")).toMatchObject({
    code: 0,
    err: expect.stringMatching(/warning: broker 2 has yet to copy \d+ bytes of .*t-0.*, but can spare only 0/),
  });
});
