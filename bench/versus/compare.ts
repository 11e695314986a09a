// `npm run bench -- --vs kafka`: runs each row on Varve and Apache Kafka in turn.
// See docs/reference/bench-kafka.md.

import { inspect } from "node:util";
import { whyNoKafka } from "../../test/peers/kafka/jvm.ts";
import { type Flags, selectRows } from "../flags.ts";
import { machine } from "../machine.ts";
import { createRunDirectory } from "../run-directory.ts";
import type { Contender } from "./contenders.ts";
import { saveResult } from "./report/save.ts";
import { varveFirst } from "./report/summary.ts";
import { renderTable } from "./report/table.ts";
import type { Row, Series } from "./row.ts";
import { rows } from "./rows/index.ts";
import { Testbed } from "./testbed.ts";

interface CompareOptions extends Flags {
  readonly seconds: number;
}

/** A failed row is reported and sets the exit code; the remaining rows still run. */
export async function compare(flags: Flags): Promise<void> {
  const selected = selectRows(rows, flags.rows);
  const options = {
    ...flags,
    seconds: flags.seconds ?? (flags.isQuick ? 0.3 : 2),
  };
  const whyNot = whyNoKafka();
  if (whyNot !== undefined)
    process.stdout.write(`${whyNot}: running Varve alone, without the Java client. docs/ is not updated.\n\n`);
  const canRun = ({ system, client }: Contender) => whyNot === undefined || (system === "Varve" && client !== "Java");
  using directory = createRunDirectory(options.directory);
  const testbed = new Testbed(directory.path);
  const failed: string[] = [];
  for (const row of selected) {
    const contenders = row.contenders.filter(canRun);
    const startMs = performance.now();
    process.stdout.write(`${row.name}\n`);
    try {
      const series = await runRow(row, contenders, testbed, options);
      const result = {
        at: new Date().toISOString(),
        machine: machine(options.directory),
        seconds: options.seconds,
        series,
      };
      saveResult(row, result, options.isQuick || whyNot !== undefined);
      const table = renderTable([{ ...row, ...result }], varveFirst(row.contenders));
      process.stdout.write(`${table}\ntook ${Math.round((performance.now() - startMs) / 1_000)} s\n\n`);
    } catch (error) {
      failed.push(row.name);
      process.stderr.write(`${row.name} failed: ${inspect(error)}\n${testbed.logs}\n\n`);
      await testbed.stop();
    }
  }
  await testbed.stop();
  if (failed.length === 0) return;
  process.stderr.write(`To repeat the failed rows: --rows ${failed.join(",")}\n`);
  process.exitCode = 1;
}

async function runRow(
  row: Row,
  contenders: readonly Contender[],
  testbed: Testbed,
  options: CompareOptions,
): Promise<readonly Series[]> {
  const { seconds, isQuick } = options;
  const pairs = options.pairs ?? (isQuick ? 1 : (row.pairs ?? 5));
  await using resources = new AsyncDisposableStack();
  const prepared = [];
  for (const contender of contenders) {
    const { run, ...preparation } = await row.prepare(contender, { testbed, seconds, isQuick, resources });
    const series: Series = { label: contender.label, ...preparation, samples: [] };
    prepared.push({ run, series });
  }
  for (let pair = 0; pair < pairs; pair++) {
    for (const { run, series } of pair % 2 === 0 ? prepared : prepared.toReversed())
      series.samples.push(await run(pair));
  }
  return prepared.map(({ series }) => series);
}
