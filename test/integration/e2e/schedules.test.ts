// Runs the `varve schedule` commands against a real broker.

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { afterAll, expect, test } from "vitest";
import { startServer, varve } from "../../support/processes/server-process.ts";

const server = await startServer();
afterAll(async () => void (await server.stop()));

async function node(...args: string[]): Promise<string> {
  const options = { cwd: import.meta.dirname, env: { NO_COLOR: "1", VARVE_BOOTSTRAP: server.address } };
  return (await promisify(execFile)(process.execPath, args, options)).stdout.trim();
}

test("the commands manage a schedule", async () => {
  await node(varve, "topic", "create", "reports");
  const schedule = (line: string) => node(varve, "schedule", ...line.split(" "));
  const times = "--every 1h --start 2100-01-01T00:30:00Z";
  expect(await schedule(`upsert s ${times} -t reports -k k -H a=b --priority -5 --missed all --limit 3`)).toMatch(
    /^s created; next tick Fri 2100-01-01 00:30:00 UTC \(in \d+d/,
  );
  expect(JSON.parse(await schedule("ls --format json"))).toMatchObject([
    { everyMs: 3_600_000, record: { key: "k", value: "", headers: [["a", "b"]] }, priority: -5, catchUpMax: 100 },
  ]);
  expect(await schedule(`preview ${times} -n 2`)).toContain("2100-01-01 01:30:00");
  expect(await schedule("run s")).toMatch(/^s wrote to reports-\d+ at offset \d$/);
  expect(await schedule("pause s")).toBe("s paused");
  expect(await schedule("rm s --yes")).toBe("s deleted");
  await expect(schedule("resume s")).rejects.toThrow("there is no schedule s");
});
