// Renders results as Markdown tables. Each table compares some contenders, on the rows that have them.

import {
  type Contender,
  javaOnKafka,
  javaOnVarve,
  kafkajsOnKafka,
  kafkajsOnVarve,
  platformaticOnKafka,
  sdkOnVarve,
} from "../contenders.ts";
import { type Metric, metricLabels, type Series } from "../row.ts";
import { operations } from "../rows/index.ts";
import { coldMark, coldNote, formatNumber, type MeasuredRow, seriesOf, summarize } from "./summary.ts";

interface Table {
  readonly title: string;
  /** Varve first. */
  readonly columns: readonly Contender[];
}

const tables: readonly Table[] = [
  { title: "The SDK against Kafka's Java client", columns: [sdkOnVarve, javaOnVarve, javaOnKafka] },
  { title: "Node clients", columns: [sdkOnVarve, kafkajsOnKafka, platformaticOnKafka] },
  { title: operations, columns: [kafkajsOnVarve, kafkajsOnKafka] },
];

/** The conditions of the measurement, then the tables. */
export function renderReport(rows: readonly MeasuredRow[]): string {
  const conditions = [...Map.groupBy(rows, conditionsOf)].map(([text, group]) =>
    group.length === rows.length ? text : `${group.map(({ name }) => `\`${name}\``).join(", ")}: ${text}`,
  );
  const sections = tables.flatMap(({ title, columns }) => {
    const shown = rows.filter(
      (row) => columns.every((one) => row.contenders.includes(one)) && seriesOf(row, columns[0]!) !== undefined,
    );
    return shown.length === 0 ? [] : [`### ${title}\n\n${renderTable(shown, columns)}`];
  });
  const notes = rows.some(({ series }) => series.some(coldMark)) ? [coldNote] : [];
  return [...conditions, ...sections, ...notes].join("\n\n");
}

/** @param columns Varve first. */
export function renderTable(rows: readonly MeasuredRow[], columns: readonly Contender[]): string {
  const headings = ["Workload", "Measure", ...columns.map(({ label }) => label), "Varve is"];
  const lines = rows.flatMap((row) =>
    row.metrics.map((metric, at) => [
      at > 0 ? "" : row.group === operations ? row.title : `${row.group}: ${row.title}`,
      metricLabels[metric],
      ...columns.map((contender) => cell(seriesOf(row, contender), metric)),
      columns
        .filter(({ system }) => system === "Varve")
        .map((varve) => verdict(row, [varve, ...columns.filter(({ system }) => system === "Kafka")], metric))
        .filter((text) => text !== "")
        .join("; "),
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

/** Compares the first contender's median with the best of the others, if those have warmed up. */
function verdict(row: MeasuredRow, contenders: readonly Contender[], metric: Metric): string {
  const compared = contenders.map((contender) => seriesOf(row, contender));
  const medians = compared.map((series) => (series === undefined ? 0 : summarize(series, metric).median));
  if (medians.some((median) => median <= 0)) return "";
  if (compared.slice(1).some((series) => series?.isWarm === false)) return "no claim";
  const [varve, ...others] = medians;
  const ratio = metric.endsWith("PerSecond") ? varve! / Math.max(...others) : Math.min(...others) / varve!;
  const factor = Math.max(ratio, 1 / ratio).toFixed(1);
  return factor === "1.0" ? "level" : `${factor}× ${ratio > 1 ? "better" : "worse"}`;
}
