// Runs what `npm start` runs, with its output in a pipe.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { expect } from "vitest";
import { programOf } from "../../../scripts/program.mjs";
import { bareEnvironment } from "./server-process.ts";

/** Checks every step of the report, and returns it. */
export async function runDemo(environment: Readonly<Record<string, string>> = {}): Promise<string> {
  const { args } = programOf(join(import.meta.dirname, "../../.."), "start");
  const child = spawn(process.execPath, args, {
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...bareEnvironment(), ...environment },
  });
  let [out, err] = ["", ""];
  child.stdout.on("data", (piece: Buffer) => {
    out += piece.toString();
  });
  child.stderr.on("data", (piece: Buffer) => {
    err += piece.toString();
  });
  const [code] = (await once(child, "close")) as [number | null];
  expect({ code, err }).toEqual({ code: 0, err: "" });
  expect(out).toMatch(/kafka +(127\.0\.0\.1:\d+,?){3} /);
  expect(out).toMatch(/console +https?:\/\/127\.0\.0\.1:\d+ /);
  const [, written] = /written +([\d,]+) records: every file of \d+ npm packages/.exec(out)!;
  expect(Number(written!.replaceAll(",", ""))).toBeGreaterThan(1000);
  expect(out).toMatch(/killed +node \d, leader of partitions? .*, by SIGKILL during writes: failover took [\d,]+ ms/);
  expect(out).toContain(`read      ${written} records`);
  expect(out).toContain("checked   count, order within each package, SHA-256 of all records: identical");
  expect(out).toMatch(
    /shared +consumer A read [1-9][\d,]* records of partition.*, consumer B [1-9][\d,]* records of partition/,
  );
  expect(out).toMatch(/killed +consumer A by SIGKILL, then wrote 300 more records: B took over partition/);
  const total = (Number(written!.replaceAll(",", "")) + 300).toLocaleString("en-US");
  expect(out).toContain(`consumed  all ${total} records`);
  expect(out).toMatch(/delay +from send to consumer, through both kills: at most [\d,]+ ms, within the bound/);
  expect(out).toContain(`replayed  ${total} records into inventory.copy`);
  expect(out).toContain("diff      empty: 0 missing, 0 extra, 0 changed, 0 reordered");
  expect(out).toContain("queued    300 jobs");
  expect(out).toContain("killed    worker A by SIGKILL in the middle of its jobs");
  const counts =
    /worked +all 300 jobs, every result correct: A did (\d+), B (\d+), of which (\d+) were redelivered/.exec(out);
  expect(counts, out).not.toBeNull();
  const [byA, byB, redelivered] = counts!.slice(1).map(Number) as [number, number, number];
  expect(Math.min(byA, byB, redelivered)).toBeGreaterThan(0);
  expect(byA + byB).toBeGreaterThanOrEqual(300);
  expect(out).toContain("killed    counter A by SIGKILL in the middle of a transaction");
  expect(out).toMatch(/counted +[\d,]+ files and .* of \d+ packages: every total exact/);
  expect(out).toContain("stopped; everything is synced");
  // Escape sequences are for terminals.
  expect(out).not.toContain("\u001b");
  return out;
}
