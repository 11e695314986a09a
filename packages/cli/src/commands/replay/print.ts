// Plans, progress and diff reports as text.

import type { Bound, DiffReport, RecordLocation, ReplayPlan, ReplayProgress, Selection } from "@varve/replay";
import type { Invocation } from "../../definition/command.ts";
import type { formatFlags } from "../../definition/flag-tables.ts";
import { exitCodes } from "../../failures/exit-codes.ts";
import { counted, grouped, printable, sized, table } from "../../terminal/table.ts";

export function planSummary(plan: ReplayPlan): string {
  const { source, target, selection, total, remaining, matches, repeats, status, guarantee, checkpoint, notes } = plan;
  const repeated =
    repeats && `${counted(repeats.selected, "selected record")}, and ${counted(repeats.later, "later record")}`;
  const state = {
    new: "",
    unfinished: `; resumes with ${grouped(remaining)} left`,
    finished: "; already finished",
  }[status];
  return [
    `Replay      ${source} -> ${target}`,
    `Range       ${counted(total, "offset")}${state}`,
    `Bounds      ${printable(boundsText(selection, plan))}`,
    ...(selection.key === undefined ? [] : [`Key         ${printable(selection.key)}`]),
    ...(selection.where === undefined ? [] : [`Filter      ${printable(selection.where)}`]),
    ...(matches === undefined ? [] : [`Matches     ${counted(matches, "record")}`]),
    ...(repeated === undefined ? [] : [`Repeats     ${repeated} of their keys`]),
    `Delivery    ${guarantee}`,
    ...(checkpoint === undefined ? [] : [`Checkpoint  ${checkpoint}`]),
    ...notes.map((note) => `Note        ${note}`),
  ].join("\n");
}

/** Formats a replay's key and filter as one expression. It is empty without either. */
export function filterText({ key, where }: Selection): string {
  if (key === undefined) return where ?? "";
  return `key == ${JSON.stringify(key)}${where === undefined ? "" : ` && (${where})`}`;
}

/** Formats a replay's bounds, with the times that they were resolved to, as in `2026-05-01T12:00:00.000Z to end`. */
export function boundsText(
  { from, until, handledBy }: Selection,
  { fromMs, untilMs }: Pick<ReplayPlan, "fromMs" | "untilMs">,
): string {
  const bounds = `${boundText(from ?? "earliest", fromMs)} to ${boundText(until ?? "latest", untilMs)}`;
  return handledBy === undefined ? bounds : `handled by ${handledBy} from ${bounds}`;
}

function boundText(bound: Bound, timeMs: number | undefined): string {
  if (timeMs !== undefined) return new Date(timeMs).toJSON() ?? String(timeMs);
  if (typeof bound === "string") return bound === "earliest" ? "start" : bound === "latest" ? "end" : bound;
  if ("group" in bound) return `group:${bound.group}`;
  if ("offsets" in bound) return Array.from(Object.entries(bound.offsets), (pair) => pair.join(":")).join();
  return "offset" in bound ? `@${bound.offset}` : JSON.stringify(bound);
}

/** Formats a replay's progress, as in `42%, 1,000 records, 3.00 MB, 0:01:05 left`. */
export function progressLine({ total, remaining, written, bytes, timeLeftMs = 0 }: ReplayProgress): string {
  const seconds = Math.ceil(timeLeftMs / 1000);
  const twoDigits = (value: number) => String(Math.floor(value) % 60).padStart(2, "0");
  const left = `${Math.floor(seconds / 3600)}:${twoDigits(seconds / 60)}:${twoDigits(seconds)}`;
  return `${Math.floor((100 * (total - remaining)) / total)}%, ${counted(written, "record")}, ${bytes > 0 ? `${sized(bytes)}, ` : ""}${left} left`;
}

/**
 * Prints the result of comparing two topics.
 * @returns the exit code.
 */
export function printReport({ flags, output }: Invocation<typeof formatFlags>, report: DiffReport): number {
  if (flags.format === "json") output.json(report);
  else for (const line of [...reportLines(report), ...report.notes]) output.print(line);
  return exitCodes[report.equal ? "ok" : "conditionNotMet"].code;
}

function reportLines(report: DiffReport): readonly string[] {
  const { equal, sourceRecords, targetRecords, differences } = report;
  if (equal) return [`No differences in ${counted(sourceRecords, "record")}.`];
  const counts = (["missing", "extra", "changed", "reordered"] as const).map(
    (kind) => `${grouped(report[kind])} ${kind}`,
  );
  const rows = differences.map(({ kind, source, target, key, decodedKey }) => [
    kind,
    located(source),
    located(target),
    decodedKey ?? JSON.stringify(key),
  ]);
  const changes = differences.flatMap(({ source: at, fields = [] }) =>
    fields.map(({ path, source, target }) => [located(at), path, source ?? "missing", target ?? "missing"]),
  );
  return [
    ...(rows.length === 0 ? [] : [table(["KIND", "SOURCE", "TARGET", "KEY"], rows), ""]),
    ...(changes.length === 0 ? [] : [table(["RECORD", "FIELD", "SOURCE", "TARGET"], changes), ""]),
    `${counts.join(", ")} (${counted(sourceRecords, "source record")}, ${counted(targetRecords, "target record")})`,
  ];
}

function located(location: RecordLocation | undefined): string {
  return location === undefined ? "-" : `${location.partition}@${location.offset}`;
}
