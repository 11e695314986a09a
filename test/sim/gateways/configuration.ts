// Draws an MQTT, AMQP or queues seed: the cluster and faults of a delivery seed, with a fleet as its only clients.

import type { ServerConfig } from "@varve/model";
import type { Random } from "@varve/sim";
import { amqpParts } from "../../../packages/gateways/amqp/test/fleet/scene.ts";
import type { Configuration } from "../configuration.ts";
import { drawDeliveryConfiguration } from "../delivery/configuration.ts";
import type { Timing } from "../timing.ts";
import type { FleetPlan } from "./plan.ts";

/** Each message has several copies and verdicts, so an AMQP seed is short and runs only some parts of the fleet. */
const amqpTiming: Timing = { busyMs: 14_000, faultsFromMs: 1_500, faultsUntilMs: 13_000, graceMs: 0 };
const amqpPartCount = 3;
/** Rolling and compacting small segments would be much of a seed's work. */
const largeSegments: Partial<ServerConfig> = {
  "transaction.state.log.segment.bytes": 1_048_576,
  "share.coordinator.state.topic.segment.bytes": 1_048_576,
  "catalog.topic.segment.bytes": 1_048_576,
};

export function drawMqttConfiguration(seedRandom: Random): Configuration {
  const random = seedRandom.stream("mqtt");
  return withFleet(
    drawDeliveryConfiguration(seedRandom),
    { protocol: "mqtt", publishMs: random.pick([300, 800]), roamMs: random.pick([3_000, 12_000]) },
    (name) => ({ "mqtt.listener": `${name}:1883` }),
  );
}

export function drawAmqpConfiguration(seedRandom: Random): Configuration {
  const base = drawDeliveryConfiguration(seedRandom);
  const random = seedRandom.stream("amqp");
  const parts = random.shuffle([...amqpParts]).slice(0, amqpPartCount);
  const segments = random.chance(0.75) ? largeSegments : {};
  const { hasTrueClocks } = base.delivery!;
  return withFleet(
    { ...base, timing: amqpTiming, faults: { ...base.faults, pauseMs: random.pick([700, 1_500]) } },
    { protocol: "amqp", parts, hasTrueClocks, publishMs: 1_000, roamMs: random.pick([3_000, 10_000]) },
    (name) => ({ ...segments, "amqp.listener": `${name}:5672` }),
  );
}

export function drawQueuesConfiguration(seedRandom: Random): Configuration {
  const base = drawDeliveryConfiguration(seedRandom);
  const pauseMs = seedRandom.stream("queues").pick([700, 1_500]);
  return withFleet(
    { ...base, timing: amqpTiming, faults: { ...base.faults, pauseMs } },
    { protocol: "queues", hasTrueClocks: base.delivery!.hasTrueClocks },
    (name) => ({
      ...largeSegments,
      "amqp.listener": `${name}:5672`,
      "stomp.listener": `${name}:61613`,
      "sqs.listener": `${name}:9324`,
      "pubsub.listener": `${name}:8085`,
      "pulsar.listener": `${name}:6650`,
    }),
  );
}

function withFleet(
  { delivery: _, servers, faults, ...cluster }: Configuration,
  fleet: FleetPlan,
  settingsOf: (name: string) => Partial<ServerConfig>,
): Configuration {
  return {
    ...cluster,
    servers: servers.map(({ name, config }) => ({
      name,
      config: { ...config, "kafka.listener": [], ...settingsOf(name) },
    })),
    // A client keeps its half of a session, or what it was told, in memory.
    faults: { ...faults, kinds: faults.kinds.map((kind) => (kind === "client-death" ? "process-death" : kind)) },
    fleet,
  };
}
