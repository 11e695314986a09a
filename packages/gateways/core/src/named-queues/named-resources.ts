// Assembles the tables and registries of SQS, Pub/Sub and Pulsar. Design: docs/decisions/0048-named-queues.md.

import type { CatalogApi, CatalogTable } from "@varve/api";
import type { BusCaller } from "../bus/contract.ts";
import { hasAccess, requireAccess } from "./access.ts";
import { audited } from "./audit.ts";
import { BacklogAdmin } from "./backlog-admin.ts";
import type { NamedAccess, NamedRegistry, NamedResources, WantedNames } from "./contract.ts";
import { Entries } from "./entries.ts";
import { EntryNames } from "./entry-names.ts";
import { type NamedHost, ownerOf, pinOf } from "./host.ts";
import { CatalogJsonTable } from "./json-table.ts";
import type { Named } from "./named-entity.ts";
import { Pulls } from "./pulls.ts";
import { storedOf } from "./stored-entry.ts";
import { Writes } from "./writes.ts";

export function namedResources(host: Omit<NamedHost, "protocol" | "topics">, catalog: CatalogApi): NamedResources {
  const { ports, node } = host.gateway;
  return {
    table: (table) => new CatalogJsonTable({ clock: ports.clock, catalog, table, prefix: "", closing: node.signal }),
    registry: (protocol, table, wantedNames) =>
      namedRegistry({ ...host, protocol, topics: host.gateway.queueTopics(protocol) }, catalog, table, wantedNames),
  };
}

function namedRegistry<Attributes>(
  host: NamedHost,
  catalog: CatalogApi,
  table: CatalogTable,
  wantedNames: WantedNames | undefined,
): NamedRegistry<Attributes> {
  const names = new EntryNames(host.protocol, wantedNames);
  const entries = new Entries<Attributes>(host, catalog, table, names);
  const pulls = new Pulls(host, entries as Entries<unknown>);
  const writes = new Writes(host, entries.topics);

  async function backlogOf(caller: BusCaller, access: NamedAccess, queue: Named<unknown>, signal: AbortSignal) {
    requireAccess(caller, access, storedOf(queue));
    const { partitionCount } = await entries.topics.require(queue, signal);
    await pulls.restoreGroup(queue, signal);
    const varve = await host.gateway.node.client();
    await varve.raw.jobs.awaitTopic(queue.topic, pinOf(host, queue), signal);
    return new BacklogAdmin(varve, queue, ownerOf(host, queue), partitionCount, signal);
  }

  async function changeBacklog<Result>(
    caller: BusCaller,
    verb: "purge" | "reset",
    queue: Named<unknown>,
    signal: AbortSignal,
    change: (backlog: BacklogAdmin) => Promise<Result>,
  ): Promise<Result> {
    const backlog = await backlogOf(caller, "read", queue, signal);
    return audited(host, caller, { verb, name: queue.name, entry: storedOf(queue) }, change(backlog));
  }

  return {
    get: (name, signal) => entries.get(name, signal),
    cached: (name, signal) => entries.cached(name, signal),
    watch: (listener) => entries.watch(listener),
    list: (caller, query, signal) => entries.list(caller, query, signal),
    require: (caller, access, entry) => requireAccess(caller, access, storedOf(entry)),
    authorize: (caller, access, name, entry) => names.authorize(caller, access, name, entry && storedOf(entry)),
    allows: (caller, access, entry) => hasAccess(caller, access, storedOf(entry)),
    ownerOf: (entry) => ownerOf(host, entry),
    hasTopic: (entry) => entries.topics.known(entry) !== undefined,
    create: (caller, name, spec, signal) => entries.create(caller, name, spec, signal),
    update: (caller, name, change, signal) => entries.update(caller, name, change, signal),
    delete: (caller, name, signal, ifId) => entries.delete(caller, name, signal, ifId),
    repair: (name, signal) => entries.repair(name, signal),
    receive: (caller, queue, options) => pulls.receive(caller, queue, options),
    settle: (caller, queue, receipts, settlement) => pulls.settle(caller, queue, receipts, settlement),
    counts: async (caller, queue, signal) => (await backlogOf(caller, "describe", queue, signal)).counts(),
    purge: (caller, queue, signal) => changeBacklog(caller, "purge", queue, signal, (backlog) => backlog.purge()),
    reset: (caller, queue, target, signal) =>
      changeBacklog(caller, "reset", queue, signal, (backlog) => backlog.reset(target)),
    startOffsets: async (caller, queue, signal) => (await backlogOf(caller, "read", queue, signal)).startOffsets(),
    writer: (caller, hold) => writes.writer(caller, hold),
    send: (caller, topic, records) => writes.send(caller, topic, records),
  };
}
