// The rows of `varve.table`: decodes records, and reports invalid and misplaced ones.

import { exactTextOf } from "@varve/model";
import { partitionCountAt } from "@varve/record";
import { andThen, type MaybePromise } from "../../base/async/maybe-promise.ts";
import { describeValue } from "../../base/errors/describe-value.ts";
import { invalidConfig } from "../../base/errors/state-errors.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { partitionOfKey } from "../producer/partitioner.ts";
import { InvalidRecordError, Rejection } from "../typed/errors.ts";
import { isTopic, type TopicRef, topicName } from "../typed/topic.ts";
import { decodeValue } from "../typed/values.ts";
import type { TableOptions } from "./contract.ts";
import { LatestWrites } from "./latest-writes.ts";
import type { RowSource, RowSourceHost } from "./row-source.ts";
import { FailedRow, isPlain } from "./rows.ts";

export class TopicSource implements RowSource {
  readonly #host: RowSourceHost;
  readonly #topic: TopicRef;
  readonly #options: TableOptions;
  readonly #writes: LatestWrites;
  /** The kinds of warning that this table has already emitted. Each is emitted only once. */
  readonly #reported = new Set<string>();
  #isOpen = false;
  /** The highest partition count seen, which outlasts the cached metadata. */
  #partitionCount = 0;

  constructor(host: RowSourceHost, topic: TopicRef, options: TableOptions) {
    this.#host = host;
    this.#topic = topic;
    this.#options = options;
    const { partitioner = partitionOfKey } = options;
    this.#writes = new LatestWrites(host.ends, (key, count) => {
      const partition = partitioner(key, count);
      if (Number.isInteger(partition) && partition >= 0 && partition < count) return partition;
      throw invalidConfig(`partitioner returned ${describeValue(partition)}; expected 0 to ${count - 1}`);
    });
    host.signal.addEventListener("abort", () => this.#writes.clear());
  }

  apply(record: ConsumerRecord): MaybePromise<unknown> {
    const key = textOf("key", record.key);
    if (key instanceof Rejection) return this.#reject(undefined, record, key);
    if (record.value === null) return this.#write(key.value, record, undefined);
    const decoded = isTopic(this.#topic) ? decodeValue(this.#topic, record.value) : textOf("value", record.value);
    return andThen(decoded, (row) =>
      row instanceof Rejection ? this.#reject(key.value, record, row) : this.#write(key.value, record, row.value),
    );
  }

  opened(): void {
    this.#isOpen = true;
    const { firstFailure } = this.#host.rows;
    if (firstFailure !== undefined) this.#reportInvalid(firstFailure);
    const { onMisplaced } = this.#options;
    for (const row of this.#writes.misplaced()) {
      if (onMisplaced === undefined) return this.#warnOfMisplaced();
      this.#reported.add("table.misplaced");
      onMisplaced(row);
    }
  }

  #write(key: string, record: ConsumerRecord, row: unknown): void {
    const known = this.#host.context.metadata.get(record.topic);
    const { growths = [], partitions = [] } = known?.kind === "known" ? known : {};
    const partitionCount = Math.max(partitions.length, this.#partitionCount);
    this.#partitionCount = partitionCount;
    const placedUnder = partitionCountAt({ growths, partitionCount }, record.partition, record.offset);
    const latest = this.#writes.add(key, record, row, placedUnder);
    // While the table opens, a later record may still correct either problem.
    if (this.#isOpen) {
      if (latest.row instanceof FailedRow) this.#reportInvalid(latest.row.error);
      if (this.#writes.hasReplacedValue(key)) this.#warnOfMisplaced();
      this.#writes.forgetOldDeletions();
    }
    if (this.#options.freeze === undefined && isPlain(row))
      this.#warnOnce(
        "table.shared",
        "shares its rows between all reads, so changing one changes it for all; pass freeze: true, or false to allow that",
      );
    const isOwn = latest.partition === record.partition;
    if (isOwn || !this.#host.rows.holds(key, latest.row)) this.#host.rows.set(key, latest.row);
  }

  async #reject(key: string | undefined, record: ConsumerRecord, rejection: Rejection): Promise<unknown> {
    const { onInvalid, invalidRows } = this.#options;
    if (onInvalid !== undefined) return onInvalid(new InvalidRecordError(record, rejection));
    if (key === undefined)
      return this.#reportInvalid(new InvalidRecordError(record, rejection, "to skip it, set onInvalid"));
    const advice =
      invalidRows === "fail-key"
        ? "write a valid value for its key, or delete the key"
        : 'to skip it, set onInvalid; to fail only its key, set invalidRows: "fail-key"';
    return this.#write(key, record, new FailedRow(new InvalidRecordError(record, rejection, advice)));
  }

  #reportInvalid(error: Error): void {
    if (this.#options.invalidRows !== "fail-key") throw error;
    this.#warnOnce("table.invalid", `has an ${error.message}`);
  }

  #warnOfMisplaced(): void {
    this.#warnOnce(
      "table.misplaced",
      "has rows outside their keys' partitions, as after adding partitions, so an old or deleted value can come back. " +
        "List them with onMisplaced, send a tombstone to each listed partition, and then write or delete each key again. " +
        "If all writers use another partitioner, pass it as partitioner. See docs/reference/tables.md",
    );
  }

  #warnOnce(event: string, problem: string): void {
    if (this.#reported.has(event)) return;
    this.#reported.add(event);
    const topic = topicName(this.#topic);
    this.#host.context.warn(`the table of ${topic} ${problem}`, { event, topic });
  }
}

function textOf(field: "key" | "value", bytes: Uint8Array | null): { readonly value: string } | Rejection {
  const value = bytes === null ? undefined : exactTextOf(bytes);
  if (value !== undefined) return { value };
  return new Rejection([{ message: `the ${field} is ${bytes === null ? "missing" : "not UTF-8"}` }]);
}
