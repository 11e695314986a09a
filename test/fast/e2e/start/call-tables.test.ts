// Runs the right-hand columns of docs/from-kafkajs.md and docs/from-bullmq.md, row by row, against a real broker.

import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { exampleAddress } from "../../../support/examples.ts";
import { startServer } from "../../../support/processes/server-process.ts";
import { typeCheck, writeProject } from "./example-project.ts";

/** The program waits for `handle` to get `records` records before it runs the row that contains `waitBefore`. */
function programOf(page: string, records: number, waitBefore: string): string {
  const text = readFileSync(new URL(`../../../../docs/${page}`, import.meta.url), "utf8");
  const rows = text.split("`@varve/client` |\n|---|---|\n")[1]!.split("\n\n")[0]!.split("\n");
  const calls = rows.map((row) => /\| `([^`]+)` \|$/.exec(row)![1]!);
  return `
    import { type ConsumerRecord, connect } from "@varve/client";
    const handled = Promise.withResolvers<void>();
    let count = 0;
    function handle(record: ConsumerRecord): void {
      console.log(record.text());
      if (++count === ${records}) handled.resolve();
    }
    ${calls.map((call) => (call.includes(waitBefore) ? `await handled.promise; ${call};` : `${call};`)).join("\n")}
  `;
}

test("the calls compile, and run without a warning", async ({ signal }) => {
  const server = await startServer();
  onTestFinished(async () => void (await server.stop()));
  const cwd = writeProject({
    "kafkajs.ts": programOf("from-kafkajs.md", 4, "varve.consume").replace(exampleAddress, server.address),
    "bullmq.ts": programOf("from-bullmq.md", 6, "queues.describe").replace(exampleAddress, server.address),
  });
  expect(typeCheck(cwd)).toEqual({ output: "", status: 0 });

  const run = async (file: string) => {
    const { stdout, stderr } = await promisify(execFile)(process.execPath, [file], { cwd, env: {}, signal });
    return { lines: stdout.trim().split("\n").sort(), stderr };
  };
  expect(await Promise.all([run("kafkajs.ts"), run("bullmq.ts")])).toEqual([
    { lines: ["12", "12", "9", "9"], stderr: "" },
    { lines: ["50", "later", "once", "ping", "report", "sent", "urgent", '{"to":"ada"}'], stderr: "" },
  ]);
});
