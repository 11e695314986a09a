// The bounds on a broker's health findings.

import { ClusterError } from "@varve/model";
import { nodeClock } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { findingsMax, findingsPerSourceMax, HealthSources, type LocalFinding } from "../src/health-sources.ts";

const signal = new AbortController().signal;
const finding = (severity: LocalFinding["severity"]): LocalFinding => ({
  kind: "test",
  severity,
  what: "w",
  next: "n",
  resources: [],
});

function* endlessWarnings(): Iterable<LocalFinding> {
  for (;;) yield finding("warning");
}

test("each source is bounded, and warnings never crowd out a problem", async () => {
  const sources = new HealthSources(7, nodeClock);
  sources.add(endlessWarnings);
  expect(await sources.findings(signal)).toHaveLength(findingsPerSourceMax);
  for (let added = 0; added < 9; added += 1) sources.add(endlessWarnings);
  sources.add(async () => [finding("problem")]);
  const findings = await sources.findings(signal);
  expect(findings).toHaveLength(findingsMax);
  expect(findings[0]).toEqual({ ...finding("problem"), brokerId: 7 });
});

test("a source that fails or hangs does not hide the others", async () => {
  const sources = new HealthSources(7, nodeClock);
  sources.add(() => Promise.reject(new ClusterError("NOT_COORDINATOR", "moved")));
  sources.add(() => new Promise(() => {}));
  sources.add(() => [finding("warning")]);
  expect(await sources.findings(signal)).toMatchObject([{ severity: "warning" }]);
});
