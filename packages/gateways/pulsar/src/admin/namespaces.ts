// Keeps tenants and namespaces in the catalog. Format: docs/formats/pulsar.md.
//
// Clients may use a namespace without creating it. Such a one exists while it has a topic, and public/default always.

import type { CatalogTable } from "@varve/api";
import type { JsonTable, ProtocolContext } from "@varve/gateway";
import { RestError } from "@varve/listener";
import { pulsarDefaultNamespace, type TopicConfig } from "@varve/model";
import { pulsarNamespacesMax } from "../limits.ts";
import { allRows } from "../rows.ts";
import { namespaceOf } from "../topic-names.ts";

const namespacesTable: CatalogTable = {
  name: "pulsar-namespaces",
  shardBy: "table",
  entriesMax: pulsarNamespacesMax,
  bytesMax: 16_777_216,
};

/** The topic settings that a namespace gives to its topics. */
export type Policies = Partial<Pick<TopicConfig, "pulsar.deduplication.enable" | "pulsar.schema.compatibility">>;

export interface TenantInfo {
  readonly adminRoles: readonly string[];
  readonly allowedClusters: readonly string[];
}

/** The stored value of a tenant (under the key TENANT) or a namespace (under TENANT/NAMESPACE). */
export interface Stored {
  readonly tenant?: TenantInfo;
  readonly policies?: Policies;
}

export class Namespaces {
  readonly #context: ProtocolContext;
  readonly #table: JsonTable<Stored>;

  constructor(context: ProtocolContext) {
    this.#context = context;
    this.#table = context.gateway.named(context.catalog).table(namespacesTable);
  }

  async policiesOf(namespace: string, signal: AbortSignal): Promise<Policies> {
    return (await this.#get(namespace, signal))?.policies ?? {};
  }

  /** The names of all tenants and namespaces. */
  async names(signal: AbortSignal): Promise<string[]> {
    const stored = (await allRows(this.#table, "", signal)).map(({ key }) => key);
    return [...new Set([...stored, ...this.#implied()].flatMap((name) => [name, name.split("/")[0]!]))].sort();
  }

  /**
   * Looks up a tenant or namespace that must exist.
   * @throws {RestError} 404
   */
  async require(name: string, signal: AbortSignal): Promise<Stored> {
    const stored = await this.#get(name, signal);
    if (stored !== undefined || (await this.names(signal)).includes(name)) return stored ?? {};
    throw new RestError(404, `${kindOf(name)} ${name} does not exist`);
  }

  /**
   * Creates a tenant or namespace.
   * @throws {RestError} 409
   */
  async create(name: string, value: Stored, signal: AbortSignal): Promise<void> {
    if (isBuiltIn(name) || !(await this.#table.put(name, value, 0, signal)))
      throw new RestError(409, `${kindOf(name)} ${name} already exists`);
  }

  async update(name: string, change: (stored: Stored) => Stored, signal: AbortSignal): Promise<void> {
    for (;;) {
      const row = await this.#table.get(name, signal);
      if (await this.#table.put(name, change(row?.value ?? {}), row?.version ?? 0, signal)) return;
    }
  }

  /**
   * Deletes a tenant or namespace.
   * @throws {RestError} 404; 409 unless it is empty.
   */
  async delete(name: string, signal: AbortSignal): Promise<void> {
    await this.require(name, signal);
    if (isBuiltIn(name)) throw new RestError(409, `${kindOf(name)} ${name} cannot be deleted`);
    const hasNamespaces = (await this.names(signal)).some((other) => other.startsWith(`${name}/`));
    if (hasNamespaces || this.#implied().has(name))
      throw new RestError(409, `${kindOf(name)} ${name} still has ${hasNamespaces ? "namespaces" : "topics"}`);
    await this.#table.delete(name, undefined, signal);
  }

  async #get(name: string, signal: AbortSignal): Promise<Stored | undefined> {
    return (await this.#table.get(name, signal))?.value;
  }

  #implied(): Set<string> {
    const { broker, gateway } = this.#context;
    const topics = [...broker.topicNames()];
    return new Set([pulsarDefaultNamespace, ...topics.flatMap((topic) => namespaceOf(gateway.topicOf(topic)) ?? [])]);
  }
}

/** Joins a tenant and, if given, a namespace of it. @throws {RestError} 412 */
export function nameOf(...parts: readonly string[]): string {
  if (parts.every((part) => /^[-=:.\w]{1,255}$/.test(part))) return parts.join("/");
  throw new RestError(412, "the name of a tenant or namespace has 1 to 255 letters, digits and characters of _-=:.");
}

function isBuiltIn(name: string): boolean {
  return `${pulsarDefaultNamespace}/`.startsWith(`${name}/`);
}

function kindOf(name: string): string {
  return name.includes("/") ? "namespace" : "tenant";
}
