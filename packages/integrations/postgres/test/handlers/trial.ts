// Runs many programs at once on one library's small pool, so that a late statement meets another transaction on its
// connection. Then it judges each by its rows and its error.

import { setTimeout as sleep } from "node:timers/promises";
import type { Varve } from "@varve/client";
import { type Connection, defineOutbox, once, sink, sinkSql } from "@varve/postgres";
import type { Client } from "../libraries/libraries.ts";
import { range } from "../shop.ts";
import { Handler, plannedFailure, textOf, type Writer } from "./handler.ts";
import { findDifference, type Row } from "./model.ts";
import { type Program, sinkRecords } from "./program.ts";
import { namesMistake } from "./rules.ts";

export interface Verdict {
  readonly kind: "exact" | "rejected" | "wrong";
  readonly detail: string;
}

export interface Bench {
  readonly varve: Varve;
  readonly library: string;
  readonly client: Client;
  /** Reaches the same database, without the library under test. */
  readonly inspector: Connection;
}

interface Outcome {
  /** The records that Varve claims to have applied. */
  readonly applied: readonly number[];
  /** The error with which the handler has failed for good. */
  readonly error: string | undefined;
}

export const topicName = "handled";
const handlersAtOnce = 10;
const attemptsMax = 4;
/** Only catches a hang. */
const handlerMsMax = 60_000;
const outbox = defineOutbox({ name: "handlers" });
let handlers = 0;

export async function createTables(inspector: Connection): Promise<void> {
  const xid = "xid text DEFAULT pg_current_xact_id()";
  const statements = [
    outbox.sql,
    sinkSql(),
    `CREATE TABLE effects (value text, ${xid})`,
    `ALTER TABLE varve_handlers_outbox ADD ${xid}`,
  ];
  for (const statement of statements) await inspector.query(statement);
}

export async function judge(bench: Bench, programs: readonly Program[]): Promise<Verdict[]> {
  const trials = programs.map((program) => {
    const id = `h${++handlers}`;
    const write: Writer = async (tx, call, index) =>
      program.role === "outbox"
        ? outbox.in(tx).send(topicName, { value: `${id} ${call} ${index}` })
        : bench.client.run(tx, `INSERT INTO effects (value) VALUES ('${id} ${call} ${index}')`);
    return {
      id,
      program,
      handler: new Handler(program, bench.client, write),
      outcome: undefined as Outcome | undefined,
    };
  });
  const waiting = trials.values();
  const work = async () => {
    for (const trial of waiting) {
      const { id, program, handler } = trial;
      const running = (program.role === "sink" ? runSink(bench, id, handler) : retry(bench, id, program, handler)).then(
        (outcome) => handler.settled().then(() => outcome),
      );
      trial.outcome = await Promise.race([running, sleep(handlerMsMax, undefined, { ref: false })]);
    }
  };
  await Promise.all(range(0, handlersAtOnce).map(work));
  const rows = await readRows(bench.inspector);
  return trials.map(({ id, program, handler, outcome }): Verdict => {
    if (outcome === undefined) return { kind: "wrong", detail: "it hangs" };
    const { applied, error } = outcome;
    const difference = findDifference(handler.calls, applied, rows.get(id) ?? []);
    if (difference !== undefined) return { kind: "wrong", detail: `${difference} (${error ?? "no error"})` };
    if (error === undefined) return { kind: "exact", detail: "" };
    return namesMistake(bench.library, program, error)
      ? { kind: "rejected", detail: error }
      : { kind: "wrong", detail: `its error names no mistake that it makes: ${error}` };
  });
}

async function readRows(inspector: Connection): Promise<Map<string, Row[]>> {
  const { rows } = await inspector.query<{ value: string; xid: string }>(
    "SELECT value, xid FROM effects UNION ALL SELECT convert_from(value, 'UTF8'), xid FROM varve_handlers_outbox",
  );
  const parsed = rows.map(({ value, xid }) => {
    const [id, call, write] = value.split(" ");
    return { id: id!, call: Number(call), write: Number(write), xid };
  });
  return Map.groupBy(parsed, ({ id }) => id);
}

/** Repeats a failed job or request, as a queue or a user does. A job that has succeeded is delivered again. */
async function retry({ client }: Bench, id: string, { role }: Program, handler: Handler): Promise<Outcome> {
  const body = (tx: object) => handler.handle(tx, [0]);
  const deliver = () => once(client.db, { idempotencyKey: id }, body, { scope: "handlers" });
  let error: string | undefined;
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    try {
      await (role === "once" ? deliver().then(deliver) : client.transaction(body));
      return { applied: [0], error: undefined };
    } catch (thrown) {
      error = textOf(thrown);
    }
  }
  return { applied: [], error };
}

/** Runs a sink until it has applied all records, or has given up on one. */
async function runSink({ varve, client, inspector }: Bench, id: string, handler: Handler): Promise<Outcome> {
  let error: string | undefined;
  const fail = (thrown: unknown) => {
    error ??= textOf(thrown);
  };
  const options = {
    id,
    topics: topicName,
    onError(thrown: Error) {
      if (![plannedFailure, "Trying smaller batches"].some((text) => thrown.message.includes(text))) fail(thrown);
    },
    deadLetter(_record: unknown, thrown: unknown) {
      fail(thrown);
      throw thrown;
    },
  };
  const run = sink(varve, client.db, options, (records, tx) =>
    handler.handle(
      tx,
      records.map(({ offset }) => offset),
    ),
  );
  const ended = run.catch(fail);
  const position = async () => {
    const sql = "SELECT max(next_offset)::integer AS next FROM varve_offsets WHERE sink = $1";
    return (await inspector.query<{ next: number }>(sql, [id])).rows[0]?.next ?? 0;
  };
  while (error === undefined && (handler.calls.length === 0 || (await position()) < sinkRecords)) await sleep(25);
  run.close();
  await ended;
  const applied = range(0, await position());
  return { applied, error: applied.length === sinkRecords ? undefined : error };
}
