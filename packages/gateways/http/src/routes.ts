// Lists the route modules. Each gets its own fastify scope, behind the site and login checks.

import type { App, AppContext } from "./context.ts";
import { aclRoutes } from "./routes/acls.ts";
import { amqpRoutes } from "./routes/amqp.ts";
import { balanceRoutes } from "./routes/balance.ts";
import { clusterRoutes } from "./routes/cluster.ts";
import { connectionRoutes } from "./routes/connections.ts";
import { consoleRoutes } from "./routes/console.ts";
import { deadLetterRoutes } from "./routes/dead-letters.ts";
import { groupRoutes } from "./routes/groups.ts";
import { historyRoutes } from "./routes/history.ts";
import { mirrorRoutes } from "./routes/mirrors.ts";
import { nodeRoutes } from "./routes/nodes.ts";
import { oidcRoutes } from "./routes/oidc.ts";
import { oneJobRoutes } from "./routes/one-job.ts";
import { produceRoute } from "./routes/produce.ts";
import { queueJobRoutes } from "./routes/queue-jobs.ts";
import { queueRoutes } from "./routes/queues.ts";
import { quotaRoutes } from "./routes/quotas.ts";
import { readRoute } from "./routes/read.ts";
import { replayRoutes } from "./routes/replays.ts";
import { scheduleRoutes } from "./routes/schedules.ts";
import { schemaRoutes } from "./routes/schemas.ts";
import { seekRoute } from "./routes/seek.ts";
import { sessionRoutes } from "./routes/session.ts";
import { topicRoutes } from "./routes/topics.ts";
import { transactionRoutes } from "./routes/transactions.ts";
import { userRoutes } from "./routes/users.ts";
import { workerRoutes } from "./routes/workers.ts";
import { streamRoutes } from "./streams/routes.ts";

export type RouteModule = (app: App, context: AppContext) => void | Promise<void>;

export const routeModules: readonly RouteModule[] = [
  // Logins
  sessionRoutes,
  oidcRoutes,

  // Topics and records
  topicRoutes,
  produceRoute,
  readRoute,
  schemaRoutes,

  // Groups, queues, replay and the cluster
  clusterRoutes,
  nodeRoutes,
  connectionRoutes,
  amqpRoutes,
  historyRoutes,
  balanceRoutes,
  mirrorRoutes,
  groupRoutes,
  seekRoute,
  queueRoutes,
  queueJobRoutes,
  deadLetterRoutes,
  oneJobRoutes,
  workerRoutes,
  scheduleRoutes,
  transactionRoutes,
  replayRoutes,

  // Access control
  userRoutes,
  aclRoutes,
  quotaRoutes,

  // Live streams
  streamRoutes,

  // The console
  consoleRoutes,
];
