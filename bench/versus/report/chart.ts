// Renders results as an SVG bar chart, with one panel and one scale per row.

import { metricLabels } from "../row.ts";
import { coldMark, coldNote, formatNumber, type MeasuredRow, summarize } from "./summary.ts";

const margin = 20;
const columns = 3;
const panelWidth = 280;
const barWidthMax = 190;
const lineHeight = 17;
const colors = ["#0f766e", "#9ca3af", "#d9b26f"];

export function renderChart(rows: readonly MeasuredRow[]): string {
  const elements: string[] = [];
  let y = margin + 10;
  for (const [{ title, contenders }, group] of Map.groupBy(rows, ({ section }) => section)) {
    elements.push(text(margin, y, title, ' font-size="14" font-weight="bold"'));
    for (const [at, { label }] of contenders.entries()) elements.push(bar(margin + panelWidth + (at * panelWidth) / 2, y, 12, at, label));
    y += lineHeight + 8;
    for (let first = 0; first < group.length; first += columns) {
      elements.push(...group.slice(first, first + columns).flatMap((row, column) => panel(row, margin + column * panelWidth, y)));
      y += (contenders.length + 2) * lineHeight;
    }
    y += 8;
  }
  const note = rows.some(({ series }) => series.some(coldMark)) ? ` ${coldNote}` : "";
  elements.push(text(margin, y, `Medians. Longer is better for records/s, shorter for ms.${note}`));
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${2 * margin + columns * panelWidth} ${y + margin}" font-family="Helvetica, Arial, sans-serif" font-size="12" fill="#1f2937">`,
    "<title>Varve and Apache Kafka on the same machine</title>",
    '<rect width="100%" height="100%" rx="8" fill="#fff"/>',
    ...elements,
    "</svg>\n",
  ].join("\n");
}

function panel({ title, metrics, series }: MeasuredRow, x: number, y: number): string[] {
  const medians = series.map((one) => summarize(one, metrics[0]!).median);
  const scale = barWidthMax / Math.max(...medians);
  return [
    text(x, y, `${title} (${metricLabels[metrics[0]!]})`),
    ...medians.map((median, at) =>
      bar(x, y + (at + 1) * lineHeight, Math.ceil(median * scale), at, formatNumber(median) + coldMark(series[at]!)),
    ),
  ];
}

function bar(x: number, y: number, width: number, contender: number, label: string): string {
  return `<rect x="${x}" y="${y - 10}" width="${width}" height="12" fill="${colors[contender]}"/>${text(x + width + 6, y, label)}`;
}

function text(x: number, y: number, content: string, attributes = ""): string {
  return `<text x="${x}" y="${y}"${attributes}>${content}</text>`;
}
