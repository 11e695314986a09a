// `onceInStep`: commits a step's database writes with its idempotency key and its result.

import type { Stored } from "@varve/client";
import { errorText } from "@varve/runtime";
import { checkFunction, invalid } from "../base/options.ts";
import { adapterOf } from "../database/adapters.ts";
import { resultOf } from "../database/guard.ts";
import type { TransactionOf } from "../database/transaction-of.ts";
import { type Keyed, OnceKey, type OnceOptions } from "./once-key.ts";

/** A redrive with `restart` runs a step again after all of its job's sleeps, and one sleep can take 366 days. */
const defaults = { scope: "step", keepMs: 400 * 86_400_000 };
/** The limit of a step's result. A larger one would fail its job after the commit. */
const resultBytesMax = 262_144;

/**
 * Runs `write` unless it has already committed for this step, and resolves with the result of the run that
 * committed. So a worker may die between the commit and the step's record.
 *
 * ```ts
 * const id = await job.step("reserve", (step) => onceInStep(pool, step, (tx) => reserve(tx, job.data)));
 * ```
 * @param db as for `once`.
 * @param write returns nothing, or a value that JSON can hold.
 * @throws as `once` does; {ClusterError} INVALID_CONFIG, before the commit, for a result that cannot be stored.
 */
export async function onceInStep<Db extends object, Result>(
  db: Db,
  step: Keyed,
  write: (db: TransactionOf<Db>) => Result,
  options: OnceOptions = {},
): Promise<Stored<Awaited<Result>>> {
  const key = new OnceKey("onceInStep", "steps", step, options, defaults);
  checkFunction("onceInStep", "the third argument", write);
  const where = "WHERE scope = $1::text AND key = $2::text";
  const text = await key.transact(db, async (tx): Promise<string | null> => {
    const run = (sql: string, ...values: string[]) => adapterOf(tx)!.run(tx, sql, [key.scope, key.key, ...values]);
    while (!(await key.insert(tx))) {
      // As a JSON string, which no library's plugin parses. An expired row may have been deleted since the insert.
      const [row] = await run(`SELECT coalesce(to_json(result)::text, 'null') AS json FROM ${key.table} ${where}`);
      if (row !== undefined) return JSON.parse(row.json);
    }
    const result = jsonOf(await resultOf(write(tx as never)));
    if (result !== null) await run(`UPDATE ${key.table} SET result = $3::text ${where} RETURNING key AS json`, result);
    return result;
  });
  return text === null ? (undefined as never) : JSON.parse(text);
}

/** @returns null for no result. */
function jsonOf(result: unknown): string | null {
  try {
    const text: string | undefined = JSON.stringify(result, rejectLossy);
    const bytes = Buffer.byteLength(text ?? "");
    if (bytes > resultBytesMax) throw new RangeError(`it has ${bytes} bytes, and the limit is ${resultBytesMax}`);
    return text ?? null;
  } catch (error) {
    throw invalid("onceInStep", `the result cannot be stored as JSON: ${errorText(error)}`);
  }
}

function rejectLossy(this: Record<string, unknown>, name: string, value: unknown): unknown {
  // `value` is what `toJSON` has returned, which for a Buffer is a plain object.
  const given = ArrayBuffer.isView(this[name]) ? this[name] : value;
  const isLossy = [Map, Set, Error, Promise, RegExp, ArrayBuffer].some((type) => given instanceof type);
  if (isLossy || ArrayBuffer.isView(given)) throw new TypeError(`it has a ${given!.constructor.name}`);
  if (typeof value === "number" && !Number.isFinite(value)) throw new TypeError(`it has ${value}`);
  return value;
}
