// Seeks to a time and to snapshots.

import { expect, test } from "vitest";
import { idOf, type Scene } from "./scene.ts";

export function seekScenarios(scene: Scene): void {
  const { stage } = scene;
  const snapshotName = () => `projects/test/snapshots/${stage.name("snapshot")}`;
  const timeOf = (ms: number) => ({ seconds: Math.floor(ms / 1_000), nanos: (ms % 1_000) * 1e6 });
  const nowMs = () => stage.world.node("n1").ports.clock.wallMs();

  test("a seek to a time acks earlier messages, and delivers later ones again", async () => {
    const { topic, subscription } = await scene.backlog(["a"]);
    await scene.pass(1_000);
    await scene.publish(topic, ["b"]);
    const [, b] = await scene.pull(subscription);
    await scene.ack(subscription, [b!]);
    await scene.call("Seek", { subscription, time: b!.message.publishTime });
    expect(await scene.take(subscription)).toEqual(["b"]);
    await scene.publish(topic, ["purged"]);
    await scene.call("Seek", { subscription, time: timeOf(nowMs() + 1e9) });
    await scene.publish(topic, ["c"]);
    expect(await scene.take(subscription)).toEqual(["c"]);
  });

  test("a snapshot restores exactly what was unacked, in any subscription of its topic", async () => {
    const { topic, subscription } = await scene.backlog(["a", "b", "c", "d", "e"]);
    const [a, , c, , e] = await scene.pull(subscription);
    await scene.ack(subscription, [a!, c!, e!]);
    const snapshot = snapshotName();
    expect(await scene.call("CreateSnapshot", { name: snapshot, subscription })).toMatchObject({ topic });
    await scene.publish(topic, ["f"]);
    for (const seeking of [subscription, await scene.subscribe(topic)]) {
      await scene.call("Seek", { subscription: seeking, snapshot });
      expect(await scene.take(seeking)).toEqual(["b", "d", "f"]);
    }
    const stranger = (await scene.backlog([])).subscription;
    expect(await scene.outcome("Seek", { subscription: stranger, snapshot })).toMatch(/^FAILED_PRECONDITION/);
    expect((await scene.call("ListTopicSnapshots", { topic })).snapshots).toEqual([snapshot]);
    await scene.call("DeleteSnapshot", { snapshot });
    expect((await scene.call("ListSnapshots", { project: "projects/test" })).snapshots).toEqual([]);
  });

  test("a snapshot keeps its messages from retention until it expires", async () => {
    const { admin } = stage.varve;
    const topic = await scene.topic();
    await stage.run(admin.alterConfigs(idOf(topic), { set: { "retention.ms": 1_000, "segment.ms": 500 } }));
    const subscription = await scene.subscribe(topic);
    await scene.publish(topic, ["before"]);
    await scene.take(subscription);
    await scene.pass(1_000);
    await scene.publish(topic, ["kept"]);
    const name = snapshotName();
    await scene.call("CreateSnapshot", { name, subscription });
    await scene.take(subscription);
    await scene.pass(20_000);
    expect(await stage.stored(idOf(topic), "")).toEqual(["kept"]);
    const snapshot = { name, expireTime: timeOf(nowMs()) };
    await scene.call("UpdateSnapshot", { snapshot, updateMask: { paths: ["expire_time"] } });
    await scene.pass(80_000);
    expect(await scene.outcome("GetSnapshot", { snapshot: name })).toMatch(/^NOT_FOUND/);
    expect(await stage.stored(idOf(topic), "")).toEqual([]);
  });
}
