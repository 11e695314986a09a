// Renders results as an SVG bar chart, with one panel and one scale per row and charted metric.

import { type Metric, metricLabels } from "../row.ts";
import { coldMark, coldNote, formatNumber, type MeasuredRow, seriesOf, summarize, varveFirst } from "./summary.ts";

const margin = 20;
const columns = 3;
const panelWidth = 324;
const labelWidth = 134;
const barWidthMax = 110;
const lineHeight = 17;
const colors = { Varve: "#0f766e", Kafka: "#9ca3af" };

interface Panel {
  readonly row: MeasuredRow;
  readonly metric: Metric;
}

export function renderChart(rows: readonly MeasuredRow[]): string {
  const elements: string[] = [];
  let y = margin + 10;
  for (const [title, group] of Map.groupBy(rows, (row) => row.group)) {
    elements.push(text(margin, y, title, ' font-size="15" font-weight="bold"'));
    y += lineHeight + 6;
    const panels = group.flatMap((row) => row.charted.map((metric) => ({ row, metric })));
    for (let first = 0; first < panels.length; first += columns) {
      const line = panels.slice(first, first + columns);
      elements.push(...line.flatMap((panel, column) => renderPanel(panel, margin + column * panelWidth, y)));
      y += (Math.max(...line.map(({ row }) => row.series.length)) + 2) * lineHeight;
    }
    y += 8;
  }
  const note = rows.some(({ series }) => series.some(coldMark)) ? ` ${coldNote}` : "";
  elements.push(text(margin, y, `Medians. Longer is better for records/s, shorter for ms and MB.${note}`));
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${2 * margin + columns * panelWidth} ${y + margin}" font-family="Helvetica, Arial, sans-serif" font-size="12" fill="#1f2937">`,
    "<title>Varve and Apache Kafka on the same machine</title>",
    '<rect width="100%" height="100%" rx="8" fill="#fff"/>',
    ...elements,
    "</svg>\n",
  ].join("\n");
}

function renderPanel({ row, metric }: Panel, x: number, y: number): string[] {
  const bars = varveFirst(row.contenders).flatMap((contender) => {
    const series = seriesOf(row, contender);
    return series === undefined ? [] : [{ ...contender, series, median: summarize(series, metric).median }];
  });
  const scale = barWidthMax / Math.max(...bars.map(({ median }) => median));
  return [
    text(x, y, `${row.title} (${metricLabels[metric]})`, ' font-weight="bold"'),
    ...bars.map(({ label, system, series, median }, at) => {
      const [barX, barY, width] = [x + labelWidth, y + (at + 1) * lineHeight, Math.ceil(median * scale)];
      const bar = `<rect x="${barX}" y="${barY - 10}" width="${width}" height="12" fill="${colors[system]}"/>`;
      return text(x, barY, label) + bar + text(barX + width + 5, barY, formatNumber(median) + coldMark(series));
    }),
  ];
}

function text(x: number, y: number, content: string, attributes = ""): string {
  return `<text x="${x}" y="${y}"${attributes}>${content}</text>`;
}
