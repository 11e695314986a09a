// The schema registry, and Confluent's REST API for it. Design: docs/decisions/0049-schema-registry.md.

import type { StartProtocol } from "@varve/gateway";
import { serveHttp } from "@varve/listener";
import { registryService } from "./rest/service.ts";

export { schemaApiOf } from "./api.ts";

export const start: StartProtocol = (context) => serveHttp(registryService(context), context.gateway.memory);
