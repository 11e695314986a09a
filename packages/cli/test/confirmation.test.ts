// The confirmation prompt.

import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { failureOf } from "../src/failures/failure.ts";
import { isConfirmed } from "../src/prompts/confirmation.ts";

const unhurried = new AbortController().signal;

function answered(keys: string, isTTY = true, signal = unhurried): Promise<boolean> {
  const [stdin, stderr] = [new PassThrough(), new PassThrough()].map((stream) => Object.assign(stream, { isTTY }));
  const streams = { stdin, stderr } as unknown as Parameters<typeof isConfirmed>[1];
  const answer = isConfirmed("Delete it?", streams, signal);
  stdin!.write(keys);
  return answer;
}

test.each([
  ["y\r", true],
  [" YES \r", true],
  ["\r", false],
  ["yesterday\r", false],
])("%j is %s", async (keys, isYes) => {
  expect(await answered(keys)).toBe(isYes);
});

test("without a terminal, nothing is confirmed", async () => {
  expect(await answered("y\r", false)).toBe(false);
});

test.each([
  ["Ctrl-C", "\u0003", unhurried],
  ["Ctrl-D", "\u0004", unhurried],
  ["a signal", "", AbortSignal.abort()],
])("%s ends the command as an interruption, without a stack", async (_, keys, signal) => {
  const error = await answered(keys, true, signal).catch((error: unknown) => error);
  expect(failureOf(error, "reset")).toMatchObject({ exitCode: 130, message: "interrupted; nothing was done" });
});
