// The routes of exchanges.

import { argumentsJson, type ExchangeEntry } from "@varve/gateway-exchanges";
import { type Call, flagOf, found, type Route, type Routes, Status } from "../call.ts";
import type { Fields } from "../fields.ts";
import { listingParameters, listNamed } from "../listing.ts";

type Listed = Pick<
  ExchangeEntry,
  "virtualHost" | "name" | "type" | "isDurable" | "isAutoDelete" | "isInternal" | "arguments" | "applied"
>;

/** The name of the default exchange in a path. */
export const defaultExchangeName = "amq.default";

const listExchanges: Route = {
  // An exchange has no statistics to leave out.
  query: [...listingParameters, "disable_stats"],
  async handle(call, virtualHost?: string) {
    const { management } = call;
    const declared = await management.list("exchange", virtualHost);
    const hosts = virtualHost === undefined ? await management.hostNames() : [virtualHost];
    const predeclared = hosts.flatMap((host) => [defaultExchangeOf(host), ...management.predeclaredExchanges(host)]);
    return listNamed<Listed>(call, [...predeclared, ...declared], (page) => page.map(exchangeJson));
  },
};

export const exchangeRoutes: Routes = {
  "GET /exchanges": listExchanges,
  "GET /exchanges/*": listExchanges,
  "GET /exchanges/*/*": {
    query: ["disable_stats"],
    handle({ management }, virtualHost, name) {
      if (name !== defaultExchangeName) return exchangeJson(found(management.exchange(virtualHost, name)));
      management.virtualHosts.get(virtualHost);
      return exchangeJson(defaultExchangeOf(virtualHost));
    },
  },
  "PUT /exchanges/*/*": async (call: Call, virtualHost: string, name: string) =>
    new Status(await putExchange(call, virtualHost, name, call.body)),
  "DELETE /exchanges/*/*": {
    query: ["if-unused"],
    async handle(call, virtualHost, name) {
      const conditions = { ifUnused: flagOf(call, "if-unused") };
      const exchange = call.management.exchange(virtualHost, name);
      await call.management.inHost(virtualHost, (session) => session.deleteExchange(name, conditions));
      found(exchange);
      return new Status();
    },
  },
};

/**
 * Declares an exchange.
 * @returns whether the exchange is new.
 */
export async function putExchange(
  { management }: Call,
  virtualHost: string,
  name: string,
  fields: Fields,
): Promise<boolean> {
  const spec = {
    name,
    type: fields.only("type", "durable", "auto_delete", "internal", "arguments").required("type"),
    isDurable: fields.flag("durable", true),
    isAutoDelete: fields.flag("auto_delete"),
    isInternal: fields.flag("internal"),
    arguments: fields.arguments,
  };
  const isNew = management.exchange(virtualHost, name) === undefined;
  await management.inHost(virtualHost, (session) => session.declareExchange(spec));
  return isNew;
}

export function exchangeDefinitionOf(exchange: Listed): object {
  const { name, virtualHost: vhost, type, isDurable: durable, isAutoDelete, isInternal: internal } = exchange;
  return {
    name,
    vhost,
    type,
    durable,
    auto_delete: isAutoDelete,
    internal,
    arguments: JSON.parse(argumentsJson(exchange.arguments)),
  };
}

function exchangeJson(exchange: Listed): object {
  return { ...exchangeDefinitionOf(exchange), policy: exchange.applied?.name };
}

function defaultExchangeOf(virtualHost: string): Listed {
  return {
    virtualHost,
    name: "",
    type: "direct",
    isDurable: true,
    isAutoDelete: false,
    isInternal: false,
    arguments: [],
  };
}
