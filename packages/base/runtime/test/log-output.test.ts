// Log output with a stalled reader or a full disk.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished, test, vi } from "vitest";
import { LogOutput } from "../src/node/log-output.ts";

/**
 * What `writeSync` does from its next call on: takes so many bytes, or fails with that code. Then
 * it takes everything.
 */
const results = vi.hoisted((): (number | string)[] => []);
const written = vi.hoisted((): string[] => []);
const write = vi.hoisted(() => vi.fn());

vi.mock("node:fs", async (load) => ({
  ...(await load<typeof import("node:fs")>()),
  write,
  writeSync: (_descriptor: number, bytes: Buffer, from: number) => {
    const result = results.shift() ?? bytes.length - from;
    if (typeof result === "string") throw Object.assign(new Error(`${result}: write`), { code: result });
    written.push(bytes.toString("utf8", from, from + result));
    return result;
  },
}));

const imported = `import { LogOutput } from ${JSON.stringify(new URL("../src/node/log-output.ts", import.meta.url).href)};`;

test("a stalled reader does not block the event loop, and excess lines are dropped", async () => {
  const program = `
    ${imported}
    const output = new LogOutput(1);
    const line = "x".repeat(999) + "\\n";
    let turns = 0;
    const timer = setInterval(() => {
      for (let at = 0; at < 1_000; at++) output.write(line);
      if (++turns < 30) return;
      clearInterval(timer);
      process.stderr.write("turned");
    }, 1);
  `;
  const child = spawn(process.execPath, ["--input-type=module", "-e", program]);
  // Its stdout is never read, so the writer blocks once the pipe holds 64 KiB.
  const [said] = (await once(child.stderr, "data")) as [Buffer];
  expect(String(said)).toBe("turned");
  // 30 MB were logged. Now it is read: what the pipe held, what was on its way, and at most a megabyte that waited.
  let bytes = 0;
  child.stdout.on("data", (data: Buffer) => {
    bytes += data.length;
  });
  await once(child, "close");
  expect(bytes).toBeGreaterThan(1_000_000);
  expect(bytes).toBeLessThan(4_000_000);
  expect(bytes % 1_000).toBe(0);
});

test("a paused reader gets every line when it resumes, even through a non-blocking pipe", async () => {
  const program = `
    ${imported}
    // Accessing the stream makes Node set the pipe to non-blocking.
    process.stderr.on("error", () => {});
    const output = new LogOutput(2);
    for (let at = 0; at < 1_000; at++) output.write("x".repeat(999) + "\\n");
    setTimeout(() => process.stdout.write("the pipe is full"), 50);
    process.stdin.resume();
  `;
  const child = spawn(process.execPath, ["--input-type=module", "-e", program]);
  onTestFinished(() => void child.kill());
  await once(child.stdout, "data");
  let bytes = 0;
  for await (const data of child.stderr) {
    bytes += (data as Buffer).length;
    // It lives for as long as its standard input is open.
    if (bytes === 1_000_000) child.stdin.end();
  }
  expect(bytes).toBe(1_000_000);
});

test.each([
  {
    end: "takes the last lines when a full pipe is read again",
    next: [3, "EAGAIN", "EAGAIN"],
    expected: ["one", "\ntwo\n"],
  },
  { end: "drops them when the reader stalls", next: [3, ...Array<string>(100).fill("EAGAIN")], expected: ["one"] },
  { end: "drops them at once when the pipe is closed", next: [3, "EPIPE"], expected: ["one"] },
])("the end of the process $end", ({ next, expected }) => {
  results.splice(0, Infinity, ...next);
  written.length = 0;
  const output = new LogOutput(2);
  output.write("one\n");
  output.write("two\n");
  output.flush();
  expect(written).toEqual(expected);
});

test("a full disk drops lines, and logging then resumes", async () => {
  write.mockImplementationOnce((_descriptor, _bytes, _from, done) =>
    done(Object.assign(new Error("full"), { code: "ENOSPC" })),
  );
  const output = new LogOutput(2);
  for (const line of ["one\n", "two\n"]) {
    output.write(line);
    await new Promise((resolve) => setImmediate(resolve));
  }
  expect(write.mock.calls.map(([, bytes]) => String(bytes))).toEqual(["one\n", "two\n"]);
});
