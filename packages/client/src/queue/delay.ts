// Delayed delivery: adds the header that queues wait for, after checking the topic's retention.

import { ClusterError, queueHeaders } from "@varve/model";
import type { ClientContext } from "../client-context.ts";
import { type DateLike, describeValue, isDate } from "../errors/describe-value.ts";
import { topicsMax } from "../metadata/metadata-cache.ts";
import type { ProducerRecord } from "../producer/producer-record.ts";
import { abandonable } from "../retries/deadline.ts";
import { withHeaders } from "./with-headers.ts";

const refreshMs = 10_000;
/** Producing does not need the describe-configs permission, and every denial is audited. */
const deniedRefreshMs = 600_000;
/** 1973. As seconds, every date up to the year 5000 is below it. */
const plausibleTimeMsMin = 100_000_000_000;
const implausibleTime =
  "deliverAt is a time before 1974, so the job is due at once; pass a Date or Unix time in milliseconds, not seconds, or use delayMs";

/** Give one of the two. Only queues wait; other consumers see the record at once. */
export interface DelayOptions {
  /** No queue delivers the record for this long. A fraction is rounded up. */
  readonly delayMs?: number | undefined;
  /** No queue delivers the record before this time: a `Date`, or milliseconds since the Unix epoch. */
  readonly deliverAt?: number | DateLike | undefined;
}

interface Retention {
  /** Infinite if time does not limit retention, or the user may not read the setting. */
  readonly ms: Promise<number>;
  /** Monotonic. Infinite during the lookup. */
  expiresAtMs: number;
}

export class Delays {
  readonly #context: ClientContext;
  readonly #retentions = new Map<string, Retention>();

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /**
   * @returns a copy of the record.
   * @throws {ClusterError} INVALID_REQUEST if retention could delete it before it is due.
   */
  async apply(
    topic: string,
    record: ProducerRecord,
    options: DelayOptions,
    signal: AbortSignal | undefined,
  ): Promise<ProducerRecord> {
    const nowMs = this.#context.ports.clock.wallMs();
    const dueMs = dueTimeOf(options, nowMs);
    if (dueMs > 0 && dueMs < plausibleTimeMsMin && nowMs >= plausibleTimeMsMin)
      this.#context.unknownOptions.warnOnce(implausibleTime);
    const delayed = withHeaders(record, { [queueHeaders.deliverAt]: String(dueMs) });
    // Retention counts from the record's timestamp.
    const ageMs = dueMs - Math.min(nowMs, record.timestamp ?? nowMs);
    let retentionMs = await abandonable(this.#retentionMs(topic, false), signal);
    if (ageMs >= retentionMs) retentionMs = await abandonable(this.#retentionMs(topic, true), signal);
    if (ageMs < retentionMs) return delayed;
    const problem = `the record is due after ${ageMs} ms, but topic ${topic} has retention.ms=${retentionMs}`;
    const clock =
      options.deliverAt === undefined ? "" : ` (deliverAt is ${dueMs}, and the client's clock shows ${nowMs})`;
    throw new ClusterError("INVALID_REQUEST", `${problem}; shorten the delay or raise the retention${clock}`);
  }

  #retentionMs(topic: string, isFresh: boolean): Promise<number> {
    const { clock } = this.#context.ports;
    const known = this.#retentions.get(topic);
    if (
      known !== undefined &&
      (isFresh ? known.expiresAtMs === Number.POSITIVE_INFINITY : clock.monotonicMs() < known.expiresAtMs)
    )
      return known.ms;
    const keep = (forMs: number, ms: number) => {
      retention.expiresAtMs = clock.monotonicMs() + forMs;
      return ms;
    };
    const onError = (error: unknown) => {
      if (error instanceof ClusterError && error.code === "TOPIC_AUTHORIZATION_FAILED")
        return keep(deniedRefreshMs, Number.POSITIVE_INFINITY);
      this.#retentions.delete(topic);
      throw error;
    };
    const retention: Retention = {
      ms: this.#lookUp(topic).then((ms) => keep(refreshMs, ms), onError),
      expiresAtMs: Number.POSITIVE_INFINITY,
    };
    if (this.#retentions.size >= topicsMax) this.#retentions.clear();
    this.#retentions.set(topic, retention);
    return retention.ms;
  }

  async #lookUp(topic: string): Promise<number> {
    const { brokers, metadata } = this.#context;
    await metadata.resolve(topic, brokers.signal);
    const config = await brokers.lookUp(`describing ${topic}`, ({ admin }, signal) =>
      admin.describeConfigs(topic, signal),
    );
    const setting = (name: string) => config.find(({ key }) => key === name)?.value;
    const retentionMs = Number(setting("retention.ms"));
    return retentionMs >= 0 && setting("cleanup.policy")?.includes("delete") ? retentionMs : Number.POSITIVE_INFINITY;
  }
}

function dueTimeOf({ delayMs, deliverAt }: DelayOptions, nowMs: number): number {
  if ((delayMs === undefined) === (deliverAt === undefined))
    throw new ClusterError("INVALID_CONFIG", "give either delayMs or deliverAt");
  if (delayMs !== undefined) return checkDelayMs("delayMs", delayMs) + nowMs;
  return checkDelayMs("deliverAt", isDate(deliverAt) ? deliverAt.getTime() : deliverAt!);
}

/** The range of `Date`. */
const timeMsMax = 8_640_000_000_000_000;

/** @returns the value, rounded up so that no job is early. @throws {ClusterError} INVALID_CONFIG */
export function checkDelayMs(name: string, value: number): number {
  if (typeof value === "number" && value >= 0 && value <= timeMsMax) return Math.ceil(value);
  throw new ClusterError(
    "INVALID_CONFIG",
    `${name} is ${describeValue(value)}; it must be a number of milliseconds, 0 or more`,
  );
}
