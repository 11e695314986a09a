// Lists the route modules. Each gets its own fastify scope, behind the site and login checks.

import type { FastifyInstance } from "fastify";
import type { AppContext } from "./context.ts";
import { produceRoute } from "./routes/produce.ts";
import { readRoute } from "./routes/read.ts";
import { sessionRoutes } from "./routes/session.ts";
import { topicRoutes } from "./routes/topics.ts";
import { streamRoutes } from "./streams/routes.ts";

export type RouteModule = (app: FastifyInstance, context: AppContext) => void | Promise<void>;

export const routeModules: readonly RouteModule[] = [
  // Logins
  sessionRoutes,

  // Topics and records
  topicRoutes,
  produceRoute,
  readRoute,

  // Groups, queues, replay and the cluster

  // Live streams
  streamRoutes,

  // The console
];
