import type { Logger } from "@varve/runtime";
import { expect, test } from "vitest";
import { IgnoredOptions } from "../src/ignored-options.ts";

function recording() {
  const lines: unknown[] = [];
  const logger = { warn: (_: string, fields: unknown) => lines.push(fields) } as unknown as Logger;
  return { lines, options: new IgnoredOptions(logger) };
}

test("an ignored option is logged once for each protocol and kind", () => {
  const { lines, options } = recording();
  options.warn("amqp", "queue argument", "x-queue-mode");
  options.warn("amqp", "queue argument", "x-queue-mode");
  options.warn("amqp", "exchange argument", "x-queue-mode");
  expect(lines).toEqual([
    { protocol: "amqp", kind: "queue argument", option: "x-queue-mode" },
    { protocol: "amqp", kind: "exchange argument", option: "x-queue-mode" },
  ]);
});

test("endless names fill neither the log nor another protocol's share", () => {
  const { lines, options } = recording();
  for (let at = 0; at < 1_000; at += 1) options.warn("amqp", "queue argument", `x-${at}`);
  options.warn("sqs", "attribute", "Policy");
  expect(lines).toHaveLength(257);
});
