// A node of the level 5 release stores what that level added, and is killed. This tree opens its
// data, and the release's SDK goes on using it. Rolling upgrades are in rolling-secured.test.ts.

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Varve } from "@varve/client";
import { supportedFeatureLevels } from "@varve/model";
import mqtt from "mqtt";
import { expect, onTestFinished, test } from "vitest";
import { varve as currentCli } from "../../support/processes/server-process.ts";
import { freeAddresses, VersionedNode } from "../../support/processes/versioned-node.ts";
import { readAll } from "./load.ts";
import { extractRelease, hasRelease, level5ReleaseCommit } from "./release.ts";

const patiently = { timeout: 60_000, interval: 200 };
const tiered = { "remote.storage.enable": true, "retention.ms": -1, "local.retention.bytes": 1, "segment.bytes": 4096 };

async function stateOf(varve: Varve) {
  const { admin } = varve;
  const { cron, topic } = await admin.schedules.describe("yearly");
  const settings = await admin.settings.describe();
  return {
    schedule: { cron, topic },
    schema: await admin.schemas.get({ subject: "mail-value" }),
    settings: settings.filter(({ source }) => source === "cluster").map(({ key, value }) => [key, value]),
    queue: await admin.queues.config("mailer"),
    history: await readAll(varve, "history"),
  };
}

test("jobs, schedules, schemas, sessions and tiered topics of level 5 open", { timeout: 200_000 }, async ({ skip }) => {
  skip(
    !hasRelease(level5ReleaseCommit),
    `commit ${level5ReleaseCommit} is not in this clone; run git fetch --unshallow`,
  );
  const directory = mkdtempSync(join(tmpdir(), "varve-upgrade-"));
  mkdirSync(join(directory, "bucket"));
  const [listener, mqttListener] = await freeAddresses(2);
  const node = new VersionedNode({
    "data-dir": join(directory, "data"),
    listener: listener!,
    "mqtt-listener": mqttListener!,
    "remote-storage-url": pathToFileURL(join(directory, "bucket")).href,
    "log-retention-check-interval-ms": 200,
  });
  onTestFinished(async () => {
    await node.stop("SIGKILL");
    rmSync(directory, { recursive: true, force: true });
  });
  const release = await extractRelease(directory, level5ReleaseCommit);
  await node.start(release.cli);
  await using varve = await release.connect(listener!);
  const { admin } = varve;

  await admin.createTopic({ name: "history", config: tiered });
  for (let at = 0; at < 20; at += 1) await varve.send("history", { value: `${at}`.padEnd(1000) });
  await admin.createTopic({ name: "mail" });
  await admin.queues.create("mailer", { topics: "mail" });
  await admin.queues.configure("mailer", { set: { "share.deduplication.window.ms": 3_600_000 } });
  await varve.send("mail", { value: "ordinary" }, { jobId: "one" });
  await varve.send("mail", { value: "urgent" }, { priority: 9 });
  await admin.schedules.upsert("yearly", { cron: "0 0 29 2 *", topic: "mail", record: { value: "leap" } });
  await admin.schemas.register("mail-value", { text: '"string"' });
  await admin.settings.alter({ set: { "auto.create.topics.enable": true } });

  const session = {
    protocolVersion: 5,
    clean: false,
    reconnectPeriod: 0,
    properties: { sessionExpiryInterval: 3600 },
  } as const;
  const sleeper = await mqtt.connectAsync(`mqtt://${mqttListener}`, { ...session, clientId: "sleeper" });
  await sleeper.subscribeAsync("orders/#", { qos: 1 });
  await sleeper.endAsync();
  const sender = await mqtt.connectAsync(`mqtt://${mqttListener}`, { reconnectPeriod: 0 });
  await sender.publishAsync("orders/1", "while away", { qos: 1 });
  await sender.publishAsync("status", "retained", { qos: 1, retain: true });
  await sender.endAsync();

  await expect
    .poll(async () => (await admin.describeSizes(["history"]))[0].partitions[0].tier?.localStartOffset, patiently)
    .toBeGreaterThan(10);
  const before = await stateOf(varve);
  expect(before).toMatchObject({ history: { size: 20 }, settings: [["auto.create.topics.enable", "true"]] });

  await node.stop("SIGKILL");
  await node.start(currentCli);
  await expect
    .poll(() => admin.describeHealth(), patiently)
    .toMatchObject({ featureLevel: supportedFeatureLevels.max });
  await expect.poll(() => stateOf(varve), patiently).toEqual(before);

  await varve.send("mail", { value: "duplicate" }, { jobId: "one" });
  await varve.send("mail", { value: "last" });
  const jobs: (string | null)[] = [];
  const worker = varve.work("mail", { group: "mailer", concurrency: 1, prefetch: 0 }, (job) => {
    jobs.push(job.text());
    if (job.text() === "last") worker.close();
  });
  await worker;
  expect(jobs).toEqual(["urgent", "ordinary", "last"]);

  const messages: string[] = [];
  const returned = mqtt.connect(`mqtt://${mqttListener}`, { ...session, clientId: "sleeper" });
  onTestFinished(() => returned.endAsync(true));
  returned.on("message", (_, payload) => messages.push(String(payload)));
  await expect.poll(() => messages, patiently).toEqual(["while away"]);
  await returned.subscribeAsync("status", { qos: 1 });
  await expect.poll(() => messages, patiently).toEqual(["while away", "retained"]);
});
