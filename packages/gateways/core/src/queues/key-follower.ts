// Gives a consumer the next jobs of the keys that it holds, before it has finished the earlier ones. That suits only a
// consumer whose acks are cumulative: it works in order, and may need more jobs before it acknowledges any.

import type { FollowedJob } from "@varve/api";
import { type ClusterError, followedJobsMax, subjectOfBytes } from "@varve/model";
import type { HeldJob, ReceivedJob } from "./held-job.ts";
import { type Demand, JobReader } from "./job-reader.ts";
import { isOutage } from "./leader-link.ts";
import { bytesPerTakeMax, jobsPerTakeMax } from "./limits.ts";
import type { LoopConsumer, QueueLoop } from "./queue-loop.ts";

/**
 * Acquires more jobs with the keys that a consumer is already working on. A queue that keeps key order
 * normally withholds a key's next job until the previous one is acknowledged, so a consumer that
 * acknowledges in batches would wait forever.
 *
 * It reads only while the consumer has a job with a key. If one job of a response cannot be delivered,
 * it requeues the later ones too, to keep their order.
 */
export class KeyFollower {
  readonly #loop: QueueLoop;
  readonly #consumer: LoopConsumer;
  /** The latest job of each key that the consumer has received, by partition and key. */
  readonly #last = new Map<string, HeldJob>();
  /** The reader that acquires further jobs of the consumer's keys. Set while the consumer holds a job with a key. */
  #reader: JobReader | undefined;
  #isUpdateDue = false;
  #isClosed = false;

  constructor(loop: QueueLoop, consumer: LoopConsumer) {
    this.#loop = loop;
    this.#consumer = consumer;
  }

  /**
   * Records a job's key, so that the key's next jobs are acquired. Call it for each job that the consumer
   * receives.
   */
  delivered({ record: { key }, location }: ReceivedJob): void {
    if (key === null) return;
    this.#last.set(`${location.id.partition} ${subjectOfBytes(key)}`, location);
    this.wake();
  }

  /**
   * Decides again, in the next turn, whether to acquire. Call it when the consumer's credit or unacknowledged
   * jobs change.
   */
  wake(): void {
    if (this.#isUpdateDue || (this.#last.size === 0 && this.#reader === undefined)) return;
    this.#isUpdateDue = true;
    this.#loop.ports.clock.defer(() => this.#update());
  }

  close(): void {
    this.#isClosed = true;
    this.#update();
  }

  #update(): void {
    const { ports, held } = this.#loop;
    this.#isUpdateDue = false;
    for (const [key, job] of this.#last)
      if (this.#isClosed || !job.isHeld || job.ackType !== undefined) this.#last.delete(key);
    if (this.#last.size === 0) {
      void this.#reader?.close();
      this.#reader = undefined;
      return;
    }
    const follows = [...this.#last.values()]
      .slice(-followedJobsMax)
      .map(({ id, offset }): FollowedJob => ({ partition: id.partition, offset }));
    if (this.#reader !== undefined) return this.#reader.select({ follows });
    const sink = { demand: () => this.#demand(), receive: this.#receive, failed: this.#failed };
    this.#reader = new JobReader(ports, held, sink, { follows });
    this.#reader.start(held.ifOwner);
  }

  #demand(): Demand {
    return { jobs: Math.min(this.#consumer.credit(), jobsPerTakeMax), bytes: bytesPerTakeMax, mayWait: true };
  }

  /**
   * Stops acquiring further jobs of the consumer's keys after an error that cannot be retried. It
   * leaves reporting and recovery to the `QueueLoop`, which reads the same queue. Acquiring starts
   * again with the consumer's next job or ack.
   */
  readonly #failed = (error: ClusterError): void => {
    if (isOutage(error) && this.#loop.held.links.length > 0) return;
    void this.#reader?.close();
    this.#reader = undefined;
  };

  readonly #receive = (jobs: readonly ReceivedJob[], _: boolean, requeues: number): void => {
    const { held } = this.#loop;
    // These jobs would overtake any that were requeued since the request was sent.
    let isTaking = held.requeues === requeues;
    for (const job of jobs) {
      job.location.consumer = this.#consumer;
      isTaking &&= this.#consumer.credit() > 0 && this.#consumer.deliver(job);
      if (!isTaking) held.settle(job.location, "return");
    }
  };
}
