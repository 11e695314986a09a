// Every table of routes, frames and settings, by the package that serves it.

import type { Cluster } from "../cluster.ts";
import type { Surface } from "../names.ts";
import { amqp10Frames, amqp10Management } from "./amqp10.ts";
import { amqp091, amqpArguments } from "./amqp091.ts";
import { awsSurfaces } from "./aws.ts";
import { grpc, recordService } from "./grpc.ts";
import { kafka } from "./kafka.ts";
import { management } from "./management.ts";
import { pubsubGrpc, pubsubRest } from "./pubsub.ts";
import { pulsarAdmin, pulsarCommands } from "./pulsar.ts";
import { registry } from "./registry.ts";
import { restOf, webSocket } from "./rest.ts";
import { settingSurfaces } from "./settings.ts";
import { mqttPackets, natsOperations, redisCommands, stompFrames, zeromqSockets } from "./subjects.ts";

/** The keys are the directories of `packages/gateways`. A library has no table of its own. */
export const gatewaySurfaces: Readonly<Record<string, readonly Surface[]>> = {
  amqp: [amqp091, amqp10Frames, amqp10Management],
  "amqp-management": [management],
  console: [],
  core: [],
  exchanges: [amqpArguments],
  grpc: [recordService],
  http: [webSocket],
  mqtt: [mqttPackets],
  nats: [natsOperations],
  pubsub: [pubsubGrpc, pubsubRest],
  pulsar: [pulsarCommands, pulsarAdmin],
  redis: [redisCommands],
  "rest-api": [],
  "schema-registry": [registry],
  sqs: awsSurfaces,
  stomp: [stompFrames],
  zeromq: [zeromqSockets],
};

export function surfacesOf({ restRoutes }: Cluster): readonly Surface[] {
  return [grpc, kafka, ...settingSurfaces, restOf(restRoutes), ...Object.values(gatewaySurfaces).flat()];
}
