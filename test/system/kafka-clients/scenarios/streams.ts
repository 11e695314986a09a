// A Kafka Streams windowed count with exactly_once_v2, across a broker crash.

import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type Cluster, eventually, slowStart } from "../cluster.ts";
import type { RemoteDriver } from "../drivers/remote.ts";
import { sdkRead } from "../records.ts";

const keys = ["ada", "bob", "cy", "dee", "eve", "flo"];
const windowMs = 60_000;

export function testStreams(cluster: Cluster, driver: RemoteDriver): void {
  test("a Kafka Streams windowed count emits every count exactly once across a broker kill", async () => {
    const [topic, output] = [await cluster.createTopic(3), await cluster.createTopic()];
    const firstWindowMs = (Math.floor(Date.now() / windowMs) - 5) * windowMs;
    /** By output key: 1, 2, 3 and so on, since the record cache is off. */
    const expected: Record<string, number[]> = {};
    let rounds = 0;

    async function writeRound(): Promise<void> {
      const timestamp = firstWindowMs + (rounds++ % 3) * windowMs;
      await Promise.all(keys.map((key) => cluster.sdk.send(topic, { key, value: "click", timestamp })));
      for (const key of keys) {
        expected[`${key}@${timestamp}`] ??= [];
        expected[`${key}@${timestamp}`]!.push(Math.ceil(rounds / 3));
      }
    }

    async function writeRounds(count: number): Promise<void> {
      for (let left = count; left > 0; left -= 1) await writeRound();
    }

    function untilCounted(): Promise<void> {
      return eventually(async () => {
        const counts: Record<string, number[]> = {};
        for (const { key, value } of await sdkRead(cluster, output))
          counts[key!] = [...(counts[key!] ?? []), Number(value)];
        expect(counts).toEqual(expected);
      }, slowStart);
    }

    function startStreams(stateDirectory: string): Promise<void> {
      const config = {
        "application.id": "clicks",
        "processing.guarantee": "exactly_once_v2",
        "state.dir": join(cluster.directory, stateDirectory),
        "statestore.cache.max.bytes": 0,
        // Keeps a transaction open for long enough to kill a broker during it.
        "commit.interval.ms": 1500,
      };
      return driver.call("start_streams", { topic, output, config });
    }

    const stopStreams = () => driver.call<void>("stop_streams", {});
    await startStreams("first");
    onTestFinished(stopStreams);
    await writeRounds(10);
    await untilCounted();

    const { leader } = (await cluster.sdk.admin.describeTopic(output)).partitions[0]!;
    await eventually(async () => {
      await writeRounds(3);
      const written = await sdkRead(cluster, output, { isolation: "read-uncommitted" });
      const lastCommitted = (await sdkRead(cluster, output)).at(-1)!;
      expect(written.at(-1)!.offset).toBeGreaterThan(lastCommitted.offset);
    });
    await cluster.crash(leader!, async () => {
      await writeRounds(20);
      await untilCounted();
    });

    // An instance without local state restores its counts from the changelog.
    await stopStreams();
    await startStreams("second");
    await writeRounds(10);
    await untilCounted();
  });
}
