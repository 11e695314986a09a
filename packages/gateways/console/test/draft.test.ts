// The record that the produce dialog sends.

import type { LogRecord } from "@varve/rest-api";
import { expect, test } from "vitest";
import { type Draft, draftOf, envelopeOf } from "../src/page/messages/draft.ts";

const sent = (typed: Partial<Draft>, original?: LogRecord) =>
  envelopeOf({ ...draftOf(original), ...typed }, "t", original);

test("an empty value is empty text, unless it is a tombstone", () => {
  expect([sent({}), sent({ key: "k", valueForm: "Tombstone" })]).toEqual([{ value: "" }, { key: "k", value: null }]);
});

test("a copy keeps its bytes, but not the headers that would make a queue skip it", () => {
  const kept = [
    ["a", null],
    ["b", { b64: "/w==" }],
    ["c", " two\nlines "],
  ] as const;
  const original: LogRecord = {
    ...{ topic: "t", partition: 1, offset: 2, timestamp: 3, key: "\0\0\0\u001d", value: { b64: "AP8=" } },
    headers: [...kept, ["varve.job.id", "j"], ["varve.expires.at", "5"], ["varve.queue.group", "q"]],
  };
  expect(sent({}, original)).toEqual({ key: { b64: "AAAAHQ==" }, value: { b64: "AP8=" }, headers: kept, partition: 1 });
  expect(sent({ headers: "a=\nc=new" }, original).headers).toEqual([
    ["a", null],
    ["c", "new"],
  ]);
});

test("the job options are sent, and a duration without a unit is rejected", () => {
  expect(sent({ delay: "2s", expiry: "1m", jobId: "j", priority: "-3", keepResult: "yes" })).toEqual({
    value: "",
    delayMs: 2_000,
    expiresInMs: 60_000,
    jobId: "j",
    priority: -3,
    keepResult: true,
  });
  expect(() => sent({ expiry: "10" })).toThrow("the expiry must be a duration");
});

test("a resent tick does not pass for its schedule's", () => {
  const headers = ["varve.schedule", "varve.schedule.tick", "tenant"].map((name) => [name, "1"]);
  expect(draftOf({ key: null, value: "v", headers }).headers).toBe("tenant=1");
});

const stored = { topic: "t", partition: 3, offset: 0, timestamp: 0, key: "k", value: "a\r\nb\nc\r\n", headers: [] };

test("a header's value keeps its spaces", () => {
  expect(sent({ headers: " pad = x " }).headers).toEqual([["pad", " x "]]);
});

test("an edited copy keeps its line ends", () => {
  expect(sent({ value: "A\nb\nc\nd" }, stored).value).toBe("A\r\nb\nc\r\nd");
});

test("a copy keeps its partition, unless its key, its job id or its topic places it", () => {
  expect(sent({}, stored).partition).toBe(3);
  expect(sent({ partition: "0" }, stored).partition).toBe(0);
  expect(sent({ key: "other" }, stored).partition).toBeUndefined();
  expect(sent({ jobId: "j" }, stored).partition).toBeUndefined();
  expect(sent({}, { ...stored, topic: "t.dlq" }).partition).toBeUndefined();
});
