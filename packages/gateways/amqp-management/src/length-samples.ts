// The history of a queue's length, from the requests that have asked this node for it.

import type { QueueEntry, QueueFigures } from "@varve/gateway-exchanges";
import { RestError } from "@varve/listener";
import type { Call } from "./call.ts";
import { lengthSamplesMax } from "./limits.ts";

interface Sample {
  readonly ready: number;
  readonly unacked: number;
  /** When the queue's length was sampled, in Unix milliseconds. */
  readonly atMs: number;
}

/** The recorded samples of each queue's length, the newest first. */
const histories = new WeakMap<QueueEntry, readonly Sample[]>();

/**
 * Records a sample of the queue's length, and returns RabbitMQ's `messages…_details` fields. Does neither unless
 * the request has the parameter `lengths_age`.
 */
export function lengthDetailsOf(call: Call, queue: QueueEntry, { ready, unacked }: QueueFigures): object {
  if (!call.query.has("lengths_age")) return {};
  const [ageMs, stepMs] = [durationMsOf(call, "lengths_age"), durationMsOf(call, "lengths_incr")];
  const now = { ready, unacked, atMs: Math.floor(call.context.gateway.ports.clock.wallMs()) };
  const history = histories.get(queue) ?? [];
  histories.set(queue, [now, ...history].slice(0, lengthSamplesMax));
  const samples = [now];
  for (const sample of history)
    if (now.atMs - sample.atMs <= ageMs && samples.at(-1)!.atMs - sample.atMs >= stepMs) samples.push(sample);
  return {
    messages_details: detailsOf(samples, (sample) => sample.ready + sample.unacked),
    messages_ready_details: detailsOf(samples, (sample) => sample.ready),
    messages_unacknowledged_details: detailsOf(samples, (sample) => sample.unacked),
  };
}

function detailsOf(samples: readonly Sample[], lengthOf: (sample: Sample) => number): object {
  const now = samples[0]!;
  const rateSince = (earlier = now) => (1_000 * (lengthOf(now) - lengthOf(earlier))) / (now.atMs - earlier.atMs || 1);
  return {
    rate: rateSince(samples[1]),
    avg_rate: rateSince(samples.at(-1)),
    avg: samples.reduce((sum, sample) => sum + lengthOf(sample), 0) / samples.length,
    samples: samples.map((sample) => ({ sample: lengthOf(sample), timestamp: sample.atMs })),
  };
}

function durationMsOf({ query }: Call, name: string): number {
  const seconds = Number(query.get(name) ?? 1);
  if (!Number.isSafeInteger(seconds) || seconds < 1) throw new RestError(400, `${name} must be at least 1 second`);
  return 1_000 * seconds;
}
