// Packages the Helm chart, with the addresses that its source cannot know.

import { cpSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseDocument } from "yaml";
import { run } from "./commands.ts";
import { pathOf } from "./directory.ts";

function setInYaml(file: string, path: readonly string[], value: unknown): void {
  const document = parseDocument(readFileSync(file, "utf8"));
  document.setIn(path, value);
  writeFileSync(file, document.toString({ lineWidth: 0 }));
}

/**
 * @param oci `HOST/PATH` of the registry that will hold the image. Without it, the chart's users must name an image.
 * @param repository the address of the source.
 * @returns the chart's file in the release's directory.
 */
export function buildChart(version: string, oci: string | undefined, repository: string | undefined): string {
  using stage = mkdtempDisposableSync(join(tmpdir(), "varve-chart-"));
  const chart = join(stage.path, "varve");
  cpSync("deploy/helm", chart, { recursive: true });
  if (oci !== undefined) setInYaml(join(chart, "values.yaml"), ["image", "repository"], `${oci}/varve`);
  if (repository !== undefined) setInYaml(join(chart, "Chart.yaml"), ["sources"], [repository]);
  run("helm", "package", chart, "--destination", stage.path);
  const file = `varve-chart-${version}.tgz`;
  cpSync(join(stage.path, `varve-${version}.tgz`), pathOf(file));
  return file;
}
