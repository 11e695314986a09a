// What users see when a coordinator is full of job ids or of results.

import { ledgerLimits, queueLimits } from "@varve/coordinators";
import { afterEach, expect, test, vi } from "vitest";
import { inJobWorld } from "./job-world.ts";

afterEach(() => vi.restoreAllMocks());

test("a queue with more ids than the limit runs its jobs, and still drops their duplicates", () =>
  inJobWorld({}, async ({ cluster, varve, run, work, ran }) => {
    vi.spyOn(ledgerLimits, "entryBytesMax", "get").mockReturnValue(3_000);
    vi.spyOn(ledgerLimits, "guaranteedBytes", "get").mockReturnValue(0);
    vi.spyOn(queueLimits, "residentBytesMax", "get").mockReturnValue(0);
    await work();
    const ids = Array.from({ length: 300 }, (_, at) => `a${at}`);
    for (const some of [ids.slice(0, 150), ids]) {
      await run(
        varve.send(
          "t",
          some.map((jobId) => ({ value: jobId, partition: 0, jobOptions: { jobId } })),
        ),
      );
      await cluster.pass(12_000);
    }
    expect(ran).toEqual(ids);
  }));

test("too many results push out the oldest, with a warning, and stall no job", () =>
  inJobWorld({}, async ({ varve, run, work }) => {
    vi.spyOn(ledgerLimits, "noteBytesMax", "get").mockReturnValue(50_000);
    await work(() => new Uint8Array(10_000));
    const jobs = [];
    for (let at = 0; at < 10; at += 1) {
      jobs.push(varve.job<Uint8Array>("g", await run(varve.send("t", { value: "x" }, { keepResult: true }))));
      expect(await run(jobs[at]!.result())).toHaveLength(10_000);
    }
    await expect(run(jobs[0]!.result())).rejects.toThrow("because the coordinator was full");
    expect(await run(jobs[8]!.result())).toHaveLength(10_000);
    expect(JSON.stringify(await run(varve.admin.describeHealth()))).toContain(
      "deletes the results and endings of jobs early",
    );
  }));
