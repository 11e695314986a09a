// Runs Terraform without a registry. VARVE_TEST_TERRAFORM names a directory with `bin/terraform`, and with the
// providers under `plugins`, as conda-forge installs them.

import { execFile } from "node:child_process";
import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { onTestFinished } from "vitest";

const prefix = process.env.VARVE_TEST_TERRAFORM ?? "";
export const hasTerraform: boolean = prefix !== "";

/**
 * Initializes a copy of the directory's `main.tf` with these input variables.
 * @returns a function that runs a command and resolves with its output.
 */
export async function initTerraform(directory: string, variables: Record<string, string>, signal: AbortSignal) {
  const cwd = mkdtempSync(join(tmpdir(), "varve-terraform-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  copyFileSync(join(directory, "main.tf"), join(cwd, "main.tf"));
  const env = {
    HOME: cwd,
    AWS_EC2_METADATA_DISABLED: "true",
    CHECKPOINT_DISABLE: "1",
    TF_CLI_ARGS: "-no-color -input=false",
    ...Object.fromEntries(Object.entries(variables).map(([name, value]) => [`TF_VAR_${name}`, value])),
  };
  const terraform = async (...args: string[]) =>
    (await promisify(execFile)(join(prefix, "bin/terraform"), args, { cwd, env, signal })).stdout;
  await terraform("init", `-plugin-dir=${join(prefix, "plugins")}`);
  return terraform;
}
