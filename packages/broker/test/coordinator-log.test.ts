// The coordinator retries a load that fails with a ClusterError. Any other error ends the process.

import { ClusterError } from "@varve/model";
import { DiskError } from "@varve/runtime";
import { expect, test } from "vitest";
import { coordinatorLog } from "../src/coordinators/coordinator-log.ts";

test("running out of descriptors during a load is a storage error", async () => {
  const leadership = { leaderEpoch: 0, whenCommitted: (_end: number, done: () => void) => done() };
  const partition = {
    log: { logStart: 0, logEnd: 1 },
    led: () => ({ leadership }),
    read: () => Promise.reject(new DiskError("too-many-files", "0.log", "EMFILE")),
  };
  const log = coordinatorLog({} as never, partition as never, leadership as never, new AbortController().signal);
  const load = Array.fromAsync(log.readAll());
  await expect(load).rejects.toBeInstanceOf(ClusterError);
  await expect(load).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR", message: expect.stringContaining("EMFILE") });
});
