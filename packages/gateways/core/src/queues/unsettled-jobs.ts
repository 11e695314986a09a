// Recognises a job that a node takes again after its lock has expired, as it does under overload, although a
// consumer on this node still holds it or has finished it. That job must not be delivered twice.

import type { JobLocation, TakenJob } from "@varve/client";

export interface UnsettledJob {
  /** Of the latest lock. */
  location: JobLocation;
  /** Of its record. It tells another record at that offset after a truncation. */
  readonly timestamp: number;
  /** Set once the consumer has finished it. */
  verdict: "accept" | "reject" | undefined;
}

/** Finished jobs whose verdict was not stored. Another node may get them, so the oldest are forgotten. */
const unstoredJobsMax = 10_000;

export class UnsettledJobs {
  /** By partition and offset. */
  readonly #partitions: Map<number, UnsettledJob>[] = [];
  /** By the location with which each was delivered, those that have got another lock since. */
  readonly #relocked = new WeakMap<JobLocation, UnsettledJob>();
  readonly #unstored = new Set<UnsettledJob>();

  add({ location, record }: TakenJob): void {
    const jobs = this.#partitions[location.partition] ?? new Map();
    this.#partitions[location.partition] = jobs;
    jobs.set(location.offset, { location, timestamp: record.timestamp, verdict: undefined });
  }

  /** @param location any that the job has had. */
  find(location: JobLocation): UnsettledJob | undefined {
    const job = this.#partitions[location.partition]?.get(location.offset);
    return job?.location === location ? job : this.#relocked.get(location);
  }

  /** The earlier delivery of a job that was just taken, if it is unsettled. */
  earlierOf({ location, record }: TakenJob): UnsettledJob | undefined {
    const job = this.#partitions[location.partition]?.get(location.offset);
    const isSame = job?.location.topicId === location.topicId && job.timestamp === record.timestamp;
    return isSame && job.location.deliveryCount < location.deliveryCount ? job : undefined;
  }

  relock(job: UnsettledJob, location: JobLocation): void {
    this.#relocked.set(job.location, job);
    this.#unstored.delete(job);
    job.location = location;
  }

  /** Its verdict was not stored, so it stays known for a while. */
  keep(job: UnsettledJob): void {
    this.#unstored.add(job);
    if (this.#unstored.size > unstoredJobsMax) this.delete(this.#unstored.values().next().value!);
  }

  delete(job: UnsettledJob): void {
    const { partition, offset } = job.location;
    this.#unstored.delete(job);
    if (this.#partitions[partition]!.get(offset) === job) this.#partitions[partition]!.delete(offset);
  }
}
