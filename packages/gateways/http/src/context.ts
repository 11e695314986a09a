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
    /** The authenticated caller. Set on every route that is not public. */
    caller: Caller;
    source: RequestSource;
    /**
     * The user or address to which the request's use of node-wide limits is charged: the caller's `holder`, or on
     * a public route the client's address.
     */
    holder: string;
  }
  interface FastifyContextConfig {
    /** Whether the route is served without a login, and without `request.caller`. */
    isPublic?: boolean;
    /** Whether the route accepts a stream ticket (a short-lived secret in the URL's query) as its login. */
    takesTicket?: boolean;
    /** Whether the route's body holds a password or token, which no error may quote. */
    hasSecret?: boolean;
    /**
     * Whether the handler itself reads the body from `request.raw`. If so, mark its body schema as
     * `documentationOnly`.
     */
    readsBody?: boolean;
  }
}
