// Redriven records and flows that 0.4.0 has stored keep their meaning in a replay, a restore and a mirror.

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { connect, type Varve } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { patiently, startSite, timeout } from "../../support/backup/site.ts";
import { runCommand } from "../../support/processes/command.ts";
import { varve as program } from "../../support/processes/server-process.ts";
import { VersionedNode } from "../../support/processes/versioned-node.ts";
import { extractRelease, hasRelease, level7ReleaseCommit } from "./release.ts";

const flows = [0, 1, 2, 3, 4];

/** The group "mailer" dead-letters two rows, and redrives them after one was replaced and the other deleted. */
async function storeRedrives(varve: Varve): Promise<void> {
  await varve.admin.createTopic({ name: "rows", partitions: 1, config: { "cleanup.policy": "compact" } });
  await varve.send("rows", [
    { key: "a", value: "old" },
    { key: "b", value: "old" },
  ]);
  const options = { group: "mailer", deadLetter: "letters", from: "earliest", until: "end" } as const;
  await varve.run("rows", { ...options, retry: { attempts: 1 }, onError() {} }, () => {
    throw new Error("a planned failure");
  });
  await varve.send("rows", [
    { key: "a", value: "new" },
    { key: "b", value: null },
  ]);
  expect(await varve.admin.queues.redrive("mailer", { deadLetterTopic: "letters" })).toMatchObject({ redriven: 2 });
}

async function storeFlows(varve: Varve): Promise<void> {
  for (const flow of flows) {
    const children = [0, 1, 2].map(() => ({ name: "child", data: { flow } }));
    await varve.queue("flows").addFlow({ name: "parent", data: { flow }, children });
  }
}

async function expectRedrivesOnlyForMailer(varve: Varve, topic: string): Promise<void> {
  const read = async (options: { readonly group?: string }) => {
    const records = await Array.fromAsync(varve.consume(topic, { from: "earliest", until: "end", ...options }));
    return records.map((record) => `${record.keyText()}=${record.text()}`);
  };
  expect(await read({}), topic).toEqual(["a=old", "b=old", "a=new", "b="]);
  expect(await read({ group: `new-${topic}` }), topic).toEqual(["a=old", "b=old", "a=new", "b="]);
  // A replay leaves the copies out.
  const last = topic.startsWith("replayed-") ? ["a=new", "b="] : ["a=old", "b=old"];
  expect((await read({ group: "mailer" })).slice(-2), topic).toEqual(last);
}

async function expectWholeFlows(varve: Varve, queue: string): Promise<void> {
  const results: Record<number, unknown[]> = {};
  const worker = varve.queue(queue).work({
    child: (job) => job.data.flow,
    async parent(job) {
      results[job.data.flow] = (await job.children()).map((child) => child.result);
    },
  });
  await expect.poll(() => results, patiently).toEqual({ ...flows.map((flow) => [flow, flow, flow]) });
  worker.close();
  await worker;
}

test.skipIf(!hasRelease(level7ReleaseCommit))("every kind of copy reads like its source", { timeout }, async () => {
  const directory = mkdtempSync(join(tmpdir(), "varve-released-copies-"));
  const node = new VersionedNode({ "data-dir": join(directory, "data"), listener: "127.0.0.1:0" });
  onTestFinished(() => node.stop("SIGKILL").then(() => rmSync(directory, { recursive: true })));
  const release = await extractRelease(directory, level7ReleaseCommit);
  const released = await release.connect(await node.start(release.cli), { onWarning() {} });
  await storeRedrives(released);
  await storeFlows(released);
  await released.close();
  await node.stop("SIGTERM");

  const address = await node.start(program);
  await using varve = await connect(address, { onWarning() {} });
  const command = async (line: string) => {
    const { code, out, err } = await runCommand(line.split(" "), { environment: { VARVE_BOOTSTRAP: address } });
    expect(code, `varve ${line}\n${out}${err}`).toBe(0);
    return out;
  };
  mkdirSync(join(directory, "store"));
  const store = pathToFileURL(join(directory, "store")).href;
  const { id } = JSON.parse(await command(`backup create --to ${store} --format json`));
  const mirror = await startSite();
  await mirror.command(`mirror create copies --from varve://${address} --topics rows,flows --yes`);
  await mirror.command("mirror promote copies --yes");
  for (const topic of ["rows", "flows"]) {
    const replay = `${topic} --to-topic replayed-${topic} --state-dir ${join(directory, "state")}`;
    // A rate ends a batch after each record, unless the replay keeps a flow together.
    await command(`replay run ${replay} --rate 50 --yes`);
    await command(`replay verify ${replay}`);
    await command(`backup restore ${id} --from ${store} --topic ${topic} --as restored-${topic} --yes`);
  }

  for (const [client, prefix] of [
    [varve, "replayed-"],
    [varve, "restored-"],
    [mirror.varve, ""],
  ] as const) {
    await expectRedrivesOnlyForMailer(client, `${prefix}rows`);
    await expectWholeFlows(client, `${prefix}flows`);
  }
});
