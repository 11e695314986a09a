// The demo's pipeline with state: its process is killed halfway, and a second one restores the state and finishes.

import { spawn } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { CommandError, grouped, sized } from "../../packages/cli/src/index.ts";
import type { Varve } from "../../packages/client/src/index.ts";
import { wasKilled } from "../../packages/tools/local-cluster/src/index.ts";
import { programOf } from "../../scripts/program.mjs";
import { bold, dim, report } from "./demo-report.ts";
import type { CounterSettings } from "./file-counter.ts";
import { type Total, withFile } from "./sums.ts";

const id = "counters";
const totalsTopic = "inventory.totals";
/** Within this run's records, and after some have been committed. */
const fatalRecord = 2_500;

export interface AggregateDemoOptions extends Pick<CounterSettings, "bootstrap" | "credentials" | "topic"> {
  /** The repository's directory. */
  readonly root: string;
  readonly signal: AbortSignal;
}

/** @returns whether the pipeline's totals equal those of a plain read of the topic. */
export async function showAggregate(varve: Varve, options: AggregateDemoOptions): Promise<boolean> {
  const { topic, signal } = options;
  const startedMs = performance.now();
  const config = { "cleanup.policy": "compact" };
  await varve.admin.createTopic({ name: totalsTopic, config, ifNotExists: true }, { signal });
  await runCounter("A", fatalRecord, options);
  report("killed", "counter A by SIGKILL in the middle of a transaction, then started counter B");
  await runCounter("B", undefined, options);

  const expected = new Map<string, Total>();
  for await (const record of varve.consume(topic, { from: "earliest", until: "end", signal })) {
    const key = record.keyText();
    if (key !== undefined) expected.set(key, withFile(expected.get(key), record));
  }
  await using totals = await varve.table(totalsTopic, { signal });
  const wrong = [...expected].filter(([key, total]) => totals.get(key) !== JSON.stringify(total)).length;
  const sum = (field: keyof Total) => [...expected.values()].reduce((all, total) => all + total[field], 0);
  const what = `${grouped(sum("files"))} files and ${sized(sum("bytes"))} of ${expected.size} packages`;
  const outcome = wrong === 0 ? bold("every total exact") : `MISMATCH in ${wrong} totals`;
  report("counted", `${what}: ${outcome} ${dim(`(${grouped(performance.now() - startedMs)} ms)`)}`);
  return wrong === 0;
}

/** @throws {CommandError} unless the process ends as planned. */
async function runCounter(
  name: string,
  fatalRecord: number | undefined,
  { root, bootstrap, credentials, topic, signal }: AggregateDemoOptions,
): Promise<void> {
  const { args, environment } = programOf(root, "demo-counter");
  const child = spawn(process.execPath, args, {
    env: { ...environment, ...process.env },
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  });
  child.send({ bootstrap, credentials, id, topic, totalsTopic, fatalRecord } satisfies CounterSettings);
  const [code, endedBy] = await once(child, "exit", { signal }).finally(() => child.kill("SIGKILL"));
  if (fatalRecord === undefined ? code !== 0 : !wasKilled(child))
    throw new CommandError("failed", `counter ${name} exited with ${code ?? endedBy}`);
}
