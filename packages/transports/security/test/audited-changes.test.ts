// The results that the audit log gives for changes that throw.

import { ClusterError } from "@varve/model";
import { expect, test, vi } from "vitest";
import { auditOne } from "../src/guard/batches.ts";

test.each([
  ["REQUEST_TIMED_OUT", AbortSignal.abort().reason],
  ["POLICY_VIOLATION", new ClusterError("POLICY_VIOLATION", "too many schedules")],
  ["UNKNOWN_SERVER_ERROR", new TypeError("a bug")],
])("a change is audited as %s after %s", async (result, error) => {
  const caller = { auditChange: vi.fn() };
  await expect(auditOne(caller, "upsert-schedule", "nightly", Promise.reject(error))).rejects.toBe(error);
  expect(caller.auditChange).toHaveBeenCalledExactlyOnceWith("upsert-schedule", "nightly", result);
});
