// The latest release had no memory budget. The directory in which it died of abandoned groups opens with the same heap.

import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@varve/client";
import { offsetZero } from "@varve/model";
import { nodeClock } from "@varve/runtime/node";
import { grpcCaller, loadGrpcNetwork } from "@varve/transport-grpc";
import { expect, onTestFinished, test } from "vitest";
import { bareEnvironment, varve } from "../../../support/processes/server-process.ts";
import { extractRelease, hasRelease, level7ReleaseCommit } from "../../upgrade/release.ts";
import { each, numbers, throwIfAnyFailed } from "./kind.ts";
import { patiently, signal } from "./small-cluster.ts";

const heapFlag = "--max-old-space-size=128";
const partitionCount = 50;

async function startNode(program: string, dataDirectory: string) {
  const flags = ["--data-dir", dataDirectory, "--listener", "127.0.0.1:0", "--http-listener", "", "--format", "json"];
  const child = spawn(process.execPath, [heapFlag, program, "server", ...flags, "--log-level", "error"], {
    env: bareEnvironment(),
  });
  let errors = "";
  child.stderr.on("data", (text) => (errors += text));
  const exit = once(child, "close").then(() => errors);
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await exit;
  });
  const [line] = await Promise.race([once(child.stdout, "data"), exit.then((text) => Promise.reject(new Error(text)))]);
  const { address } = JSON.parse(String(line));
  const caller = grpcCaller({ network: await loadGrpcNetwork(), address, clock: nodeClock, isData: true });
  onTestFinished(() => caller.close());
  return { address, caller, exit, isAlive: () => child.exitCode === null && child.signalCode === null };
}

test.skipIf(!hasRelease(level7ReleaseCommit))(
  "the groups that killed the latest release all load, and still commit",
  { timeout: 1_200_000 },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "varve-released-"));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const dataDirectory = join(directory, "data");
    const old = await startNode((await extractRelease(directory, level7ReleaseCommit)).cli, dataDirectory);
    const client = await connect(old.address);
    const { topicId } = await client.admin.createTopic({ name: "orders", partitions: partitionCount });
    await client.close();
    const offsets = numbers(partitionCount).map((partition) => ({
      id: { topicId, partition },
      offset: offsetZero,
      leaderEpoch: 0,
      metadata: "",
    }));
    const commit = ({ caller }: typeof old, groupId: string) =>
      caller.groups.commitOffsets({ groupId, member: undefined, offsets }, signal()).then(throwIfAnyFailed);
    await expect.poll(() => old.caller.groups.findCoordinator("first", signal()), patiently).toBeDefined();
    const acked: string[] = [];
    await each(numbers(32), 32, async () => {
      while (old.isAlive()) {
        const groupId = randomUUID();
        // The node fails calls while it loads and while it dies.
        await commit(old, groupId).then(
          () => acked.push(groupId),
          () => {},
        );
      }
    });
    expect(await old.exit).toContain("heap out of memory");
    console.log(`the release died after ${acked.length} groups`);

    const node = await startNode(varve, dataDirectory);
    const storedCount = async (groupId: string) =>
      (await node.caller.groups.fetchOffsets(groupId, undefined, signal())).length;
    await each(acked, 16, (groupId) => expect.poll(() => storedCount(groupId), patiently).toBe(partitionCount));
    await commit(node, acked[0]!);
    await commit(node, "new");
    expect(node.isAlive()).toBe(true);
  },
);
