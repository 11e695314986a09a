// A standby whose source compacts the catalog and the queues' state ahead of their copies.

import { catalogTopicName, queueTopicName } from "@varve/model";
import { afterEach, expect, test, vi } from "vitest";
import { CompactionGuard } from "../../src/copying/compaction-guard.ts";
import { PartitionCopy } from "../../src/copying/partition-copy.ts";
import { twoSiteWorld } from "./world.ts";

afterEach(() => void vi.restoreAllMocks());

async function withState(tornTopic = "") {
  const sites = twoSiteWorld();
  const [source, target] = [await sites.site("a"), await sites.site("b")];
  const mail = source.varve.queue("mail");
  await sites.run(mail.schedule("poll", { everyMs: 3_600_000, job: "send" }));
  await sites.run(mail.add("send", "first"));
  mail.work({ send() {} });
  await sites.world.runFor(3_000);
  // These topics compact only after many megabytes, so each append is treated as one of compacted batches.
  const { append } = PartitionCopy.prototype;
  vi.spyOn(PartitionCopy.prototype, "append").mockImplementation(async function (batches, below, sourceLog) {
    if (below !== undefined) await this.compaction.checkTombstones(batches.logStart, sourceLog);
    if (this.partition.topicName === tornTopic)
      await this.compaction.openTornRange((await sourceLog.bounds()).highWatermark + 99);
    return append.call(this, batches, below, sourceLog);
  });
  const follow = () =>
    sites.run(target.mirrors.create({ name: "dr", from: source.url })).then(() => sites.world.runFor(8_000));
  async function jobsRun() {
    const done = [];
    target.varve.queue("mail").work({ send: (job) => void done.push(job.data) });
    await sites.world.runFor(8_000);
    return done;
  }
  return { ...sites, target, mail, follow, jobsRun };
}

test.each([catalogTopicName, queueTopicName])(
  "the status says that a torn first copy of %s would be emptied",
  async (name) => {
    using m = await withState(name);
    await m.follow();
    expect((await m.target.status()).warnings).toContainEqual(expect.stringMatching(`^${name}-.*would empty it`));
    await m.run(m.target.mirrors.promote("dr", { force: true }));
    expect(await m.jobsRun()).toEqual(["first"]);
  },
);

test("a stale catalog and stale queue state are copied again once they are deleted", async () => {
  using m = await withState();
  await m.follow();
  expect((await m.target.status()).warnings).toEqual([]);
  const { clock } = m.target.machine(1).ports;
  const { checkTombstones } = CompactionGuard.prototype;
  const late = vi.spyOn(CompactionGuard.prototype, "checkTombstones").mockImplementation(function (...call) {
    const nextMonthMs = clock.wallMs() + 30 * 86_400_000;
    // The server ignores a single odd reading of its clock, so the leap lasts for the whole call.
    const leap = vi.spyOn(clock, "wallMs").mockReturnValue(nextMonthMs);
    const checked = checkTombstones.call(this, ...call);
    leap.mockRestore();
    return checked;
  });
  await m.run(m.mail.schedule("poll", { everyMs: 7_200_000, job: "send" }));
  await m.run(m.mail.add("send", "second"));
  await m.world.runFor(5_000);
  late.mockRestore();
  const named = (await m.target.status()).warnings.map((line) => line.split(" ")[0]);
  expect(named.sort()).toEqual([catalogTopicName, queueTopicName].sort());
  for (const name of named) await m.run(m.target.admin.deleteTopic(name));
  await m.run(m.target.mirrors.promote("dr"));
  expect(await m.jobsRun()).toEqual([]);
  await m.run(m.target.admin.schedules.pause("mail:poll"));
});
