// Queues that share the topic `amqp.temporary`.

import { RecordReader } from "@varve/record";
import { expect, test, vi } from "vitest";
import { getAll, sendAll, single } from "../../../packages/gateways/exchanges/test/scenarios/steps.ts";
import { inExchangesWorld } from "../../../packages/gateways/exchanges/test/scenarios/world.ts";
import { numbered } from "./steps.ts";

test("a broadcast to 40 temporary queues decodes each copy a few times, not once per queue", () =>
  inExchangesWorld(single, async ({ open, run, pass, varve }) => {
    const client = await open(1);
    await run(client.exchange("all", "fanout"));
    const join = async (queue: string) => {
      await client.queue(queue, { isAutoDelete: true });
      await client.bind("all", queue);
      return client.consume(queue);
    };
    const consumers = await run(Promise.all(numbered("q", 40).map(join)));
    using decodes = vi.spyOn(RecordReader.prototype, "headers");
    const texts = numbered("m", 10);
    for (const text of texts) await run(client.publish("all", "", text));
    await pass(1_000);
    for (const consumer of consumers) expect(consumer.texts).toEqual(texts);
    expect(decodes.mock.calls.length).toBeLessThan(4 * 400);
    // A record serves 32 queues, so each message has two, and a queue skips one of them.
    const [{ groupId }] = (await run(varve.admin.queues.list())) as [{ groupId: string; memberCount: number }];
    expect((await run(varve.admin.queues.describe(groupId))).counts).toMatchObject({ accepted: 10, filtered: 10 });
  }));

test("a temporary queue finds its urgent message behind other queues' records", () =>
  inExchangesWorld(single, async ({ open, run }) => {
    const client = await open(1);
    await run(client.queue("q", { isAutoDelete: true }, { "x-max-priority": 5n }));
    await run(client.queue("other", { isAutoDelete: true }));
    const padding = "x".repeat(100_000);
    for (const text of numbered("m", 4)) {
      await run(sendAll(client, "q", [text + padding]));
      await run(sendAll(client, "other", [padding, padding, padding]));
    }
    await run(sendAll(client, "q", ["urgent"], { properties: { priority: 5 } }));
    const texts = (await run(getAll(client, "q"))).map((text) => text.replace(padding, ""));
    expect(texts).toEqual(["urgent", ...numbered("m", 4)]);
  }));

test("a job that was read under an earlier filter is not lost when its record is read again", () =>
  inExchangesWorld(single, async ({ run, varve, kill, start }) => {
    const filterBy = (equals: string) => ({ set: { "share.filter": JSON.stringify({ header: "to", equals }) } });
    await run(varve.admin.createTopic({ name: "jobs", partitions: 1 }));
    await run(varve.admin.queues.configure("g", filterBy("a")));
    await run(varve.send("jobs", [{ value: "for a", headers: { to: "a" } }]));
    const { jobs } = varve.raw;
    const take = () => run(jobs.take("g", "jobs", { limit: 1, waitMs: 1_000, from: "earliest", isPrepared: true }));
    await run(jobs.acknowledge("g", [(await take())[0]!.location], { kind: "return" }));
    await run(varve.admin.queues.configure("g", filterBy("b")));
    kill(1);
    await start(1);
    await run(varve.admin.queues.describe("g"));
    expect((await take()).map(({ record }) => record.text())).toEqual(["for a"]);
  }));
