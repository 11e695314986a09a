// The last hour of the cluster's rates and of its backlogs, in bounded memory. What is unknown is
// null, since a partial sum would look like a drop.

import type { BrokerSample, SampledBacklog } from "@varve/api";
import type { NodeId } from "@varve/model";
import { type Rates, rateNames } from "@varve/rest-api";
import { historyBacklogsMax, historySamplesMax } from "./limits.ts";

/** One sample from every live broker. The sample of a broker that did not respond is undefined. */
export type Reading = ReadonlyMap<NodeId, BrokerSample | undefined>;
export type BacklogKind = "groupLags" | "queueDepths";
type DeliveryRate = "acceptedRate" | "failedRate";

interface Series extends Pick<SampledBacklog, "groupId" | "topicName"> {
  readonly kind: BacklogKind;
  /** The backlog's sizes, as a ring buffer indexed by sample number. NaN where unknown. */
  readonly sizes: Float64Array;
  /** For a queue, ring buffers of its deliveries per second. */
  readonly rates: Readonly<Record<DeliveryRate, Float32Array>> | undefined;
  /**
   * The number of the first sample that had this backlog. `last` is that of the last sample with it, and
   * `lastNonZero` that of the last with a value other than 0.
   */
  readonly first: number;
  last: number;
  lastNonZero: number;
}

/** For how many samples a topic may be missing from a group's backlog before it no longer counts as part of it. */
const missingSamplesMax = 30;

export class History {
  /** The cluster's traffic rates at each sample, oldest first. */
  readonly #samples: { readonly atMs: number; readonly rates: Rates }[] = [];
  readonly #series = new Map<string, Series>();
  /** The number of samples taken since the start, which is also the number of the next. */
  #count = 0;
  #previous: Reading = new Map();

  /**
   * Adds a sample from all brokers to the history.
   * @param atMs a monotonic time, as are the times that the other methods return.
   */
  add(atMs: number, reading: Reading): void {
    if (this.#samples.push({ atMs, rates: ratesOf(this.#previous, reading) }) > historySamplesMax)
      this.#samples.shift();
    this.#previous = reading;
    this.#addBacklogs(reading, this.#count++);
  }

  rates(): readonly { readonly atMs: number; readonly rates: Rates }[] {
    return this.#samples;
  }

  /** A group's or queue's backlog for each sample, summed over the topics that `isVisible` accepts. */
  backlog(
    kind: BacklogKind,
    groupId: string,
    isVisible: (topicName: string) => boolean,
  ): readonly { readonly atMs: number; readonly size: number | null }[] {
    const sizes = this.#sums(kind, groupId, isVisible, (series) => series.sizes);
    return this.#samples.map(({ atMs }, at) => ({ atMs, size: sizes[at] ?? null }));
  }

  /** A queue's deliveries per second for each sample, summed as in `backlog`. */
  deliveries(
    rate: DeliveryRate,
    groupId: string,
    isVisible: (topicName: string) => boolean,
  ): readonly (number | null)[] {
    const sums = this.#sums("queueDepths", groupId, isVisible, (series) => series.rates![rate]);
    return sums.map((sum) => sum && Math.round(sum * 100) / 100);
  }

  #sums(
    kind: BacklogKind,
    groupId: string,
    isVisible: (topicName: string) => boolean,
    ringOf: (series: Series) => ArrayLike<number>,
  ): readonly (number | null)[] {
    const parts = [...this.#series.values()].filter(
      (series) => series.kind === kind && series.groupId === groupId && isVisible(series.topicName),
    );
    return this.#samples.map((_, at) => {
      const number = this.#count - this.#samples.length + at;
      const due = parts.filter(({ first, last }) => first <= number && number <= last + missingSamplesMax);
      const total = due.reduce((sum, series) => sum + ringOf(series)[number % historySamplesMax]!, 0);
      return due.length === 0 || Number.isNaN(total) ? null : total;
    });
  }

  #addBacklogs(reading: Reading, number: number): void {
    const slot = number % historySamplesMax;
    const expired = number - historySamplesMax;
    /** The keys of the series that hold only zeros. They are evicted for a series that has something to show. */
    const flat: string[] = [];
    for (const [key, series] of this.#series) {
      for (const ring of [series.sizes, ...Object.values(series.rates ?? {})]) ring[slot] = Number.NaN;
      if (series.last <= expired) this.#series.delete(key);
      else if (series.lastNonZero <= expired) flat.push(key);
    }
    for (const sample of reading.values()) {
      for (const kind of ["groupLags", "queueDepths"] as const) {
        for (const backlog of sample?.[kind] ?? []) {
          const { groupId, topicName, size, acceptedRate = 0, failedRate = 0 } = backlog;
          const isFlat = size + acceptedRate + failedRate === 0;
          // Topic names contain no space, so keys are unambiguous.
          const key = `${kind} ${topicName} ${groupId}`;
          let series = this.#series.get(key);
          if (series === undefined) {
            if (!this.#makeSpace(isFlat ? [] : flat, expired)) continue;
            const sizes = new Float64Array(historySamplesMax).fill(Number.NaN);
            const rates = kind === "queueDepths" ? { acceptedRate: rateRing(), failedRate: rateRing() } : undefined;
            series = { kind, groupId, topicName, sizes, rates, first: number, last: number, lastNonZero: expired };
            this.#series.set(key, series);
          }
          // After a failover, the old and the new coordinator may both report it.
          series.sizes[slot] = Math.max(series.sizes[slot] || 0, size);
          if (series.rates !== undefined && backlog.acceptedRate !== undefined) {
            series.rates.acceptedRate[slot] = acceptedRate;
            series.rates.failedRate[slot] = failedRate;
          }
          series.last = number;
          if (!isFlat) series.lastNonZero = number;
        }
      }
    }
  }

  #makeSpace(flat: string[], expired: number): boolean {
    while (this.#series.size >= historyBacklogsMax && flat.length > 0) {
      const key = flat.pop()!;
      if (this.#series.get(key)!.lastNonZero <= expired) this.#series.delete(key);
    }
    return this.#series.size < historyBacklogsMax;
  }
}

function rateRing(): Float32Array {
  return new Float32Array(historySamplesMax).fill(Number.NaN);
}

/**
 * Computes the traffic rates between two readings. They are known only if the same processes responded both times,
 * so that no counter was reset and none is missing.
 */
function ratesOf(before: Reading, after: Reading): Rates {
  const pairs = [...after].flatMap(([nodeId, to]) => {
    const from = before.get(nodeId);
    return from && to && from.incarnation === to.incarnation && from.uptimeMs < to.uptimeMs ? [{ from, to }] : [];
  });
  const isKnown = pairs.length > 0 && pairs.length === before.size && pairs.length === after.size;
  const rateOf = (name: keyof Rates) => {
    const perMs = pairs.reduce((sum, { from, to }) => sum + (to[name] - from[name]) / (to.uptimeMs - from.uptimeMs), 0);
    return Math.round(perMs * 100_000) / 100;
  };
  return Object.fromEntries(rateNames.map((name) => [name, isKnown ? rateOf(name) : null])) as Rates;
}
