// Saves a row's result, and regenerates the page and the chart from all saved results.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Row, RowResult } from "../row.ts";
import { rows } from "../rows/index.ts";
import { renderChart } from "./chart.ts";
import { renderReport } from "./table.ts";

const docs = join(import.meta.dirname, "../../../docs");
const generatedPart = /(?<=<!-- versus:begin -->\n).*(?=<!-- versus:end -->)/s;

/** @param isLocal writes everything to the untracked bench/results/local, and leaves docs/ alone. */
export function saveResult(row: Row, result: RowResult, isLocal: boolean): void {
  const directory = join(import.meta.dirname, "../../results", isLocal ? "local/versus" : "versus");
  const pathOf = ({ name }: Row) => join(directory, `${name}.json`);
  const rounded = (key: string, value: unknown) =>
    typeof value === "number" && key !== "batchBytes" ? Number(value.toPrecision(4)) : value;
  mkdirSync(directory, { recursive: true });
  writeFileSync(pathOf(row), `${JSON.stringify(result, rounded, 2)}\n`);

  const saved = rows.filter((one) => existsSync(pathOf(one)));
  const measured = saved.map((one) => ({ ...one, ...(JSON.parse(readFileSync(pathOf(one), "utf8")) as RowResult) }));
  const generated = `\n![Varve and Apache Kafka](versus-kafka.svg)\n\n${renderReport(measured)}\n\n`;
  const page = readFileSync(join(docs, "bench.md"), "utf8").replace(generatedPart, () => generated);
  const target = isLocal ? directory : docs;
  writeFileSync(join(target, "bench.md"), page);
  writeFileSync(join(target, "versus-kafka.svg"), renderChart(measured));
}
