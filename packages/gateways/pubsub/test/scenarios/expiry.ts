// The expiry of unacked messages.

import { expect, test } from "vitest";
import { topicOf } from "../driver.ts";
import { idOf, type Scene, textsOf } from "./scene.ts";

export function expiryScenarios(scene: Scene): void {
  const { stage } = scene;
  const minutes = (count: number) => ({ messageRetentionDuration: { seconds: 60 * count } });
  const jump = (count: number) => {
    for (const node of ["n1", "n2", "n3"]) stage.world.node(node).clock.jump(60_000 * count);
    // The nodes follow a leap once they have compared their clocks.
    return scene.pass(2_000);
  };

  test("unacked messages expire after the longer of the subscription's and the topic's retention", async () => {
    const [topic, lasting] = [await scene.topic(), await scene.topic(minutes(60))];
    const adopted = topicOf(stage.name("adopted"));
    await stage.run(stage.varve.admin.createTopics([{ name: idOf(adopted), partitions: 1 }]));
    await scene.call("CreateTopic", { name: adopted });
    const subscribe = (to: string) => scene.subscribe(to, { ...minutes(10), ackDeadlineSeconds: 600 });
    const [abandoned, sought] = [await subscribe(topic), await subscribe(topic)];
    const [ofLasting, ofAdopted] = [await subscribe(lasting), await subscribe(adopted)];
    const patient = await scene.subscribe(topic);
    for (const to of [topic, lasting, adopted]) await scene.publish(to, ["old", "older"]);
    expect(textsOf(await scene.pull(abandoned, 1))).toEqual(["old"]);
    await jump(6);
    await scene.publish(topic, ["young"]);
    await scene.call("Seek", { subscription: sought, time: { seconds: 1 } });
    await jump(5);
    await scene.pass(65_000);
    expect(await scene.take(abandoned)).toEqual(["young"]);
    expect((await stage.run(stage.varve.admin.queues.describe(`pubsub.test.${idOf(abandoned)}`))).counts.depth).toBe(0);
    for (const kept of [sought, patient]) expect(await scene.take(kept)).toEqual(["old", "older", "young"]);
    for (const kept of [ofLasting, ofAdopted]) expect(await scene.take(kept)).toEqual(["old", "older"]);
    expect(stage.logs()).toContainEqual(expect.objectContaining({ level: "warn", subscription: abandoned, before: 2 }));
  });
}
