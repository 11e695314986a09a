// `stateTable`: a live view of a pipeline's committed state, read from its changelog.

import { getOrInsert, hasCode, toFailure, tryParseJson } from "@varve/model";
import { parseJsonExactly } from "@varve/record";
import { isThenable } from "../../base/async/maybe-promise.ts";
import { describeValue } from "../../base/errors/describe-value.ts";
import { invalidConfig, StateError } from "../../base/errors/state-errors.ts";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { parseUntypedJson } from "../../base/records/exact-json.ts";
import { Alarm } from "../../base/retries/alarm.ts";
import type { Varve } from "../../facade/varve.ts";
import type { Table } from "../../log/tables/contract.ts";
import { type RowSource, type RowSourceHost, rowSourceOption } from "../../log/tables/row-source.ts";
import { FailedRow } from "../../log/tables/rows.ts";
import { schemaProblem } from "../../log/typed/define-topic.ts";
import { describeRejection, Rejection } from "../../log/typed/errors.ts";
import { validateExactly } from "../../log/typed/exact-numbers.ts";
import type { StandardSchema } from "../../log/typed/standard-schema.ts";
import { checkStateOptions } from "../operators/options.ts";
import { jsonOf, never } from "../stores/entry.ts";
import { changelogOf } from "../tasks/topics.ts";
import { ChangelogPartition, type TableHeader } from "./changelog-partition.ts";

export interface StateTableOptions<Value> extends CallOptions {
  /**
   * A synchronous Standard Schema validator for the pipeline's state values. If it rejects a value,
   * reading that key fails, and the other keys stay readable.
   */
  readonly schema?: StandardSchema<unknown, Value> | undefined;
  /**
   * Limits the table to the state of one of the pipeline's partitions. Each partition has its own
   * state, so use this if the handler stores the same key in several of them.
   */
  readonly partition?: number | undefined;
}

const headerVersions = [1, 2];
const keyedSignature = /^(keyed state|aggregate)\b/;
/**
 * The longest sleep between checks for expired keys. The wall clock can jump, so one long timer could
 * fire too late.
 */
const expiryCheckMs = 60_000;

/**
 * A live table of a pipeline's committed keyed state or running totals, for any process. Its rows
 * are frozen. Resolves when it has caught up. See docs/reference/tables.md.
 * @throws {StateError} if the pipeline has no changelog, or has windows or a join; {ClusterError} INVALID_CONFIG
 */
export async function stateTable<Value = unknown>(
  varve: Varve,
  id: string,
  options: StateTableOptions<Value> = {},
): Promise<Table<Value>> {
  checkStateOptions("stateTable", options, ["schema", "partition", "signal"]);
  if (typeof varve?.table !== "function" || typeof id !== "string")
    throw invalidConfig('stateTable takes the client and the id of a pipeline, as in stateTable(varve, "visits")');
  const problem = options.schema === undefined ? undefined : schemaProblem(options.schema);
  if (problem !== undefined) throw invalidConfig(`the schema of the state ${problem}`);
  const createSource = (host: RowSourceHost) => new ChangelogSource(host, id, options);
  const tableOptions = { signal: options.signal, freeze: true, [rowSourceOption]: createSource };
  try {
    return (await varve.table(changelogOf(id), tableOptions)) as Table<unknown> as Table<Value>;
  } catch (cause) {
    if (!hasCode(cause, "UNKNOWN_TOPIC_OR_PARTITION")) throw cause;
    throw new StateError(id, "changelog", "it has no changelog; start the pipeline first", { cause });
  }
}

class ChangelogSource implements RowSource {
  readonly #host: RowSourceHost;
  readonly #id: string;
  readonly #options: StateTableOptions<unknown>;
  readonly #partitions = new Map<number, ChangelogPartition>();
  readonly #alarm: Alarm;
  #nextExpiryMs = never;
  #warnsOfFailedRow = false;

  constructor(host: RowSourceHost, id: string, options: StateTableOptions<unknown>) {
    const { partition } = options;
    if (partition !== undefined && !(Number.isInteger(partition) && partition in host.ends))
      throw invalidConfig(`partition is ${describeValue(partition)}; expected 0 to ${host.ends.length - 1}`);
    this.#host = host;
    this.#id = id;
    this.#options = options;
    this.#alarm = new Alarm(host.context.ports.clock, () => {
      this.expire();
      this.#schedule();
    });
    host.signal.addEventListener("abort", () => {
      this.#alarm.cancel();
      this.#partitions.clear();
    });
  }

  apply(record: ConsumerRecord): void {
    if (record.partition !== (this.#options.partition ?? record.partition)) return;
    const partition = getOrInsert(this.#partitions, record.partition, () => new ChangelogPartition());
    const key = record.keyText();
    if (key?.startsWith("k")) partition.pending.set(key.slice(1), record.value && record.text());
    else if (key === "h") this.#publish(partition.commit(this.#headerOf(record), this.#wallMs));
  }

  opened(): void {
    this.#warnsOfFailedRow = true;
    this.#warnOfFailedRow();
  }

  holdsBack(partition: number): boolean {
    return (this.#partitions.get(partition)?.pending.size ?? 0) > 0;
  }

  expire(): void {
    if (this.#nextExpiryMs === never || this.#wallMs < this.#nextExpiryMs) return;
    try {
      this.#publish([...this.#partitions.values()].flatMap((partition) => partition.expire(this.#wallMs)));
    } catch (error) {
      this.#host.fail(error);
    }
  }

  explain(cause: unknown): unknown {
    if (!hasCode(cause, "UNKNOWN_TOPIC_OR_PARTITION") && !hasCode(cause, "UNKNOWN_TOPIC_ID")) return cause;
    const problem = "its changelog was deleted or rebuilt; call stateTable again once the pipeline runs";
    return new StateError(this.#id, "changelog", problem, { cause });
  }

  get #wallMs(): number {
    return this.#host.context.ports.clock.wallMs();
  }

  #headerOf(record: ConsumerRecord): TableHeader {
    const header = tryParseJson(record.text()!) as TableHeader | undefined;
    if (!header || !headerVersions.includes(header.version))
      throw new StateError(this.#id, "changelog", "its changelog has a format that this client does not know");
    if (keyedSignature.test(header.signature)) return header;
    const problem = `stateTable reads keyed state and totals without a window, but this state is that of "${header.signature}"`;
    throw new StateError(this.#id, "definition", problem);
  }

  #publish(keys: Iterable<string>): void {
    this.#schedule();
    for (const key of keys) this.#host.rows.set(key, this.#rowOf(key));
    this.#warnOfFailedRow();
  }

  #schedule(): void {
    this.#nextExpiryMs = Math.min(...Array.from(this.#partitions.values(), ({ nextExpiryMs }) => nextExpiryMs));
    if (this.#nextExpiryMs === never) return;
    const waitMs = Math.min(Math.ceil(this.#nextExpiryMs - this.#wallMs), expiryCheckMs);
    this.#alarm.at(this.#host.context.ports.clock.monotonicMs() + waitMs);
  }

  /**
   * Returns a key's decoded state, or undefined if it has none. Returns an error value (`FailedRow`)
   * if the state fails its schema, or if several partitions have state for the key.
   */
  #rowOf(key: string): unknown {
    const holders = [...this.#partitions].filter(([, { entries }]) => entries.has(key));
    if (holders.length === 0) return undefined;
    if (holders.length === 1) return this.#decode(jsonOf(holders[0]![1].entries.get(key)!));
    const numbers = holders.map(([partition]) => partition).sort((one, other) => one - other);
    const problem = `a key has separate values in partitions ${numbers.join(", ")}; pass partition to stateTable to read one`;
    return new FailedRow(new StateError(this.#id, "definition", problem));
  }

  #decode(json: string): unknown {
    const failed = (why: string) =>
      new FailedRow(new StateError(this.#id, "schema", `stored state does not fit the schema of stateTable: ${why}`));
    try {
      const schema = this.#options.schema?.["~standard"];
      if (schema === undefined) return parseUntypedJson(json);
      const value = parseJsonExactly(json);
      const result = validateExactly(value, (parsed) => schema.validate(parsed));
      if (!isThenable(result))
        return result.issues ? failed(describeRejection(new Rejection(result.issues, undefined, value))) : result.value;
      result.then(undefined, () => {});
    } catch (error) {
      return failed(toFailure(error).message);
    }
    throw new StateError(this.#id, "schema", "the schema of stateTable is asynchronous; use a synchronous one");
  }

  /**
   * Warns once if some key's state cannot be read, as when it fails the schema. An application that
   * only watches for changes would not notice otherwise.
   */
  #warnOfFailedRow(): void {
    const failure = this.#warnsOfFailedRow ? this.#host.rows.firstFailure : undefined;
    if (failure === undefined) return;
    this.#warnsOfFailedRow = false;
    this.#host.context.warn(failure.message, { event: "table.invalid", topic: changelogOf(this.#id) });
  }
}
