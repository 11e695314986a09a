// The health findings that follow from what a mirror has seen of its source.

import { supportedFeatureLevels } from "@varve/model";
import { expect, test } from "vitest";
import { mirrorFindings } from "../src/monitoring.ts";
import type { Supervisor } from "../src/supervising/supervisor.ts";

function findings(isStandby: boolean, featureLevel: number) {
  const status = { name: "main", topics: [], isStandby };
  const seen = { cluster: { featureLevel }, staleTopics: [], behindMs: 0 };
  return [...mirrorFindings([{ status, seen } as unknown as Supervisor])];
}

test("only a standby reports a source whose feature level this release lacks", () => {
  const { max } = supportedFeatureLevels;
  expect(findings(true, max + 1)).toMatchObject([{ kind: "mirror-feature-level", severity: "problem" }]);
  expect(findings(true, max)).toEqual([]);
  expect(findings(false, max + 1)).toEqual([]);
});
