// Jobs that are encoded without a client and sent later, and queues with a codec.

import { defineQueue, type EncodedJob, InvalidValueError, type ValueCodec } from "@varve/client";
import { fakeJob } from "@varve/testing";
import { afterEach, expect, test, vi } from "vitest";
import { z } from "zod";
import { queueWorld } from "./queue-world.ts";

const jobs = { mail: z.object({ to: z.string() }), count: { data: z.array(z.string()), result: z.number() }, tick: {} };
const definition = defineQueue("q", { jobs });

afterEach(() => void vi.restoreAllMocks());

test("an encoded job survives JSON, and runs with its options after a send or a commit", async () => {
  await using world = await queueWorld();
  const startMs = world.nowMs();
  const now = vi.spyOn(Date, "now").mockReturnValue(startMs);
  const options = { id: "m-1", key: "c42", priority: 3, delayMs: 60_000, expiresInMs: 600_000, headers: { a: "b" } };
  const encoded = [await definition.encode("mail", { to: "ada" }, options), await definition.encode("tick")];
  now.mockRestore();
  const [mail, tick]: EncodedJob[] = JSON.parse(JSON.stringify(encoded));
  expect([mail, tick]).toStrictEqual(encoded);
  expect(mail!.jobOptions).toEqual({
    jobId: "m-1",
    priority: 3,
    deliverAt: startMs + 60_000,
    expiresAt: startMs + 600_000,
  });

  const queue = world.varve.queue(definition);
  const ran: object[] = [];
  void queue.work({
    mail: ({ id, data, raw }) => ran.push({ id, data, key: raw.keyText(), priority: raw.priority, a: raw.header("a") }),
    tick: ({ name }) => ran.push({ name }),
  });
  await world.cluster.pass(40_000);
  await world.run(world.varve.send("q", tick!));
  await world.run(world.varve.transaction((tx) => tx.send("q", mail!)));
  await world.cluster.pass(10_000);
  expect(ran).toEqual([{ name: "tick" }]);
  await world.cluster.pass(15_000);
  expect(ran[1]).toEqual({ id: "m-1", data: { to: "ada" }, key: "c42", priority: 3, a: "b" });
  expect(world.warnings).toEqual([]);
});

test("a Date becomes a number, and changing a record leaves the next one intact", async () => {
  const first = await definition.encode("tick", null, { deliverAt: new Date(Date.UTC(2040, 0)) });
  expect(first.jobOptions).toStrictEqual({ deliverAt: Date.UTC(2040, 0) });
  (first.headers as unknown[]).length = 0;
  expect((await definition.encode("tick")).headers).toContainEqual(["varve.job.name", "tick"]);
});

test.each([
  [{ tx: {} }, "pass the encoded record to tx.send"],
  [{ signal: new AbortController().signal }, "encode has no option signal"],
  [{ delay: 5 }, "encode has no option delay"],
  [{ priority: 256 }, "priority is 256"],
  [{ id: "" }, "1 to 255 bytes"],
  [{ delayMs: -1 }, "delayMs is -1"],
  [{ delayMs: 1, deliverAt: 1 }, "either delayMs or deliverAt"],
  [{ expiresInMs: 0 }, "could never run"],
  [{ delayMs: 2_000, expiresInMs: 1_000 }, "could never run"],
  [{ retry: { attempts: 0 } }, "attempts"],
  [{ key: 7 }, "a record's key is number"],
  [{ headers: { a: 7 } }, 'header "a" is number'],
])("encode rejects the options %j", async (options, message) => {
  await expect(definition.encode("tick", null, options as object)).rejects.toThrow(message);
});

test("encode rejects an unknown name and invalid data, as do its types", async () => {
  // @ts-expect-error no such job
  await expect(definition.encode("male", { to: "ada" })).rejects.toThrow('no job named "male"');
  // @ts-expect-error not the job's data
  await expect(definition.encode("mail", { to: 7 })).rejects.toThrow(InvalidValueError);
});

test("a fake job still takes fields that encode would reject", async () => {
  const job = await fakeJob(definition, { name: "mail", data: { to: "ada" }, deliveryCount: 2, expiresInMs: 0 });
  expect(job).toMatchObject({ data: { to: "ada" }, deliveryCount: 2 });
});

function reversingCodec(topics: Set<string> = new Set()): ValueCodec {
  return {
    async encode(value, { topic }) {
      topics.add(topic);
      return new TextEncoder().encode(JSON.stringify(value)).reverse();
    },
    decode: async (bytes) => JSON.parse(new TextDecoder().decode(bytes.toReversed())),
  };
}

test("a codec stores the data and results of jobs and flows", async () => {
  await using world = await queueWorld();
  const topics = new Set<string>();
  const coded = defineQueue("q", { jobs, codec: reversingCodec(topics) });
  const queue = world.varve.queue(coded);
  const flow = await world.run(
    queue.addFlow({ name: "count", data: [], children: [{ name: "count", data: ["a", "b"] }] }),
  );
  const { jobs: listed } = await world.run(queue.jobs());
  expect(listed[1]).toMatchObject({ data: ["a", "b"] });
  expect(listed[1]!.record.text()).toBe(']"b","a"[');
  void queue.work({
    count: async (job) => job.data.length + 10 * Number((await job.children())[0]?.result ?? 0),
  });
  expect(await world.run(flow.result())).toBe(20);
  expect(await world.run(queue.job(flow.ref).result())).toBe(20);
  expect(await world.run(world.varve.job("q", flow.position).status())).toMatchObject({
    result: new TextEncoder().encode("02"),
  });
  expect([...topics]).toEqual(["q", "q.results"]);
  expect((await coded.encode("count", ["x"])).value).toEqual(new TextEncoder().encode(']"x"['));
  expect(await fakeJob(coded, { name: "count", data: ["x"] })).toMatchObject({ data: ["x"] });
});

test("a codec also stores the results of a queue without schemas", async () => {
  await using world = await queueWorld();
  const queue = world.varve.queue("q", { codec: reversingCodec() });
  void queue.work({ echo: (job) => job.data, nothing() {} });
  const echo = await world.run(queue.add("echo", "secret"));
  expect(await world.run(echo.result())).toBe("secret");
  expect(await world.run(world.varve.job("q", echo.position).status())).toMatchObject({
    result: new TextEncoder().encode('"terces"'),
  });
  expect(await world.run((await world.run(queue.add("nothing"))).result())).toBeUndefined();
});

test("a codec without its functions is rejected", () => {
  expect(() => defineQueue("q", { codec: {} as ValueCodec })).toThrow("it needs the functions encode and decode");
});
