// Collects the consecutive records of each flow (a tree of dependent jobs), so that a topic gets them in one batch. A
// queue finds a parent's children by their distance in offsets, and needs them all when it reads the parent.

import { ConsumerRecord } from "@varve/client";
import { detached } from "@varve/client/tooling";
import { type FlowNode, invariant } from "@varve/model";
import { flowNodeOf, orphanedHeaders } from "@varve/record";
import { memoryOf } from "./merge-input.ts";

/** The most bytes that a replay collects of one flow. The SDK writes a flow of at most 1 MB. */
const runBytesMax = 4 * 1024 * 1024;

interface OpenRun {
  readonly jobs: { readonly record: ConsumerRecord; readonly node: FlowNode }[];
  bytes: number;
}

export interface EndedRun {
  readonly records: readonly ConsumerRecord[];
  /** Whether a parent job lacks some of its children. Its record has then been changed, so that a queue rejects it. */
  readonly hasOrphans: boolean;
}

export class FlowRuns {
  /** By source partition, the jobs collected so far of its current flow. */
  readonly #runs = new Map<number, OpenRun>();

  /** The offset of the first collected job of the partition's current flow, if there is one. */
  startOf(partition: number): number | undefined {
    return this.#runs.get(partition)?.jobs[0]?.record.offset;
  }

  /**
   * Whether the record does not continue the flow being collected in its partition, which must therefore be taken
   * first.
   */
  interrupts(record: ConsumerRecord): boolean {
    const run = this.#runs.get(record.partition);
    if (run === undefined) return false;
    const [last, node] = [run.jobs.at(-1)!, flowNodeOf(record)];
    const follows = record.offset === last.record.offset + 1 && node?.index === last.node.index + 1;
    return !follows || node.size !== last.node.size || run.bytes > runBytesMax;
  }

  /**
   * Keeps a copy of a record if it is a job in a flow.
   * @returns false for any other record.
   */
  hold(record: ConsumerRecord): boolean {
    const node = flowNodeOf(record);
    if (node === undefined) return false;
    invariant(!this.interrupts(record), "a record joins a flow that it does not continue");
    const run = this.#runs.get(record.partition) ?? { jobs: [], bytes: 0 };
    run.jobs.push({ record: detached(record), node });
    run.bytes += memoryOf(record);
    this.#runs.set(record.partition, run);
    return true;
  }

  /** Whether the jobs collected for the partition end with their flow's last job. */
  isComplete(partition: number): boolean {
    const node = this.#runs.get(partition)?.jobs.at(-1)?.node;
    return node !== undefined && node.index === node.size - 1;
  }

  /** Removes and returns the collected jobs of the partition's current flow. */
  take(partition: number): EndedRun | undefined {
    const jobs = this.#runs.get(partition)?.jobs;
    if (jobs === undefined) return undefined;
    this.#runs.delete(partition);
    const lastIndex = jobs.at(-1)!.node.index;
    const isOrphaned = ({ children }: FlowNode) => children.some((child) => child > lastIndex);
    return {
      records: jobs.map(({ record, node }) => (isOrphaned(node) ? orphanOf(record) : record)),
      hasOrphans: jobs.some(({ node }) => isOrphaned(node)),
    };
  }
}

function orphanOf({ topic, partition, offset, timestamp, key, value, headers }: ConsumerRecord): ConsumerRecord {
  return new ConsumerRecord(topic, partition, offset, timestamp, key, value, orphanedHeaders(headers));
}
