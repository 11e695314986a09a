// Retention keeps a queue's unfinished jobs, or warns before it removes them and counts them after.

import { expect, test } from "vitest";
import { numbered, scenario } from "./fixture.ts";

const config = { "log.retention.check.interval.ms": 1_000 };

test("jobs outlive retention.ms while no worker runs, also across a failover, and are deleted once they are done", () =>
  scenario({ brokers: 3, config }, async ({ cluster, varve, work, prepare, until, details, findings, read }) => {
    await varve.admin.alterConfigs("jobs", { set: { "retention.ms": 4_000 } });
    await prepare();
    await varve.send("jobs", numbered(10));
    await cluster.pass(8_000);
    await cluster.stop((await varve.admin.describeTopic("jobs")).partitions[0]!.leader!);
    await cluster.pass(4_000);
    expect(await details()).toMatchObject({ depth: 10, removed: 0, problems: [{ kind: "retention-overdue" }] });
    expect(await findings()).toEqual(["queue-retention-overdue"]);
    const { jobs } = work();
    await until(() => jobs.length === 10);
    await cluster.pass(3_000);
    expect([await read("jobs"), await findings()]).toEqual([[], []]);
  }));

test("a backoff or a delay that ends after the record's retention is kept", () =>
  scenario({ config }, async ({ varve, work, prepare, until }) => {
    await varve.admin.alterConfigs("jobs", { set: { "retention.ms": 10_000 } });
    await prepare();
    await varve.send("jobs", { value: "postponed" });
    await varve.send("jobs", { value: "delayed" }, { delayMs: 9_000 });
    await varve.admin.alterConfigs("jobs", { set: { "retention.ms": 7_000 } });
    const { jobs } = work(
      {},
      (job) => job.text() === "postponed" && job.deliveryCount < 3 && job.release({ delayMs: 6_000 }),
    );
    await until(() => jobs.length === 4);
    expect(jobs.map((job) => job.text())).toEqual(["postponed", "postponed", "delayed", "postponed"]);
  }));

test("dead letters do not expire", () =>
  scenario({}, async ({ cluster, varve, work }) => {
    await varve.send("jobs", { value: "a" });
    work({}, (job) => job.reject());
    await cluster.pass(1_000);
    expect(await varve.admin.describeConfigs("dlq.g")).toContainEqual(
      expect.objectContaining({ key: "retention.ms", value: "-1" }),
    );
  }));

test("deleting a queue releases the records that it kept", () =>
  scenario({ config }, async ({ cluster, varve, prepare, read }) => {
    await varve.admin.alterConfigs("jobs", { set: { "retention.ms": 1_000 } });
    await prepare();
    await varve.send("jobs", numbered(3));
    await cluster.pass(4_000);
    expect(await read("jobs")).toHaveLength(3);
    await varve.admin.queues.delete("g");
    await cluster.pass(2_000);
    expect(await read("jobs")).toEqual([]);
  }));

test("with retention.strict, health warns first, and the removed jobs are counted for good", () =>
  scenario({ config }, async ({ cluster, varve, prepare, details, findings }) => {
    await varve.admin.alterConfigs("jobs", { set: { "retention.ms": 20_000, "retention.strict": true } });
    await prepare();
    await varve.send("jobs", numbered(10));
    await cluster.pass(17_000);
    expect([(await details()).depth, await findings()]).toEqual([10, ["queue-retention-near"]]);
    await cluster.pass(12_000);
    expect(await findings()).toEqual(["queue-jobs-removed"]);
    cluster.kill(1);
    await cluster.restart(1);
    expect(await details()).toMatchObject({ depth: 0, removed: 10 });
  }));

test("retention.bytes removes jobs too, after a warning", () =>
  scenario({ config }, async ({ cluster, varve, prepare, details, findings }) => {
    await varve.admin.alterConfigs("jobs", { set: { "retention.bytes": 50_000, "segment.bytes": 4_096 } });
    await prepare();
    const send = async (count: number) => {
      for (let at = 0; at < count; at += 1) await varve.send("jobs", { value: "x".repeat(3_000) });
      await cluster.pass(7_000);
    };
    await send(4);
    expect(await findings()).toEqual([]);
    await send(8);
    expect(await findings()).toEqual(["queue-retention-near"]);
    await send(18);
    const { depth, removed } = await details();
    expect([removed > 0, depth + removed]).toEqual([true, 30]);
  }));

test("while a queue coordinator is down, nothing expires, and health says why", () =>
  scenario(
    { brokers: 3, config: { ...config, "share.coordinator.state.topic.replication.factor": 1 } },
    async (fixture) => {
      const { cluster, varve, prepare, findings, read } = fixture;
      await prepare();
      await varve.send("jobs", numbered(3));
      await cluster.stop((await varve.admin.describeTopic("__share_group_state")).partitions[0]!.leader!);
      await varve.admin.alterConfigs("jobs", { set: { "retention.ms": 1_000 } });
      await cluster.pass(10_000);
      expect([(await read("jobs")).length, await findings()]).toEqual([3, ["retention-stopped"]]);
    },
  ));
