// Terraform's AWS provider against a real node.

import { expect, onTestFinished, test } from "vitest";
import { startProtocolCluster } from "../../../../../../test/support/processes/protocol-cluster.ts";
import { hasTerraform, initTerraform } from "../../../../../../test/support/processes/terraform.ts";

// The provider polls each queue and each of its policies for 25 s.
test.skipIf(!hasTerraform)("the plan after an apply is empty", { timeout: 600_000 }, async ({ signal }) => {
  const cluster = await startProtocolCluster({ enable: ["sqs"], nodes: 1 });
  onTestFinished(cluster.stop);
  const endpoint = `http://${cluster.protocolAddresses.sqs[0]}`;
  const terraform = await initTerraform(import.meta.dirname, { endpoint }, signal);
  expect(await terraform("apply", "-auto-approve")).toContain("12 added");
  expect(await terraform("plan")).toContain("No changes.");
});
