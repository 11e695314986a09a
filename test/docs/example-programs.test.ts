// Runs the programs in examples/ that the guides link to. Each must exit by itself.

import { join } from "node:path";
import { expect, test } from "vitest";
import { runProgram, startExampleNode } from "./example-node.ts";
import { root } from "./programs.ts";

async function linesOf(file: string, signal: AbortSignal): Promise<string[]> {
  await using node = await startExampleNode();
  return (await runProgram(join(root, "examples", file), node, signal)).lines;
}

test("notification-queue.ts retries, delays and dead-letters", async ({ signal }) => {
  const lines = await linesOf("notification-queue.ts", signal);
  expect(lines.filter((line) => !line.includes("ada@"))).toEqual([
    "to grace@example.com: welcome (attempt 2)",
    "to grace@example.com: your order has shipped (attempt 1)",
    "dead letter to no address: not an e-mail address",
  ]);
  expect(lines).toContain("to ada@example.com: your trial ends soon (attempt 1)");
});

test("request-reply.ts gets replies and a remote error", async ({ signal }) => {
  expect(await linesOf("request-reply.ts", signal)).toEqual([
    "tea costs 4",
    "coffee costs 5",
    "the server says: we do not sell cake",
  ]);
});

test("payments.ts settles each payment once", async ({ signal }) => {
  const lines = await linesOf("payments.ts", signal);
  expect(lines.sort()).toEqual(["alan received 12", "declined: the account is closed", "grace received 30"]);
});
