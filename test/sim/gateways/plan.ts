// What the fleet of an MQTT, AMQP or queues seed does.

import type { AmqpPart } from "../../../packages/gateways/amqp/test/fleet/scene.ts";
import type { FleetPace } from "../../support/protocols/fleet.ts";

export type FleetPlan =
  | (FleetPace & { readonly protocol: "mqtt" })
  | (FleetPace & { readonly protocol: "amqp"; readonly parts: readonly AmqpPart[]; readonly hasTrueClocks: boolean })
  | { readonly protocol: "queues"; readonly hasTrueClocks: boolean };
