// The fake records and jobs of @varve/testing.

import { AckError, InvalidValueError, Job, type JobOf, type RecordOf, topic } from "@varve/client";
import { fakeJob, fakeRecord } from "@varve/testing";
import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";

const orders = topic("orders", z.object({ total: z.number().default(5) }));

test("a fake record is what a consumer would get", async () => {
  const plain = await fakeRecord("mail", { key: "k", value: "hello", headers: { a: "b" }, partition: 2, offset: 7 });
  expect([plain.keyText(), plain.text(), plain.header("a")]).toEqual(["k", "hello", "b"]);
  expect(plain).toMatchObject({ topic: "mail", partition: 2, offset: 7 });
  const typed: RecordOf<typeof orders> = await fakeRecord(orders, { value: {} });
  expect([typed.value, typed.text()]).toEqual([{ total: 5 }, "{}"]);
});

test("a wrong value fails to compile, and is rejected", async () => {
  // @ts-expect-error
  await expect(fakeRecord(orders, { value: { total: "9" } })).rejects.toThrow(InvalidValueError);
  // @ts-expect-error
  await expect(fakeJob("mail", { value: { total: 9 } })).rejects.toThrow("only a typed topic encodes values");
});

test("a fake job records its acks, and rejects a second one like a real job", async () => {
  const job = await fakeJob(orders, { value: { total: 9 }, deliveryCount: 3, jobId: "o-1", priority: 4 });
  expectTypeOf(job).toExtend<JobOf<typeof orders>>();
  expect([job.id, job.priority]).toEqual(["o-1", 4]);
  await job.release({ delayMs: 50, cause: new Error("busy") });
  await expect(job.accept()).rejects.toThrow(AckError);
  expect([job.deliveryCount, job.acks]).toEqual([3, [{ kind: "release", delayMs: 50, cause: "busy" }]]);
  const plain = await fakeJob("mail", { value: null });
  await Promise.all([plain.accept(), plain.accept()]);
  expect(plain).toBeInstanceOf(Job);
  expect(plain.acks).toEqual([{ kind: "accept" }, { kind: "accept" }]);
});

test("a test can abort a fake job", async () => {
  const job = await fakeJob(orders, { value: {} });
  expect(job.signal.aborted).toBe(false);
  job.abort("lock lost");
  expect(job.signal.reason).toBe("lock lost");
});

test("a fake job records its progress and result", async () => {
  const reports = topic("reports", z.string(), { result: z.url() });
  const job = await fakeJob(reports, { value: "2026", keepResult: true });
  job.progress({ percent: 50 });
  await job.accept("https://example.com/2026");
  expect(job.progressUpdates).toEqual([{ percent: 50 }]);
  expect(job.acks).toEqual([{ kind: "accept", result: "https://example.com/2026" }]);
  await job.accept("no URL");
  expect(job.acks[1]).toMatchObject({ result: { message: expect.stringContaining("Invalid URL") } });
});
