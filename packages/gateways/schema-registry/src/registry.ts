// What all callers of the registry share on one node.

import type { ProtocolContext } from "@varve/gateway";
import { invariant } from "@varve/model";
import type { Clock, Hashing } from "@varve/runtime";
import { withDeadline } from "./deadline.ts";
import { ParsingQueue } from "./parsing-queue.ts";
import { SchemaLoader } from "./schema-loader.ts";
import { Store, type StoreOptions } from "./store/store.ts";

export class Registry {
  readonly catalog: ProtocolContext["catalog"];
  readonly store: Store;
  readonly queue: ParsingQueue;
  readonly loader: SchemaLoader;
  readonly #clock: Clock;

  constructor(
    options: StoreOptions & Pick<ProtocolContext, "catalog"> & { readonly ports: { readonly hashing: Hashing } },
  ) {
    this.#clock = options.ports.clock;
    this.catalog = options.catalog;
    this.store = new Store(options);
    this.queue = new ParsingQueue(this.#clock);
    this.loader = new SchemaLoader(this.store, this.queue, options.ports.hashing);
  }

  /** Runs an operation with a signal that also aborts at the registry's deadline. */
  withDeadline<Result>(signal: AbortSignal, operation: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    return withDeadline(this.#clock, signal, operation);
  }
}

const registries = new WeakMap<ProtocolContext["gateway"], Registry>();

/** Returns the node's single schema registry. It does nothing until its first operation. */
export function registryOf({ gateway, catalog }: ProtocolContext): Registry {
  const { clock, entropy, hashing } = gateway.ports;
  invariant(hashing !== undefined, "the schema registry needs the hashing port");
  const registry =
    registries.get(gateway) ??
    new Registry({ catalog, ports: { clock, entropy, hashing }, memory: gateway.memory, closing: gateway.node.signal });
  registries.set(gateway, registry);
  return registry;
}
