// A queue's codec, on the results of its steps and the data of its events.

import { defineQueue } from "@varve/client";
import { expect, test } from "vitest";
import { stepWorld } from "./step-world.ts";

test("a codec encodes each result and event, so that none is stored as plain text", async () => {
  const subjects = new Set<string>();
  const flip = (bytes: Uint8Array) => bytes.map((byte) => byte ^ 0xff);
  const codec = {
    async encode(value: unknown, { topic }) {
      subjects.add(topic);
      return flip(new TextEncoder().encode(JSON.stringify(value)));
    },
    decode: (bytes: Uint8Array) => JSON.parse(new TextDecoder().decode(flip(bytes))),
  };
  await using world = await stepWorld({ options: { codec } });
  const { varve, run } = world;
  world.work(async (job) => [
    await job.step("charge", () => "secret charge"),
    await job.waitFor("shipped"),
    await job.waitFor("signed"),
  ]);
  const job = await world.add("a");
  await world.pass(1_000);
  await run(job.notify("shipped", "secret parcel"));
  await run(varve.send("q", await defineQueue("q", { steps: true, codec }).encodeEvent("a", "signed", "secret name")));
  const values = ["secret charge", "secret parcel", "secret name"];
  expect(await run(job.result())).toEqual(values);
  expect((await run(job.steps())).map(({ result }) => result)).toEqual(values);
  expect([...subjects].sort()).toEqual(["q.events", "q.results", "q.steps"]);

  const records = await run(Array.fromAsync(varve.consume("q", { from: "earliest", until: "end" })));
  const fields = records.flatMap(({ value, headers }) => [value, ...headers.map((header) => header.value)]);
  expect(fields.map((field) => new TextDecoder().decode(field ?? undefined)).join()).not.toContain("secret");
  const [withoutCodec] = await run(varve.job("q", { jobId: "a" }).steps());
  expect(codec.decode(withoutCodec!.result as Uint8Array)).toBe("secret charge");
});
