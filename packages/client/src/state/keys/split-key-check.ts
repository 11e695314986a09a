// Checks that no key of keyed state is in two partitions. That happens if a handler takes the key from a
// record's value, or the records have no key. Each partition then holds only a part of the key's total.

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
const utf8 = new TextEncoder();

export class SplitKeyCheck {
  readonly #member: Member;
  readonly #processor: Processor;
  readonly #tasks: Iterable<Task>;
  #hasWarned = false;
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
   * Warns if a key that the open transaction has changed also has state in another partition of
   * this instance. Only a sample of the keys is checked.
   */
  checkChanges(changed: ReadonlySet<Task>): void {
    const { operator, topics } = this.#processor;
    const { partitionCount } = topics.changelog;
    if (!operator.handlerChoosesKeys || operator.checkKeys === false || partitionCount === 1 || this.#hasWarned) return;
    const holders = this.#holders();
    for (const { state, partition, hasMisplacedKeys } of changed) {
      // Misplaced records have their own warning and remedy.
      if (state === undefined || hasMisplacedKeys) continue;
      const candidates = state.header.partitioners ?? ownPartitioner;
      let keysLeft = Math.ceil(lookupsMax.commit / changed.size / holders.length);
      for (const [id, entry] of state.changes) {
        if (entry === null || !keyEntry.test(id)) continue;
        this.#hasForeignKey ||=
          fittingPartitioners(candidates, utf8.encode(id.slice(1)), partition, partitionCount) === 0;
        this.#lookUp(holders, id, partition);
        if (--keysLeft === 0) break;
      }
    }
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
    const { topics, warnOnce } = this.#processor;
    this.#hasWarned = other.hasMisplacedKeys = other.mustCommit = true;
    const problem = `partitions ${partition} and ${other.partition} each have their own state for the key ${labelOf(utf8.encode(id.slice(1)))}`;
    const advice = `pass a groupBy that returns that key, and before that runs, ${rebuildAdvice(topics.id)}`;
    warnOnce(
      "keys.split",
      `${problem}, so results may be wrong; ${advice}; if that is intended, pass checkKeys: false`,
    );
  }
}
