// Runs the gateways' catalog services on every broker, since any may lead their shards. A service's code
// loads with its table's first entry, or with its first call.

import { type Catalog, type CatalogService, exchangesTable, temporaryQueuesTable } from "@varve/api";
import type { ProtocolContext } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import type { Logger } from "@varve/runtime";
import type { ExchangeApiFor, SchemaApiFor } from "@varve/security";
import type { ProtocolModules } from "./protocol-modules.ts";

/**
 * Registers the protocol gateways' background services with the catalog, the cluster's replicated key-value store.
 * Any broker may lead a catalog shard and so run them. Call it before the broker starts.
 */
export function hostProtocolServices(
  catalog: Pick<Catalog, "host">,
  { logger, protocols }: { readonly logger: Logger; readonly protocols?: ProtocolModules | undefined },
  loadContext: () => Promise<ProtocolContext>,
): void {
  catalog.host(temporaryQueuesTable, (hosted) => {
    let service: CatalogService | undefined;
    loadContext()
      .then(({ gateway }) => {
        if (!hosted.signal.aborted) service = gateway.queues.reap(hosted);
      })
      .catch((error: Error) => logger.error("the reaper of temporary queues did not start", { error }));
    // Earlier updates are among the entries that the service reads when it starts.
    return { updated: (updates) => service?.updated(updates) };
  });
  catalog.host(exchangesTable, (hosted) => {
    Promise.all([loadContext(), protocols?.exchanges ?? import("@varve/gateway-exchanges")])
      .then(([context, { reapExchanges }]) => {
        if (!hosted.signal.aborted) reapExchanges(context, hosted);
      })
      .catch((error: Error) => logger.error("the reaper of AMQP queues did not start", { error }));
    // It follows the node's own copy of the table.
    return { updated() {} };
  });
}

/** Serves the Exchanges service, also on a broker without an AMQP or STOMP listener. */
export function lazyExchangeApi(
  health: { readonly isServing: boolean },
  { protocols }: { readonly protocols?: ProtocolModules | undefined },
  loadContext: () => Promise<ProtocolContext>,
): ExchangeApiFor {
  return (session) => {
    const load = async () => {
      if (!health.isServing) throw new ClusterError("BROKER_NOT_AVAILABLE", "the broker is starting or stopping");
      const { exchangeApiOf } = protocols?.exchanges ?? (await import("@varve/gateway-exchanges"));
      return exchangeApiOf(await loadContext(), session);
    };
    return {
      listDeclarations: async (query, signal) => (await load()).listDeclarations(query, signal),
      declare: async (request, signal) => (await load()).declare(request, signal),
    };
  };
}

/** Serves the Schemas service, also on a broker without `registry.listener`. */
export function lazySchemaApi(
  health: { readonly isServing: boolean },
  { protocols }: { readonly protocols?: ProtocolModules | undefined },
  loadContext: () => Promise<ProtocolContext>,
): SchemaApiFor {
  return (session) => {
    const load = async () => {
      if (!health.isServing) throw new ClusterError("BROKER_NOT_AVAILABLE", "the broker is starting or stopping");
      const { schemaApiOf } = protocols?.registry ?? (await import("@varve/gateway-schema-registry"));
      return schemaApiOf(await loadContext(), session);
    };
    return {
      listSubjects: async (query, signal) => (await load()).listSubjects(query, signal),
      listVersions: async (query, signal) => (await load()).listVersions(query, signal),
      getSchema: async (id, signal) => (await load()).getSchema(id, signal),
      getVersion: async (query, signal) => (await load()).getVersion(query, signal),
      getHighestId: async (signal) => (await load()).getHighestId(signal),
      lookUp: async (query, signal) => (await load()).lookUp(query, signal),
      register: async (request, signal) => (await load()).register(request, signal),
      checkCompatibility: async (request, signal) => (await load()).checkCompatibility(request, signal),
      delete: async (request, signal) => (await load()).delete(request, signal),
      getSettings: async (subject, signal) => (await load()).getSettings(subject, signal),
      changeSettings: async (change, signal) => (await load()).changeSettings(change, signal),
    };
  };
}
