// GET /v1/socket: upgrades to a WebSocket, after the site and login checks that every route has.

import websocket from "@fastify/websocket";
import { openObject, responses } from "@varve/rest-api";
import type { App } from "../context.ts";
import { HttpError } from "../problem.ts";
import type { StreamsContext } from "./context.ts";
import { socketMessageBytesMax } from "./limits.ts";
import { ticketSchema } from "./query.ts";
import { SocketSession } from "./socket-session.ts";
import { type SelectiveUpgradeRequest, socketPath } from "./upgrade.ts";

const schema = {
  operationId: "socket",
  summary: "Produce and consume over a WebSocket",
  description: "Messages are JSON objects of type subscribe, credit, unsubscribe or produce. See docs/streams.md.",
  tags: ["streams"],
  querystring: openObject({}, { ticket: ticketSchema }),
  response: responses({ 101: { description: "The connection is now a WebSocket.", type: "null" } }),
};

export async function socketRoute(app: App, context: StreamsContext): Promise<void> {
  await app.register(websocket, {
    options: { maxPayload: socketMessageBytesMax, clientTracking: false, autoPong: false },
    // The library has already sent the close code for a bad frame, and the session sets a deadline.
    errorHandler: () => {},
  });
  // Node no longer watches the connection of an upgrade that was rejected.
  app.addHook("onSend", ({ raw }, reply, payload, done) => {
    if ((raw as SelectiveUpgradeRequest).upgrade)
      reply.header("connection", "close").raw.once("finish", () => raw.socket.destroySoon());
    done(null, payload);
  });
  app.route({
    method: "GET",
    url: socketPath,
    schema,
    exposeHeadRoute: false,
    config: { takesTicket: true },
    wsHandler: (socket, { caller, raw }) => {
      // The socket's subscriptions and writes fail one by one.
      caller.outlastsOutage = true;
      new SocketSession(context, socket, raw.socket, caller).start();
    },
    handler: (_request, reply) => {
      reply.header("upgrade", "websocket");
      throw new HttpError(426, "INVALID_REQUEST", "this route takes only WebSocket connections", {
        advice:
          "Connect with a WebSocket client, or use GET /v1/stream. A proxy must use HTTP/1.1, and pass on Upgrade and Connection.",
      });
    },
  });
}
