// Renders results as Markdown tables.

import { type Metric, metricLabels, type Series } from "../row.ts";
import { coldMark, coldNote, formatNumber, type MeasuredRow, summarize } from "./summary.ts";

/** One table per section, after the conditions of the measurement. */
export function renderTables(rows: readonly MeasuredRow[]): string {
  const conditions = [...Map.groupBy(rows, conditionsOf)].map(([text, group]) =>
    group.length === rows.length ? text : `${group.map(({ name }) => `\`${name}\``).join(", ")}: ${text}`,
  );
  const tables = [...Map.groupBy(rows, ({ section }) => section.title)].map(([title, group]) => `### ${title}\n\n${renderTable(group)}`);
  const notes = rows.some(({ series }) => series.some(coldMark)) ? [coldNote] : [];
  return [...conditions, ...tables, ...notes].join("\n\n");
}

/** @param rows of one section. */
export function renderTable(rows: readonly MeasuredRow[]): string {
  const { contenders } = rows[0]!.section;
  const headings = ["Workload", "Measure", ...contenders.map(({ label }) => label), "Varve is"];
  const lines = rows.flatMap(({ title, metrics, series }) =>
    metrics.map((metric, at) => [
      at === 0 ? title : "",
      metricLabels[metric],
      ...contenders.map((_, index) => cell(series[index], metric)),
      verdict(series, metric),
    ]),
  );
  return [headings, headings.map(() => "---"), ...lines].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

function conditionsOf({ at, machine, series, seconds }: MeasuredRow): string {
  const hardware = `${machine.processors} cores of ${machine.processor}, ${machine.memoryGib} GiB, ${machine.fileSystem}, Node ${machine.node}`;
  return `Median and range of ${series[0]!.samples.length} runs with \`--seconds ${seconds}\`, on ${at.slice(0, 10)}; ${hardware}.`;
}

function cell(series: Series | undefined, metric: Metric): string {
  if (series === undefined) return "not run";
  const { median, min, max } = summarize(series, metric);
  return `**${formatNumber(median)}** (${formatNumber(min)}–${formatNumber(max)})${coldMark(series)}`;
}

/** Compares Varve's median with the best of the others. */
function verdict(series: readonly Series[], metric: Metric): string {
  const medians = series.map((one) => summarize(one, metric).median);
  if (medians.length < 2 || medians.some((median) => median <= 0)) return "";
  const [varve, ...others] = medians;
  const ratio = metric === "recordsPerSecond" ? varve! / Math.max(...others) : Math.min(...others) / varve!;
  const factor = Math.max(ratio, 1 / ratio).toFixed(1);
  return factor === "1.0" ? "level" : `${factor}× ${ratio > 1 ? "better" : "worse"}`;
}
