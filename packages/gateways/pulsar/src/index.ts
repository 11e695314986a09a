// Apache Pulsar's binary protocol. Manual: docs/pulsar.md.

import type { StartProtocol } from "@varve/gateway";
import { pulsarNodeOf, serveBinary } from "./server.ts";

export const start: StartProtocol = (context) => serveBinary(pulsarNodeOf(context));

/** Loads the Pulsar gateway together with its admin API, for a node that has `pulsar.http.listener`. */
export function loadWithAdmin(): Promise<{ readonly start: StartProtocol }> {
  return import("./admin/index.ts");
}
