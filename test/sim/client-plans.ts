// Draws random producer and consumer settings for a seed.

import type { Acks } from "@varve/api";
import { type Codec, codecs } from "@varve/model";
import type { Random } from "@varve/sim";

export interface ProducerPlan {
  readonly acks: Acks;
  readonly isIdempotent: boolean;
  readonly codec: Codec;
  readonly lingerMs: number;
  readonly batchBytes: number;
  readonly bufferBytes: number;
  readonly inFlightMax: number;
  readonly deliveryTimeoutMs: number;
  readonly requestTimeoutMs: number;
  /** Maximum records per send operation. */
  readonly recordsMax: number;
  /** Mean pause between operations. */
  readonly pauseMs: number;
  /** True if the client sets the partition, false if the partitioner does. */
  readonly choosesPartition: boolean;
}

export interface ConsumerPlan {
  readonly maxWaitMs: number;
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly prefetchBytes: number;
  /** How long a poll waits. */
  readonly pollMs: number;
  readonly pauseMs: number;
  /** Probability that an operation is a new assignment. */
  readonly reassigns: number;
}

/** Candidate values for each client's mean pause between operations. */
export interface Pace {
  readonly producerPausesMs: readonly number[];
  readonly consumerPausesMs: readonly number[];
}

const busyRecordsMin = 16;

/** Draws `count` plans, each from its own random stream. */
export function draw<Plan>(random: Random, count: number, one: (random: Random) => Plan): readonly Plan[] {
  return Array.from({ length: count }, (_, at) => one(random.stream(String(at))));
}

/** The first producer is busy and uses acks=all, so that the history has enough acks to check. */
export function drawProducers(random: Random, count: number, pace: Pace): readonly ProducerPlan[] {
  const [first, ...others] = draw(random, count, (own) => drawProducer(own, pace)) as [ProducerPlan, ...ProducerPlan[]];
  return [{ ...first, acks: "all", recordsMax: Math.max(busyRecordsMin, first.recordsMax) }, ...others];
}

function drawProducer(random: Random, { producerPausesMs }: Pace): ProducerPlan {
  const acks = random.pick<Acks>(["all", "all", "all", "all", "leader", "none"]);
  return {
    acks,
    isIdempotent: acks !== "none" && random.chance(0.85),
    codec: random.chance(0.5) ? "none" : random.pick(codecs),
    lingerMs: random.pick([0, 0, 5, 50]),
    batchBytes: random.pick([1_024, 8_192, 65_536, 262_144]),
    bufferBytes: random.pick([262_144, 1_048_576]),
    inFlightMax: random.pick([1, 2, 5, 5]),
    deliveryTimeoutMs: random.pick([5_000, 30_000, 120_000]),
    requestTimeoutMs: random.pick([1_000, 5_000, 30_000]),
    recordsMax: random.pick([1, 4, 16, 40]),
    pauseMs: random.pick(producerPausesMs),
    choosesPartition: random.chance(0.3),
  };
}

export function drawConsumer(random: Random, { consumerPausesMs }: Pace): ConsumerPlan {
  return {
    // Never 0: the consumer would fetch in a busy loop and dominate the run.
    maxWaitMs: random.pick([100, 500, 5_000]),
    minBytes: random.pick([1, 1, 1_000]),
    maxBytes: random.pick([1, 2_000, 65_536, 4_194_304]),
    prefetchBytes: random.pick([65_536, 1_048_576]),
    pollMs: random.pick([100, 1_000]),
    pauseMs: random.pick(consumerPausesMs),
    reassigns: random.pick([0.01, 0.05, 0.2]),
  };
}
