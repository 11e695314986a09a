// What the route modules share.

import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Gateway } from "@varve/gateway";
import type { Static } from "@varve/rest-api";
import type { FastifyBaseLogger, FastifyInstance, FastifyTypeProvider } from "fastify";
import type { BrowserLogins } from "./access/browser-logins.ts";
import type { Caller } from "./access/caller.ts";
import type { RequestSource } from "./access/proxies.ts";
import type { StreamTickets } from "./access/stream-tickets.ts";
import type { Connections } from "./connections.ts";
import type { MemoryBudget } from "./memory-budget.ts";
import type { HttpGatewayOptions } from "./options.ts";

/** Types each handler's parameters, query, body and result from its route's schemas. */
interface SchemaTypes extends FastifyTypeProvider {
  readonly validator: Static<this["schema"]>;
  readonly serializer: Static<this["schema"]>;
}

export type App = FastifyInstance<Server, IncomingMessage, ServerResponse, FastifyBaseLogger, SchemaTypes>;

export interface AppContext {
  readonly options: HttpGatewayOptions;
  readonly gateway: Gateway;
  readonly connections: Connections;
  readonly logins: BrowserLogins;
  readonly tickets: StreamTickets;
  readonly memory: MemoryBudget;
  /** Aborts when shutdown begins. A response without a natural end must end then. */
  readonly draining: AbortSignal;
}

declare module "fastify" {
  interface FastifyRequest {
    /** Set on every route that is not public. */
    caller: Caller;
    source: RequestSource;
    /** The caller's `holder`, or on a public route its address. */
    holder: string;
  }
  interface FastifyContextConfig {
    /** Served without a login, and without `request.caller`. */
    isPublic?: boolean;
    /** Accepts a stream ticket in the query as its login. */
    takesTicket?: boolean;
    /** The body holds a password or token, which no error may quote. */
    hasSecret?: boolean;
    /** The handler reads the body from `request.raw`. Mark its body schema as `documentationOnly`. */
    readsBody?: boolean;
  }
}
