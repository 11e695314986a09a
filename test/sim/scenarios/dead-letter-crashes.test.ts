// A dead letter is stored once, wherever in its write a node fails.

import { expect, test } from "vitest";
import { inJobWorld, type JobWorld } from "./job-world.ts";

const set = { "share.expired.dead.letter": "true", "errors.deadletterqueue.topic.name": "dead" };
/** A network hop or a disk operation takes about 0.01 ms. */
const faultDelaysMs = Array.from({ length: 14 }, (_, step) => (step + 1) / 20);

async function createLetterTopic({ varve, run }: JobWorld, replicationFactor = 3): Promise<void> {
  await run(varve.admin.createTopic({ name: "dead", partitions: 2, replicationFactor }));
  await run(varve.admin.queues.configure("g", { set }));
}

async function lettersOf({ cluster, varve, run }: JobWorld): Promise<string[]> {
  const read = async () => {
    const values: string[] = [];
    for await (const record of varve.consume("dead", { from: "earliest", until: "end" })) values.push(record.text());
    return values.sort();
  };
  await cluster.drained("g");
  return run(read());
}

test("an expired job has one dead letter if all nodes lose power right after it is stored", () =>
  inJobWorld({ brokers: 3 }, async (world) => {
    const { cluster, varve, run } = world;
    const nodes = [1, 2, 3];
    await createLetterTopic(world);
    const killAtLetter = async () => {
      for await (const _letter of varve.consume("dead", { from: "earliest" })) {
        for (const node of nodes) cluster.kill(node, "power");
        return;
      }
    };
    const killed = killAtLetter();
    await run(varve.send("t", { value: "x" }, { expiresInMs: 3_000 }));
    await run(varve.admin.queues.describe("g"));
    await run(killed);
    await Promise.all(nodes.map((node) => cluster.restart(node)));
    await cluster.pass(10_000);
    expect(await lettersOf(world)).toEqual(["x"]);
  }));

test.each([
  ["t", "killed"],
  ["t", "paused"],
  ["dead", "killed"],
  ["dead", "paused"],
])("a rejected job has one dead letter whenever the leader of %s is %s", (topic, fault) =>
  inJobWorld({ brokers: 3 }, async (world) => {
    const { cluster, varve, run, work } = world;
    await createLetterTopic(world);
    let rejecting = Promise.withResolvers<void>();
    await work((job) => {
      rejecting.resolve();
      return job.reject("no");
    });
    for (const delayMs of faultDelaysMs) {
      const leader = (await run(varve.admin.describeTopic(topic))).partitions[0]!.leader!;
      rejecting = Promise.withResolvers();
      const sent = varve.send("t", { partition: 0, value: String(delayMs) });
      await run(rejecting.promise);
      await cluster.pass(delayMs);
      if (fault === "killed") await cluster.restart(leader);
      else cluster.pause(leader, 8_000);
      await cluster.pass(10_000);
      await run(sent);
      await cluster.drained("g");
    }
    expect(await lettersOf(world)).toEqual(faultDelaysMs.map(String).sort());
  }),
);

test("a new letter goes to another partition while its own is offline", () =>
  inJobWorld({ brokers: 3 }, async (world) => {
    const { cluster, varve, run, work } = world;
    await createLetterTopic(world, 1);
    const leader = (await run(varve.admin.describeTopic("dead"))).partitions[0]!.leader!;
    await cluster.stop(leader);
    await work((job) => job.reject("no"));
    await run(varve.send("t", { partition: 0, value: "x" }));
    await cluster.drained("g");
    await cluster.restart(leader);
    expect(await lettersOf(world)).toEqual(["x"]);
  }));
