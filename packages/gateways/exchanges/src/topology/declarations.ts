// The decoded entries and their indexes. Entries may arrive in any order, and may name one that is gone.

import { getOrInsert } from "@varve/model";
import {
  type BindingEntry,
  type ClaimEntry,
  type Entry,
  type ExchangeEntry,
  keys,
  type PolicyEntry,
  predeclaredExchange,
  type QueueEntry,
  type VirtualHostEntry,
} from "./entries.ts";
import { derivedBytesOf, indexBytes } from "./index-memory.ts";
import { defaultVirtualHost, isSecretName, topicPrefixOf } from "./names.ts";
import { BindingIndex } from "./routing/binding-index.ts";
import { addTo, removeFrom } from "./set-map.ts";
import { UsageTable } from "./usage.ts";

/** The exchanges and queues of one virtual host, by name, so that routing need not build a catalog key. */
interface VirtualHost {
  readonly exchanges: Map<string, ExchangeEntry>;
  readonly queues: Map<string, QueueEntry>;
}

const none: ReadonlySet<never> = new Set();

const deletedQueuesMax = 1_000;

export class Declarations {
  readonly usage: UsageTable = new UsageTable();
  /**
   * A counter that rises whenever an entry is set or deleted in this node's copy of the exchanges, queues and
   * bindings.
   */
  changes = 0;
  readonly #entries = new Map<string, Entry>();
  readonly #hosts = new Map<string, VirtualHost>();
  readonly #byId = new Map<string, ExchangeEntry | QueueEntry>();
  readonly #byGroup = new Map<string, QueueEntry>();
  /** The recently deleted queues whose dead letters may still need routing, by share group id. */
  readonly #deleted = new Map<string, QueueEntry>();
  readonly #bySource = new Map<string, BindingIndex>();
  readonly #byDestination = new Map<string, Set<BindingEntry>>();
  readonly #claims = new Map<string, Set<ClaimEntry>>();
  readonly #policies = new Map<string, Set<PolicyEntry>>();
  /** The names of the virtual hosts that were created or have a declaration, by the prefix of their topic names. */
  readonly #byPrefix = new Map<string, Set<string>>();
  #derivedBytes = 0;

  /** An estimate of the heap of the indexes, and of compiled selectors and patterns. */
  get indexBytes(): number {
    const bindingBytes = this.#bySource.size * indexBytes.source + this.#byDestination.size * indexBytes.destination;
    return this.#derivedBytes + bindingBytes + this.#byPrefix.size * indexBytes.virtualHost;
  }

  get entries(): ReadonlyMap<string, Entry> {
    return this.#entries;
  }

  /** The queues that have a share group. */
  get storedQueues(): Iterable<QueueEntry> {
    return this.#byGroup.values();
  }

  get storedQueueCount(): number {
    return this.#byGroup.size;
  }

  /** The version of a key in the stored table of exchanges, queues and bindings, or 0 if the key is absent. */
  versionOf(key: string): number {
    return this.#entries.get(key)?.version ?? 0;
  }

  /**
   * Whether a virtual host was created or has a declaration. Server-named queues do not count, since any user may
   * declare one anywhere.
   */
  hasVirtualHost(name: string): boolean {
    if (name === defaultVirtualHost || this.virtualHost(name) !== undefined) return true;
    const host = this.#hosts.get(name);
    if (host === undefined) return false;
    for (const queue of host.queues.keys()) if (!isSecretName(queue)) return true;
    return host.exchanges.size > 0;
  }

  /** Returns the entry of a virtual host that was created explicitly. Undefined for one that exists only by use. */
  virtualHost(name: string): VirtualHostEntry | undefined {
    return this.#entries.get(keys.virtualHost(name)) as VirtualHostEntry | undefined;
  }

  /**
   * Returns the other existing virtual hosts whose topic names get the same prefix as this one's, as `shop` and
   * `/shop` do.
   */
  twinsOf(name: string): string[] {
    return [...(this.#byPrefix.get(topicPrefixOf(name)) ?? none)].filter(
      (other) => other !== name && this.hasVirtualHost(other),
    );
  }

  /** Yields each prefix that virtual hosts give their topic names, with the existing hosts that have it. */
  *hostsByPrefix(): Iterable<readonly [prefix: string, hosts: string[]]> {
    for (const [prefix, hosts] of this.#byPrefix)
      yield [prefix, [...hosts].filter((host) => this.hasVirtualHost(host))];
  }

  /** Yields the exchanges and queues of a virtual host, without the predeclared exchanges. */
  *declaredIn(virtualHost: string): Iterable<ExchangeEntry | QueueEntry> {
    const host = this.#hosts.get(virtualHost);
    yield* host?.exchanges.values() ?? none;
    yield* host?.queues.values() ?? none;
  }

  policiesOf(virtualHost: string): ReadonlySet<PolicyEntry> {
    return this.#policies.get(virtualHost) ?? none;
  }

  exchange(virtualHost: string, name: string): ExchangeEntry | undefined {
    return this.#hosts.get(virtualHost)?.exchanges.get(name) ?? predeclaredExchange(virtualHost, name);
  }

  /** Looks up a queue by name. Like `byId`, it does not find a queue that is still being created. */
  queue(virtualHost: string, name: string): QueueEntry | undefined {
    return this.#hosts.get(virtualHost)?.queues.get(name);
  }

  byId(id: string): ExchangeEntry | QueueEntry | undefined {
    const declared = this.#byId.get(id);
    if (declared !== undefined) return declared;
    const [, virtualHost, name] = id.split("\0");
    return name === undefined ? undefined : predeclaredExchange(virtualHost!, name);
  }

  queueById(id: string): QueueEntry | undefined {
    const declared = this.#byId.get(id);
    return declared?.kind === "queue" ? declared : undefined;
  }

  queueOfGroup(groupId: string): QueueEntry | undefined {
    return this.#byGroup.get(groupId) ?? this.#deleted.get(groupId);
  }

  bindingsFrom(exchangeId: string): BindingIndex | undefined {
    return this.#bySource.get(exchangeId);
  }

  bindingsTo(id: string): ReadonlySet<BindingEntry> {
    return this.#byDestination.get(id) ?? none;
  }

  /** Whether a binding's source and destination both exist. */
  isLive({ sourceId, destinationId }: BindingEntry): boolean {
    return this.byId(sourceId) !== undefined && this.byId(destinationId) !== undefined;
  }

  isBound(exchangeId: string): boolean {
    for (const binding of this.#bySource.get(exchangeId)?.all ?? none) if (this.isLive(binding)) return true;
    return false;
  }

  claimsOn(queueId: string): ReadonlySet<ClaimEntry> {
    return this.#claims.get(queueId) ?? none;
  }

  consumersOf(queueId: string): number {
    return [...this.claimsOn(queueId)].reduce((sum, { consumers }) => sum + consumers, 0);
  }

  wasUsed(id: string): boolean {
    const use = this.#entries.get(keys.use(id));
    return use?.kind === "use" && use.wasUsed;
  }

  /**
   * Replaces or deletes an entry, and updates the indexes.
   * @returns the earlier entry.
   */
  set(key: string, entry: Entry | undefined): Entry | undefined {
    this.changes += 1;
    const before = this.#entries.get(key);
    if (before !== undefined) this.#unindex(before);
    if (entry === undefined) this.#entries.delete(key);
    else {
      this.#entries.set(key, entry);
      this.#index(entry);
    }
    const changed = entry ?? before;
    if (changed?.kind === "vhost" || changed?.kind === "queue" || changed?.kind === "exchange")
      this.#indexPrefix(changed.virtualHost);
    return before;
  }

  #indexPrefix(name: string): void {
    const isKnown = this.#hosts.has(name) || this.virtualHost(name) !== undefined;
    (isKnown ? addTo : removeFrom)(this.#byPrefix, topicPrefixOf(name), name);
  }

  #index(entry: Entry): void {
    this.usage.count("user" in entry ? entry : undefined, entry.bytes, 1);
    this.#derivedBytes += derivedBytesOf(entry);
    if (entry.kind === "claim") addTo(this.#claims, entry.queueId, entry);
    else if (entry.kind === "policy") addTo(this.#policies, entry.virtualHost, entry);
    else if (entry.kind === "binding") {
      const index = getOrInsert(this.#bySource, entry.sourceId, () => new BindingIndex(entry.routing));
      index.add(entry);
      addTo(this.#byDestination, entry.destinationId, entry);
    } else if (entry.kind === "exchange" || (entry.kind === "queue" && !entry.isCreating)) {
      const host = getOrInsert(this.#hosts, entry.virtualHost, () => ({ exchanges: new Map(), queues: new Map() }));
      this.#byId.set(entry.id, entry);
      if (entry.kind === "exchange") return void host.exchanges.set(entry.name, entry);
      host.queues.set(entry.name, entry);
      if (entry.storage.kind !== "exclusive") this.#byGroup.set(entry.storage.groupId, entry);
    }
  }

  #unindex(entry: Entry): void {
    this.usage.count("user" in entry ? entry : undefined, entry.bytes, -1);
    this.#derivedBytes -= derivedBytesOf(entry);
    if (entry.kind === "claim") removeFrom(this.#claims, entry.queueId, entry);
    else if (entry.kind === "policy") removeFrom(this.#policies, entry.virtualHost, entry);
    else if (entry.kind === "binding") {
      const index = this.#bySource.get(entry.sourceId)!;
      index.remove(entry);
      if (index.all.size === 0) this.#bySource.delete(entry.sourceId);
      removeFrom(this.#byDestination, entry.destinationId, entry);
    } else if (entry.kind === "exchange" || (entry.kind === "queue" && !entry.isCreating)) {
      const host = this.#hosts.get(entry.virtualHost)!;
      (entry.kind === "queue" ? host.queues : host.exchanges).delete(entry.name);
      if (host.queues.size + host.exchanges.size === 0) this.#hosts.delete(entry.virtualHost);
      this.#byId.delete(entry.id);
      // During a snapshot, a successor may have the group already.
      if (entry.kind === "queue" && "groupId" in entry.storage && this.#byGroup.get(entry.storage.groupId) === entry)
        this.#forgetGroup(entry.storage.groupId, entry);
    }
  }

  #forgetGroup(groupId: string, queue: QueueEntry): void {
    this.#byGroup.delete(groupId);
    this.#deleted.delete(groupId);
    if (queue.rules.deadLetterExchange !== undefined) this.#deleted.set(groupId, queue);
    if (this.#deleted.size > deletedQueuesMax) this.#deleted.delete(this.#deleted.keys().next().value!);
  }
}
