// What users see when a coordinator is full of job ids.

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
