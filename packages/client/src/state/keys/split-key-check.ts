// Checks that no key of keyed state is in two partitions. That happens if a handler takes the key from a
// record's value, or the records have no key. Each partition then holds only a part of the key's total.

import { decodeUtf8, encodeUtf8 } from "@varve/model";
import { rebuildAdvice } from "../../base/errors/state-errors.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import { Consumer } from "../../log/consumer/consumer.ts";
import type { Member } from "../../log/group/member.ts";
import type { Processor } from "../tasks/processor.ts";
import type { Task } from "../tasks/task.ts";
import { fittingPartitioners, ownPartitioner } from "./partitioners.ts";
import { labelOf } from "./sample.ts";

/**
 * The most state lookups spent on finding keys that have state in two partitions: per transaction
 * (`commit`), and per sample of the changelog (`sample`).
 */
const lookupsMax = { commit: 200, sample: 10_000 };
const sampleMsMax = 5_000;
const sampleBackoffMs = { min: 10_000, max: 600_000 };
/**
 * Matches the state store keys that consist of a type letter and an application's key: `k` for a
 * value, `c` for a collection, and `t` for a timer.
 */
const keyEntry = /^[kct]/;

export class SplitKeyCheck {
  readonly #member: Member;
  readonly #processor: Processor;
  readonly #tasks: Iterable<Task>;
  /**
   * Whether the pipeline has already warned of a key with state in two partitions. It warns only once, so the
   * checks stop then.
   */
  #hasWarned = false;
  /**
   * The first state key that a handler has used in a partition to which the key does not hash, and that does not
   * contain the input record's key. It is named in a warning that the key's state may be split across partitions.
   */
  #foreignKey: { readonly key: string; readonly partition: number } | undefined;
  /**
   * Whether this pipeline instance has stored state for a key that hashes to another partition. Only
   * then does it search the changelog for keys that have state in two partitions.
   */
  #hasForeignKey = false;
  /**
   * The monotonic time before which the changelog is not sampled again for keys with state in two
   * partitions.
   */
  #nextSampleMs = 0;
  #backoffMs = sampleBackoffMs.min;

  constructor(member: Member, processor: Processor, tasks: Iterable<Task>) {
    this.#member = member;
    this.#processor = processor;
    this.#tasks = tasks;
  }

  /**
   * Notes a key that the handler reads or writes for a record, if other partitions probably have records for it too.
   * A key that contains the record's own key is safe, since all records with that key are in this partition.
   */
  checkKey({ state, partition, hasMisplacedKeys }: Task, key: string, recordKey: string | Uint8Array | null): void {
    if (this.#foreignKey !== undefined || !this.#isEnabled || hasMisplacedKeys || containsKey(key, recordKey)) return;
    const candidates = state!.header.partitioners ?? ownPartitioner;
    const { partitionCount } = this.#processor.topics.changelog;
    if (fittingPartitioners(candidates, encodeUtf8(key), partition, partitionCount) === 0)
      this.#foreignKey = { key, partition };
  }

  /**
   * Before a commit, warns if a key that the transaction has changed also has state in another partition of this
   * instance. Only a sample of the keys is checked. Failing that, it warns if the handler has used a state key
   * that hashes to another partition.
   */
  checkChanges(changed: ReadonlySet<Task>): void {
    if (!this.#isEnabled) return;
    const { partitionCount } = this.#processor.topics.changelog;
    const holders = this.#holders();
    for (const { state, partition, hasMisplacedKeys } of changed) {
      // Misplaced records have their own warning and remedy.
      if (state === undefined || hasMisplacedKeys) continue;
      const candidates = state.header.partitioners ?? ownPartitioner;
      let keysLeft = Math.ceil(lookupsMax.commit / changed.size / holders.length);
      for (const [id, entry] of state.changes) {
        if (entry === null || !keyEntry.test(id)) continue;
        this.#hasForeignKey ||=
          fittingPartitioners(candidates, encodeUtf8(id.slice(1)), partition, partitionCount) === 0;
        this.#lookUp(holders, id, partition);
        if (--keysLeft === 0) break;
      }
    }
    if (this.#foreignKey === undefined || this.#hasWarned) return;
    const { key, partition } = this.#foreignKey;
    const problem = `the state key ${labelOf(encodeUtf8(key))} is used in partition ${partition}, but belongs to another partition`;
    const risk = "records in other partitions do not share its state, so results may be wrong";
    const advice = `${this.#advice}; if all its records are in one partition, pass checkKeys: false`;
    this.#processor.warnOnce("keys.foreign", `${problem}; ${risk}; ${advice}`);
  }

  /**
   * Warns if a key that another instance recently wrote to the changelog also has state in this
   * instance. Does nothing until the next sample is due.
   */
  async sampleChangelog(): Promise<void> {
    const { context, closing } = this.#member;
    const { clock } = context.ports;
    if (!this.#hasForeignKey || this.#hasWarned || clock.monotonicMs() < this.#nextSampleMs) return;
    this.#nextSampleMs = clock.monotonicMs() + this.#backoffMs;
    this.#backoffMs = Math.min(sampleBackoffMs.max, 2 * this.#backoffMs);
    // A partition that cannot be read makes the sample smaller. Its own task reports the cause.
    await withDeadline(clock, sampleMsMax, "sampling state keys", closing, (signal) => this.#sample(signal)).catch(
      () => {},
    );
  }

  async #sample(signal: AbortSignal): Promise<void> {
    const { admin, changelog, changelogName: topic } = this.#processor.topics;
    const owned = this.#holders().map(({ partition }) => partition);
    if (owned.length === 0 || owned.length === changelog.partitionCount) return;
    const share = Math.ceil(lookupsMax.sample / owned.length / (changelog.partitionCount - owned.length));
    const options = { until: "end", isolation: "read-committed", signal } as const;
    for (const { partition, offset: end } of await admin.listOffsets(topic, "latest", { signal })) {
      if (owned.includes(partition)) continue;
      const assignment = { topic, partition, from: { offset: Math.max(0, end! - share) } };
      const ids = new Set<string>();
      for await (const record of new Consumer(this.#member.context, [assignment], options, () => {})) {
        if (record.value === null) ids.delete(record.keyText()!);
        else ids.add(record.keyText()!);
      }
      const holders = this.#holders();
      for (const id of ids) if (keyEntry.test(id)) this.#lookUp(holders, id, partition);
    }
  }

  get #isEnabled(): boolean {
    const { operator, topics } = this.#processor;
    const isChecked = operator.handlerChoosesKeys === true && operator.checkKeys !== false;
    return isChecked && topics.changelog.partitionCount > 1 && !this.#hasWarned;
  }

  get #advice(): string {
    return `pass a groupBy that returns that key, and before that runs, ${rebuildAdvice(this.#processor.topics.id)}`;
  }

  #holders(): Task[] {
    return [...this.#tasks].filter(({ state, isOwned }) => state !== undefined && isOwned);
  }

  /**
   * Warns if the state key `id` of `partition` also has state in another partition among `holders`,
   * since each then sees only part of the key's records.
   */
  #lookUp(holders: readonly Task[], id: string, partition: number): void {
    const other = holders.find((task) => task.partition !== partition && task.state!.get(id) !== undefined);
    if (other === undefined || other.hasMisplacedKeys) return;
    const { warnOnce } = this.#processor;
    this.#hasWarned = other.hasMisplacedKeys = other.mustCommit = true;
    const problem = `partitions ${partition} and ${other.partition} each have their own state for the key ${labelOf(encodeUtf8(id.slice(1)))}`;
    warnOnce(
      "keys.split",
      `${problem}, so results may be wrong; ${this.#advice}; if that is intended, pass checkKeys: false`,
    );
  }
}

function containsKey(stateKey: string, recordKey: string | Uint8Array | null): boolean {
  if (!recordKey?.length) return false;
  if (typeof recordKey === "string") return stateKey.includes(recordKey);
  // Most state keys end with an ASCII record key, which shows without decoding it.
  const start = stateKey.length - recordKey.length;
  let at = 0;
  while (at < recordKey.length && recordKey[at]! < 0x80 && recordKey[at] === stateKey.charCodeAt(start + at)) at += 1;
  return at === recordKey.length || stateKey.includes(decodeUtf8(recordKey));
}
