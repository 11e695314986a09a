// Terraform's AWS provider against a real node. VARVE_TEST_TERRAFORM names a directory with `bin/terraform`,
// and with the provider under `plugins`, as conda-forge installs them.

import { execFile } from "node:child_process";
import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { startProtocolCluster } from "../../../../../../test/support/processes/protocol-cluster.ts";

const prefix = process.env.VARVE_TEST_TERRAFORM ?? "";

// The provider polls each queue and each of its policies for 25 s.
test.skipIf(prefix === "")("the plan after an apply is empty", { timeout: 600_000 }, async ({ signal }) => {
  const cluster = await startProtocolCluster({ enable: ["sqs"], nodes: 1 });
  onTestFinished(cluster.stop);
  const cwd = mkdtempSync(join(tmpdir(), "varve-terraform-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  copyFileSync(join(import.meta.dirname, "main.tf"), join(cwd, "main.tf"));
  const env = {
    HOME: cwd,
    AWS_EC2_METADATA_DISABLED: "true",
    CHECKPOINT_DISABLE: "1",
    TF_CLI_ARGS: "-no-color -input=false",
    TF_VAR_endpoint: `http://${cluster.protocolAddresses.sqs[0]}`,
  };
  const terraform = async (...args: string[]) =>
    (await promisify(execFile)(join(prefix, "bin/terraform"), args, { cwd, env, signal })).stdout;

  await terraform("init", `-plugin-dir=${join(prefix, "plugins")}`);
  expect(await terraform("apply", "-auto-approve")).toContain("12 added");
  expect(await terraform("plan")).toContain("No changes.");
});
