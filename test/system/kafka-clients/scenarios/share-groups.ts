// Java's share consumer and kafka-share-groups.sh. Driver.java acknowledges a job by its value's prefix.

import { expect, onTestFinished, test } from "vitest";
import { type Cluster, eventually } from "../cluster.ts";
import type { RemoteDriver } from "../drivers/remote.ts";
import { sdkRead, valuesOf } from "../records.ts";

interface WorkerEvent {
  readonly worker: number;
  readonly value: string;
  readonly deliveryCount: number;
  readonly isAccepted: boolean;
}

export function testShareGroups(
  cluster: Cluster,
  driver: RemoteDriver,
  tool: (commandLine: string) => Promise<string>,
): void {
  const events = () => driver.call<WorkerEvent[]>("worker_events", {});
  const stopWorkers = () => driver.call<void>("stop_workers", {});
  const enqueue = (topic: string, values: readonly string[]) =>
    Promise.all(values.map((value) => cluster.sdk.send(topic, { value })));
  const jobs = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => `job-${from + at}`);

  async function startWorkers(
    topic: string,
    group: string,
    count: number,
    settings: readonly string[],
    client = {},
  ): Promise<void> {
    await tool(
      `configs --group ${group} --alter --add-config ${["share.auto.offset.reset=earliest", ...settings].join()}`,
    );
    const config = { "group.id": group, "share.acknowledgement.mode": "explicit", "max.poll.records": 5, ...client };
    await driver.call("start_workers", { topic, count, config });
    onTestFinished(stopWorkers);
  }

  /** Waits until the group's first unfinished offset is `offset`, with no lag. */
  function untilFinished(group: string, topic: string, offset: number): Promise<void> {
    const row = `${group} ${topic} 0 ${offset} 0`;
    return eventually(async () => expect(await tool(`share-groups --describe --group ${group}`)).toContain(row));
  }

  test("share consumers accept, release, reject and renew, and failed jobs become dead letters", async () => {
    const [topic, deadLetters, group] = [await cluster.createTopic(), await cluster.createTopic(), "mail"];
    const settings = [
      "share.delivery.count.limit=3",
      "share.record.lock.duration.ms=4000",
      `errors.deadletterqueue.topic.name=${deadLetters}`,
    ];
    await startWorkers(topic, group, 1, settings);
    expect(await tool(`configs --group ${group} --describe`)).toContain("share.delivery.count.limit=3 ");
    await enqueue(topic, ["job-1", "flaky-1", "failing-1", "invalid-1"]);
    await untilFinished(group, topic, 4);
    // This job takes longer than its lock lasts.
    await enqueue(topic, ["slow-1"]);
    await untilFinished(group, topic, 5);

    const deliveries = (await events())
      .filter(({ isAccepted }) => !isAccepted)
      .map(({ value, deliveryCount }) => `${value} ${deliveryCount}`);
    expect(deliveries.sort()).toEqual([
      "failing-1 1",
      "failing-1 2",
      "failing-1 3",
      "flaky-1 1",
      "flaky-1 2",
      "invalid-1 1",
      "job-1 1",
      "slow-1 1",
    ]);
    expect(valuesOf(await sdkRead(cluster, deadLetters))).toEqual(["invalid-1", "failing-1"]);
  });

  test("kafka-share-groups lists, describes, resets and deletes a group", async () => {
    const [topic, group] = [await cluster.createTopic(), "reports"];
    const groups = `share-groups --group ${group}`;
    await enqueue(topic, jobs(0, 5));
    await startWorkers(topic, group, 1, []);
    await untilFinished(group, topic, 5);
    expect(await tool("share-groups --list --state")).toContain(`${group} Stable`);
    expect(await tool("consumer-groups --list")).not.toContain(group);
    expect(await tool(`${groups} --describe --members`)).toMatch(
      new RegExp(`${group} \\S+ /127.0.0.1 \\S+ 1 ${topic}:0`),
    );
    await stopWorkers();
    await eventually(async () => expect(await tool("share-groups --list --state")).toContain(`${group} Empty`));

    await tool(`${groups} --reset-offsets --topic ${topic} --to-earliest --execute`);
    expect(await tool(`${groups} --describe`)).toContain(`${group} ${topic} 0 0 5`);
    await tool(`${groups} --delete-offsets --topic ${topic}`);
    expect(await tool(`${groups} --describe`)).not.toContain(topic);
    expect(await tool(`${groups} --delete`)).toContain("was successful");
    expect(await tool("share-groups --list")).not.toContain(group);
  });

  test("three share consumers split one partition, and no accepted job returns after a leader kill", async () => {
    const [topic, group] = [await cluster.createTopic(), "thumbnails"];
    await startWorkers(topic, group, 3, ["share.record.lock.duration.ms=4000"], {
      "share.acquire.mode": "record_limit",
    });
    let count = 0;
    const enqueueMore = (more: number) => {
      count += more;
      return enqueue(topic, jobs(count - more, count));
    };
    await eventually(async () => {
      await enqueueMore(30);
      expect(new Set((await events()).map(({ worker }) => worker)).size).toBe(3);
    });

    const { leader } = (await cluster.sdk.admin.describeTopic(topic)).partitions[0]!;
    await enqueueMore(200);
    await cluster.crash(leader!, async () => {
      await enqueueMore(50);
      await untilFinished(group, topic, count);
    });

    const history = await events();
    expect(new Set(history.map(({ value }) => value))).toEqual(new Set(jobs(0, count)));
    const accepted = new Map(
      history.filter(({ isAccepted }) => isAccepted).map(({ value, deliveryCount }) => [value, deliveryCount]),
    );
    expect(
      history.filter(({ value, deliveryCount }) => deliveryCount > (accepted.get(value) ?? deliveryCount)),
    ).toEqual([]);
  });
}
