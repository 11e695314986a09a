// Terraform's RabbitMQ provider against a real node.

import { readFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { startProtocolCluster } from "../../../../../../test/support/processes/protocol-cluster.ts";
import { hasTerraform, initTerraform } from "../../../../../../test/support/processes/terraform.ts";

test.skipIf(!hasTerraform)("the plan after an apply is empty", { timeout: 300_000 }, async ({ signal }) => {
  const cluster = await startProtocolCluster({ enable: ["amqp", "management"], nodes: 1, isSecure: true });
  onTestFinished(cluster.stop);
  const { user, passwordFile, caFile } = cluster.security!;
  const variables = {
    endpoint: `https://${cluster.protocolAddresses.management[0]}`,
    username: user,
    password: readFileSync(passwordFile, "utf8").trim(),
    ca_file: caFile,
  };
  const terraform = await initTerraform(import.meta.dirname, variables, signal);
  expect(await terraform("apply", "-auto-approve")).toContain("13 added");
  expect(await terraform("plan")).toContain("No changes.");
  expect(await terraform("destroy", "-auto-approve")).toContain("13 destroyed");
});
