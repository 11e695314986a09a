// The watchdog ends a seed that spins or waits forever, but not one that is only kept off the CPU.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";

async function watched(run: string, limits: object) {
  const script = `import("${new URL("watchdog.ts", import.meta.url)}")
    .then(({ startWatchdog }) => startWatchdog(${JSON.stringify(limits)})(async () => { ${run} }))`;
  const child = spawn(process.execPath, ["--eval", script], { stdio: ["ignore", "ignore", "pipe"] });
  const [stderr, [code, signal]] = await Promise.all([text(child.stderr), once(child, "exit")]);
  return { stderr, code, signal };
}

test("an endless loop is killed", async () => {
  expect(await watched("for (;;);", { cpuMsMax: 100, idleMsMax: 100_000 })).toMatchObject({
    signal: "SIGKILL",
    stderr: "the seed used 100 ms of CPU time and did not end\n",
  });
});

test("a promise that never settles is killed", async () => {
  expect(await watched("await new Promise(() => {});", { cpuMsMax: 100_000, idleMsMax: 100 })).toMatchObject({
    signal: "SIGKILL",
    stderr: "the seed was idle for 100 ms and did not end\n",
  });
});

test("time off the CPU does not count", async () => {
  const blocked = "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 4_000);";
  expect(await watched(blocked, { cpuMsMax: 3_000, idleMsMax: 100 })).toEqual({ stderr: "", code: 0, signal: null });
});
