// `npm run bench -- --walk`: times each operation on a site of the usual size, and on one of ten times that size.
// See docs/reference/bench-features.md.

import { type Flags, selectRows } from "../flags.ts";
import { type Interface, interfaces, type Timing, timeCall } from "./calls.ts";
import { type Operation, operations } from "./operations.ts";
import { openSite, type Site } from "./site.ts";

const factor = 10;
/** A cost may grow this much more than its input before it is reported. */
const tolerance = 1.5;
/** An excess or an idle wait below this is not reported. An fsync or two fit into it. */
const reportedMsMin = 15;

interface Finding {
  readonly excessMs: number;
  readonly text: string;
}

/** Prints a row for each operation and interface, and then the findings, worst first. */
export async function walk({ directory, isQuick, pairs = isQuick ? 1 : 5, rows }: Flags): Promise<void> {
  const named = operations.map((operation) => ({ ...operation, name: operation.name.replaceAll(" ", "-") }));
  const selected = selectRows(named, rows);
  const scale = isQuick ? 0.02 : 1;
  await using usual = await openSite(directory, scale);
  await using large = await openSite(directory, scale * factor);
  const findings: Finding[] = [];
  printRow(["operation", "", "usual, ms", `${factor}×, ms`, "idle, ms"]);
  for (const operation of selected) {
    for (const through of interfaces.filter((name) => operation[name] !== undefined)) {
      const [one, ten] = await timePairs(operation, through, [usual, large], pairs);
      const idleMs = Math.max(one.idleMs, ten.idleMs);
      printRow([operation.name, through, ...[one.elapsedMs, ten.elapsedMs, idleMs].map((ms) => ms.toFixed(1))]);
      const where = `${operation.name} (${through})`;
      const allowedMs = one.elapsedMs * (operation.grows ? factor : 1);
      if (ten.elapsedMs > allowedMs * tolerance) {
        const growth = `${(ten.elapsedMs / one.elapsedMs).toFixed(1)}× for ${operation.grows ? `${factor}× the` : "the same"} input`;
        findings.push({ excessMs: ten.elapsedMs - allowedMs, text: `${where} takes ${growth}` });
      }
      findings.push({ excessMs: idleMs, text: `${where} waits while both main threads are idle` });
    }
  }
  const noticed = findings.filter(({ excessMs }) => excessMs >= reportedMsMin).sort((a, b) => b.excessMs - a.excessMs);
  process.stdout.write(`\nFindings: ${noticed.length}\n`);
  for (const { excessMs, text } of noticed) process.stdout.write(`${excessMs.toFixed(0).padStart(6)} ms  ${text}\n`);
}

/** The medians on each site, after one call that is not timed. */
async function timePairs(
  operation: Operation,
  through: Interface,
  sites: readonly [Site, Site],
  pairs: number,
): Promise<readonly [Timing, Timing]> {
  const timings: [Timing[], Timing[]] = [[], []];
  for (let pair = 0; pair <= pairs; pair++)
    for (const [at, site] of sites.entries()) timings[at]!.push(await timeCall(operation, through, site));
  return [medianOf(timings[0].slice(1)), medianOf(timings[1].slice(1))];
}

function medianOf(timings: readonly Timing[]): Timing {
  const median = (key: keyof Timing) => timings.map((one) => one[key]).sort((a, b) => a - b)[timings.length >> 1]!;
  return { elapsedMs: median("elapsedMs"), idleMs: median("idleMs") };
}

function printRow([name, through, ...figures]: readonly string[]): void {
  process.stdout.write(`${name!.padEnd(36)}${through!.padEnd(5)}${figures.map((one) => one.padStart(11)).join("")}\n`);
}
