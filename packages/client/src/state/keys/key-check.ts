// Checks on every record that one partitioner has placed all keys, so that equal keys meet in one task.
// At a key that does not fit, the pipeline pauses and samples its inputs. It then stops or warns.

import { repartitionAdvice, StateError } from "../../base/errors/state-errors.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { Member } from "../../log/group/member.ts";
import type { Processor } from "../tasks/processor.ts";
import type { Task } from "../tasks/task.ts";
import { diagnose, type Sighting } from "./diagnosis.ts";
import { allPartitioners, fittingPartitioners, ownPartitioner } from "./partitioners.ts";
import { labelOf, sampleKeys } from "./sample.ts";

const sampleMsMax = 10_000;
/**
 * A record whose key is in an unexpected partition makes the pipeline sample its inputs for the cause.
 * It samples again only when the number of such records has grown by this factor.
 */
const sampleBackoff = 20;

export class KeyCheck {
  /**
   * Whether processing is paused while the inputs are sampled, to find out why a key was in an
   * unexpected partition.
   */
  isSampling = false;
  readonly #member: Member;
  readonly #processor: Processor;
  readonly #onSampled: () => void;
  /**
   * A bit set of the known Kafka partitioners that would have put every key seen so far into the
   * partition where it was found. Never empty.
   */
  #candidates: number;
  #misplaced = 0;
  #nextSampleAt = 1;

  constructor(member: Member, processor: Processor, onSampled: () => void) {
    this.#member = member;
    this.#processor = processor;
    this.#onSampled = onSampled;
    this.#candidates = processor.topics.repartition === undefined ? allPartitioners : ownPartitioner;
  }

  /**
   * Checks that a single known Kafka partitioner would have sent this record's key, and all earlier
   * keys, to the partitions where they were found. If not, one key's state could be split across
   * partitions, so this may start reading a sample of the input topics to find the cause.
   * @returns false if the record must wait until that sample has been examined.
   */
  admits(task: Task, record: ConsumerRecord): boolean {
    const { topics, operator } = this.#processor;
    const { partitionCount } = topics.changelog;
    const { key, topic, partition } = record;
    // librdkafka spreads empty keys at random.
    if (task.isSource || partitionCount === 1 || !key?.length) return true;
    if (operator.checkKeys === false || topic === topics.repartition) return true;
    const { header } = task.state!;
    const candidates = this.#candidates & (header.partitioners ?? allPartitioners);
    const fitting = fittingPartitioners(candidates, key, partition, partitionCount);
    if (fitting !== 0) {
      header.partitioners = this.#candidates = fitting;
      return true;
    }
    task.hasMisplacedKeys = true;
    if (++this.#misplaced < this.#nextSampleAt) return true;
    this.#nextSampleAt *= sampleBackoff;
    this.isSampling = true;
    this.#investigate(record).catch((error: unknown) => {
      if (!this.#member.closing.aborted) this.#member.fail(error);
    });
    return false;
  }

  /**
   * Samples the input topics to find out why this record's key is in an unexpected partition. If the
   * sample proves nothing, it warns and resumes processing.
   * @throws {StateError} if different partitioners or partition counts have separated equal keys.
   */
  async #investigate({ key, topic, partition }: ConsumerRecord): Promise<void> {
    const { topics, warnOnce } = this.#processor;
    const { context, closing } = this.#member;
    const sample: Sighting[] = [];
    await topics.check(closing);
    // A partition that cannot be read makes the sample smaller. Its own task reports the cause.
    await withDeadline(context.ports.clock, sampleMsMax, "sampling keys", closing, (signal) =>
      sampleKeys(this.#member, topics, sample, signal),
    ).catch(() => closing.throwIfAborted());
    const { example, cause } = diagnose(sample, topics.changelog.partitionCount) ?? {};
    const advice = `${repartitionAdvice(topics.id)}; if equal keys need not meet, pass checkKeys: false`;
    if (cause !== undefined)
      throw new StateError(topics.id, "partition-count", `${example}, since ${cause}; ${advice}`);
    const seen = example ?? `the key ${labelOf(key!)} in ${topic}-${partition} was not partitioned like the others`;
    const risk = "records in different partitions do not share their state, so results may be wrong";
    warnOnce("keys.misplaced", `${seen}; ${risk}; if the topic has grown or has several partitioners, ${advice}`);
    this.isSampling = false;
    this.#onSampled();
  }
}
