// RabbitMQ's management HTTP API, on the model that AMQP and STOMP share. Manual: docs/reference/amqp-management.md.

import type { StartProtocol } from "@varve/gateway";
import { exchangesOf } from "@varve/gateway-exchanges";
import { serveHttp } from "@varve/listener";
import { managementService } from "./service.ts";

export const start: StartProtocol = (context) => {
  const exchanges = exchangesOf(context);
  return serveHttp(
    { ...managementService(context), close: (signal) => exchanges.close(signal) },
    context.gateway.memory,
  );
};
