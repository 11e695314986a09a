// Kills a partition's leader while it holds a replicated but unacknowledged batch.

import { statSync } from "node:fs";
import { expect, test } from "vitest";
import { type Cluster, eventually } from "../cluster.ts";
import type { Driver } from "../drivers/driver.ts";
import { numbered, sdkRead, valuesOf } from "../records.ts";

export function testFailover(cluster: Cluster, driver: Driver): void {
  test("an idempotent producer stores each record once across a leader kill, and a consumer follows", async () => {
    const topic = await cluster.createTopic();
    const member = await driver.join(topic, "failover", "eager");
    const producer = await driver.producer(topic, { idempotent: true });
    await producer.send(numbered(0, 100));
    await eventually(async () => expect((await member.state()).values).not.toEqual([]));

    const { leader, replicas } = (await cluster.sdk.admin.describeTopic(topic)).partitions[0]!;
    const [successor, paused] = replicas.filter((id) => id !== leader) as [number, number];
    const segment = await cluster.segmentPath(topic, successor);
    const bytesBefore = statSync(segment).size;
    async function killLeaderOnceReplicated(): Promise<void> {
      await eventually(() => expect(statSync(segment).size).toBeGreaterThan(bytesBefore));
      await cluster.node(leader!).stop("SIGKILL");
      cluster.node(paused).child.kill("SIGCONT");
    }

    // The paused follower holds back the ack, so the producer resends a batch that the successor has.
    cluster.node(paused).child.kill("SIGSTOP");
    await Promise.all([producer.send(numbered(100, 200)), killLeaderOnceReplicated()]);
    await producer.send(numbered(200, 300));
    await producer.close();

    const expected = valuesOf(numbered(0, 300));
    expect(valuesOf(await sdkRead(cluster, topic))).toEqual(expected);
    // A consumer that rejoins may repeat records that it had not committed.
    await eventually(async () => expect([...new Set((await member.state()).values)]).toEqual(expected));
    await member.close();
  });
}
