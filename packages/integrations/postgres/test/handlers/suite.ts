// Declares one test of generated handlers for each library. VARVE_HANDLER_SEEDS=FIRST-LAST chooses other seeds.

import { Random } from "@varve/sim";
import { startCluster } from "@varve/testing";
import pg from "pg";
import { afterAll, expect, test } from "vitest";
import { type Library, pgliteLibrary } from "../libraries/libraries.ts";
import { range } from "../shop.ts";
import { startSharedServer } from "../system/server.ts";
import { drawProgram, formatProgram, type Program, sinkRecords, smallerPrograms } from "./program.ts";
import { repertoireOf } from "./rules.ts";
import { type Bench, createTables, judge, topicName } from "./trial.ts";

const connectionsMax = 4;
const shrunkMax = 3;

export async function testHandlers(libraries: readonly Library[], defaultSeeds: string): Promise<void> {
  const [first, last = first] = (process.env.VARVE_HANDLER_SEEDS ?? defaultSeeds).split("-").map(Number);
  const seeds = range(first!, last! + 1);
  const { server, pool } = await startSharedServer();
  const cluster = await startCluster({ brokers: 1 });
  afterAll(() => cluster[Symbol.asyncDispose]());
  const varve = await cluster.connect({ onWarning() {} });
  await varve.admin.createTopic({ name: topicName, partitions: 1 });
  await varve.send(
    topicName,
    range(0, sinkRecords).map(() => ({ value: "" })),
  );

  for (const [at, library] of libraries.entries())
    test.skipIf(server === undefined)(
      `handlers on ${library.name} are exact, or fail with an error that names their mistake`,
      { timeout: 600_000 + 1_000 * seeds.length },
      async ({ annotate }) => {
        await pool.query(`CREATE DATABASE library_${at}`);
        const url = server.url.replace(/postgres$/, `library_${at}`);
        await using client = await library.open(url, connectionsMax);
        await using stack = new AsyncDisposableStack();
        const own = stack.adopt(new pg.Pool({ connectionString: url, max: 2 }), (opened) => opened.end());
        const inspector = library === pgliteLibrary ? client.db : own;
        await createTables(inspector);
        const bench = { varve, library: library.name, client, inspector };
        const programs = seeds.map((seed) =>
          drawProgram(new Random(seed, library.name), (role) => repertoireOf(library.name, client, role)),
        );
        const verdicts = await judge(bench, programs);

        const failures: string[] = [];
        for (const [index, { kind, detail }] of verdicts.entries()) {
          if (kind !== "wrong") continue;
          const program = programs[index]!;
          const smallest = failures.length < shrunkMax ? await shrink(bench, program, detail) : undefined;
          failures.push(`seed ${seeds[index]}: ${smallest ?? `${formatProgram(program)}\n    ${detail}`}`);
        }
        const count = (wanted: string) => verdicts.filter(({ kind }) => kind === wanted).length;
        await annotate(`${count("exact")} exact, ${count("rejected")} rejected, ${count("wrong")} wrong`);
        expect(failures.length, `\n${failures.join("\n")}\n`).toBe(0);
      },
    );
}

/** Describes the smallest part of a program that still goes wrong. */
async function shrink(bench: Bench, program: Program, detail: string): Promise<string> {
  const candidates = detail === "it hangs" ? [] : smallerPrograms(program);
  const verdicts = await judge(bench, candidates);
  const at = verdicts.findIndex(({ kind }) => kind === "wrong");
  return at === -1 ? `${formatProgram(program)}\n    ${detail}` : shrink(bench, candidates[at]!, verdicts[at]!.detail);
}
