// A line chart of the samples that the page takes, after those that the node remembers.

import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import { useStore } from "../store.ts";
import { time } from "../text/format.ts";
import { isUtc, zoneOffsetAt } from "./time.tsx";

interface ChartProps {
  readonly labels: readonly string[];
  /** The current value of each line, or null if unknown. */
  readonly values: readonly (number | null)[];
  /** A value whose change makes the chart add `values` as a new sample. */
  readonly sampleKey: unknown;
  readonly format: (value: number) => string;
  /** The colour of each line. By default "good", "info" and "warn". */
  readonly colors?: readonly (keyof typeof lineColors)[];
  /** Earlier samples, oldest first: Unix milliseconds, then a value per line. It may arrive late. */
  readonly history?: readonly Sample[] | undefined;
}

type Sample = readonly [time: number, ...values: (number | null)[]];

const height = 168;
const windowSeconds = { min: 30, max: 3_600 };
/** The longest time between samples that a line bridges. A longer gap, as in a hidden tab, breaks the line. */
const gapSeconds = 45;
/** Seconds between time labels. No step is over twice the one before, so even a narrow chart has several labels. */
const timeSteps = [1, 2, 3, 5, 10, 15, 30, 60, 120, 180, 300, 600, 900, 1_800];
/** The colours of chart lines, which work on both the light and the dark background. */
const lineColors = { good: "#14a394", info: "#7c83f2", warn: "#d9922b", bad: "#e5645c" };
const frameColors = { axis: "#858e99", grid: "#858e9926" };

const noHistory: readonly Sample[] = [];

export function Chart({
  labels,
  values,
  sampleKey,
  format,
  colors = ["good", "info", "warn"],
  history = noHistory,
}: ChartProps) {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const samples = useRef<readonly Sample[]>([]);
  useLayoutEffect(() => {
    const element = box.current!;
    const strokes = colors.map((color) => lineColors[color]);
    const created = new uPlot(
      optionsOf(labels, strokes, format, element.clientWidth),
      [[], ...labels.map(() => [])],
      element,
    );
    const observer = new ResizeObserver(() => created.setSize({ width: element.clientWidth, height }));
    observer.observe(element);
    plot.current = created;
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, []);
  useEffect(() => {
    const now = Date.now() / 1_000;
    samples.current = [...samples.current.filter(([time]) => time > now - windowSeconds.max), [now, ...values]];
  }, [sampleKey]);
  useEffect(() => {
    const live = samples.current;
    const oldest = live.at(-1)![0] - windowSeconds.max;
    const earlier = history
      .map(([ms, ...rest]): Sample => [ms / 1_000, ...rest])
      .filter(([time]) => time > oldest && time < live[0]![0]);
    const all = withGaps([...earlier, ...live]);
    const lines = labels.map((_, line) => all.map((sample) => sample[line + 1] ?? null));
    plot.current!.setData([all.map(([time]) => time), ...lines]);
  }, [sampleKey, history, useStore(isUtc)]);
  return (
    <div class="chart">
      <div ref={box} role="img" aria-label={`Chart of ${labels.join(" and ")}`} />
    </div>
  );
}

function withGaps(samples: readonly Sample[]): readonly Sample[] {
  return samples.flatMap((sample, at): Sample[] =>
    at > 0 && sample[0] - samples[at - 1]![0] > gapSeconds ? [[sample[0] - 1], sample] : [sample],
  );
}

function optionsOf(
  labels: readonly string[],
  strokes: readonly string[],
  format: (value: number) => string,
  width: number,
): uPlot.Options {
  const axis = {
    stroke: frameColors.axis,
    font: `11px ${getComputedStyle(document.body).fontFamily}`,
    ticks: { show: false },
  };
  const clock = (seconds: number) => time(seconds * 1_000, zoneOffsetAt(seconds * 1_000)).slice(11, 19);
  const lines = labels.map((label, line): uPlot.Series => {
    const stroke = strokes[line]!;
    // The legend shows the value under the pointer, or else the latest.
    const value: uPlot.Series.Value = (plot, pointed, series, index) => {
      const shown = index === null ? plot.data[series]?.at(-1) : pointed;
      return shown == null ? "–" : format(shown);
    };
    return {
      label,
      stroke,
      fill: `${stroke}1f`,
      width: 2,
      points: {
        show: true,
        size: 6,
        fill: stroke,
        filter: ({ data: [times] }) => (times.length > 0 ? [times.length - 1] : null),
      },
      value,
    };
  });
  return {
    width,
    height,
    padding: [10, 24, 0, 0],
    cursor: { y: false, drag: { x: false } },
    legend: { markers: { width: 0, fill: (_, series) => strokes[series - 1] ?? "" } },
    scales: {
      x: { range: ({ data: [times] }) => timeRange(times) },
      y: { range: (_, __, max) => [0, Math.max(4, max * 1.15)] },
    },
    axes: [
      { ...axis, size: 26, space: 70, incrs: timeSteps, grid: { show: false }, values: (_, ticks) => ticks.map(clock) },
      {
        ...axis,
        size: 68,
        space: 34,
        grid: { stroke: frameColors.grid, width: 1 },
        values: (_, ticks) => ticks.map(format),
      },
    ],
    series: [{ class: "time" }, ...lines],
  };
}

function timeRange(times: ArrayLike<number>): uPlot.Range.MinMax {
  const last = times[times.length - 1] ?? Date.now() / 1_000;
  return [Math.min(times[0] ?? last, last - windowSeconds.min), last];
}
