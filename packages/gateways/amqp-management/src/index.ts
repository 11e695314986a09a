// RabbitMQ's management HTTP API, on the model that AMQP and STOMP share. Manual: docs/reference/amqp-management.md.

import type { StartProtocol } from "@varve/gateway";
import { serveHttp } from "@varve/listener";
import { managementService } from "./service.ts";

export const start: StartProtocol = (context) => serveHttp(managementService(context));
