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
import {
  type Comparison,
  coldMark,
  coldNote,
  compareMedians,
  formatNumber,
  formatRatio,
  type MeasuredRow,
  markdownTable,
  seriesOf,
  summarize,
  workloadOf,
} from "./summary.ts";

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

/** The tables of results, then the conditions of their measurement. */
export function renderReport(rows: readonly MeasuredRow[]): string {
  const sections = tables.flatMap(({ title, columns }) => {
    const shown = rows.filter(
      (row) => columns.every((one) => row.contenders.includes(one)) && seriesOf(row, columns[0]!) !== undefined,
    );
    return shown.length === 0 ? [] : [`## ${title}\n\n${renderTable(shown, columns)}`];
  });
  const notes = rows.some(({ series }) => series.some(coldMark)) ? [coldNote] : [];
  return ["Each cell has the median and the range of its runs.", ...sections, ...notes, renderConditions(rows)].join(
    "\n\n",
  );
}

/** @param columns Varve first. */
export function renderTable(rows: readonly MeasuredRow[], columns: readonly Contender[]): string {
  const kafkas = columns.filter(({ system }) => system === "Kafka");
  const headings = columns.flatMap(({ label, system }) => (system === "Varve" ? [label, "÷ Kafka"] : [label]));
  const lines = rows.flatMap((row) =>
    row.metrics.map((metric, at) => [
      at > 0 ? "" : workloadOf(row),
      metricLabels[metric],
      ...columns.flatMap((contender) => [
        cell(seriesOf(row, contender), metric),
        ...(contender.system === "Varve" ? [ratioCell(compareMedians(row, metric, contender, kafkas))] : []),
      ]),
    ]),
  );
  return markdownTable(["Workload", "Measure", ...headings], lines);
}

function renderConditions(rows: readonly MeasuredRow[]): string {
  const lines = [...Map.groupBy(rows, (row) => conditionsOf(row).join()).values()].map((group) => [
    group.map(({ name }) => `\`${name}\``).join(", "),
    ...conditionsOf(group[0]!),
  ]);
  return `## Machines\n\n${markdownTable(["Rows", "Runs", "`--seconds`", "Date", "Machine"], lines)}`;
}

function conditionsOf({ at, machine, series, seconds }: MeasuredRow): readonly string[] {
  const hardware = `${machine.processors} cores of ${machine.processor}, ${machine.memoryGib} GiB, ${machine.fileSystem}, Node ${machine.node}`;
  return [String(series[0]!.samples.length), String(seconds), at.slice(0, 10), hardware];
}

function cell(series: Series | undefined, metric: Metric): string {
  if (series === undefined) return "not run";
  const { median, min, max } = summarize(series, metric);
  return `**${formatNumber(median)}** (${formatNumber(min)}–${formatNumber(max)})${coldMark(series)}`;
}

function ratioCell(comparison: Comparison | undefined): string {
  if (comparison === undefined) return "";
  return comparison.isKafkaWarm === false ? "no claim" : formatRatio(comparison.ratio);
}
