// A FIFO queue whose topic gains partitions.

import { expect, test } from "vitest";
import { bodiesOf, fifo, inGroup, startScene } from "./scene.ts";

const { stage, world, newQueue } = await startScene();
const groups = Array.from({ length: 12 }, (_, at) => `g${at}`);

test("a short poll gets a moved group's message as soon as its earlier one is deleted", async () => {
  const queue = await newQueue({ ...fifo, VisibilityTimeout: "600" });
  const [held, ...others] = groups.slice(0, 6);
  await queue.send("old", inGroup("old", held));
  const [old] = await queue.receive();
  await stage.run(stage.varve.admin.createPartitions(queue.name, 50));
  await queue.send("new", inGroup("new", held));
  expect(await queue.receive({ WaitTimeSeconds: 5 })).toEqual([]);
  for (const group of others) {
    await queue.send(group, inGroup(group, group));
    expect(bodiesOf(await queue.receive())).toEqual([group]);
  }
  await queue.remove(old);
  expect(bodiesOf(await queue.receive({ WaitTimeSeconds: 2 }))).toEqual(["new"]);
});

test("groups keep their order through growths, while batches are given back", async () => {
  const queue = await newQueue({ ...fifo, VisibilityTimeout: "600" });
  const deleted = new Map(groups.map((group) => [group, [] as number[]]));
  let receives = 0;
  const consume = async () => {
    const messages = await queue.receive({ WaitTimeSeconds: 1 });
    receives += 1;
    for (const [at, message] of messages.entries()) {
      const { Body, ReceiptHandle, Attributes } = message;
      if (at > receives % 10) await queue.call("ChangeMessageVisibility", { ReceiptHandle, VisibilityTimeout: 0 });
      else await queue.remove(message).then(() => deleted.get(Attributes.MessageGroupId).push(Number(Body)));
    }
    return messages.length;
  };
  const steps = Array.from({ length: 12 }, (_, step) => step);
  const counts = { 2: 2, 4: 3, 7: 4, 10: 6 };
  for (const step of steps) {
    if (step in counts) await stage.run(stage.varve.admin.createPartitions(queue.name, counts[step]));
    for (const group of groups) await queue.send(String(step), inGroup(`${group}-${step}`, group));
    await consume();
  }
  await world.runFor(1_000);
  while ((await consume()) + (await consume()) > 0);
  for (const group of groups) expect(deleted.get(group)).toEqual(steps);
});
