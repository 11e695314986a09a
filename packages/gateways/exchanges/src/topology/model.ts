// One node's declarations: its copy, the writer of its changes, and the store of its share groups.

import { type CatalogOwner, exchangesTable } from "@varve/api";
import type { ConsumerRecord } from "@varve/client";
import type { BusCaller, Gateway, ProtocolContext, QueueTopics } from "@varve/gateway";
import { getOrInsert, toHex } from "@varve/model";
import { ExchangeError } from "../errors.ts";
import { nameBytesMax } from "../limits.ts";
import type { Message } from "../message/message.ts";
import type { MessageRecord } from "../message/record.ts";
import { GroupStore } from "../stores/group-store.ts";
import { StreamStore } from "../stores/stream-store.ts";
import { Access, isBusExchange } from "./access.ts";
import type { Queue, Route, Topology } from "./contract.ts";
import type { Declarations } from "./declarations.ts";
import { decodeEntry, keys } from "./entries.ts";
import { Holds } from "./holds.ts";
import { HostRights } from "./host-rights.ts";
import { Mirror } from "./mirror.ts";
import { describe, isTooLong, notFound } from "./names.ts";
import type { RoutingNode } from "./routing/local-random.ts";
import { route } from "./routing/route.ts";
import { RoutingLeases } from "./routing-leases.ts";
import { Tasks } from "./tasks.ts";
import { sharedPrefixFindings, warnAboutTwins } from "./twins.ts";
import { UserProofs } from "./user-proofs.ts";
import { Writer } from "./writer.ts";

const models = new WeakMap<Gateway, Model>();

/**
 * Returns the node's single `Model`: its copy of the exchanges, queues and bindings, which is kept current until
 * the node shuts down.
 */
export function modelOf(context: ProtocolContext): Model {
  return getOrInsert(models, context.gateway, () => new Model(context));
}

export class Model implements Topology {
  readonly context: ProtocolContext;
  readonly tasks: Tasks;
  readonly mirror: Mirror;
  readonly state: Declarations;
  readonly leases: RoutingLeases;
  readonly writer: Writer;
  readonly holds: Holds;
  readonly proofs: UserProofs;
  readonly access: Access;
  readonly hostRights: HostRights;
  readonly topics: QueueTopics;
  readonly groupStore: GroupStore;
  readonly streamStore: StreamStore;
  readonly #routingNode: RoutingNode = {
    serves: (queue) => queue.storage.kind !== "exclusive" || this.isOwner(queue.owner),
    randomUint32: () => this.context.gateway.ports.entropy.u32(),
  };

  constructor(context: ProtocolContext) {
    const { gateway, catalog } = context;
    this.context = context;
    this.tasks = new Tasks(gateway.ports, gateway.node.signal);
    this.mirror = new Mirror(gateway.ports.clock, catalog, gateway.node.signal);
    this.state = this.mirror.state;
    this.state.usage.reportTo(gateway.limits);
    gateway.memory.add("catalog", {
      use: () => ({ heapBytes: this.state.indexBytes }),
      copies: () => [["index of amqp-declarations", { heapBytes: this.state.indexBytes }]],
      holders: () => [{ name: "the index of AMQP bindings and policies", amount: this.state.indexBytes }],
    });
    this.leases = new RoutingLeases(context, this.mirror, this.tasks);
    this.writer = new Writer(catalog, this.mirror, this.leases, this.tasks, gateway.memory.gate("catalog"));
    this.holds = new Holds(this);
    this.proofs = new UserProofs(this);
    this.access = new Access(this.state, gateway.routes);
    this.hostRights = new HostRights(context);
    this.topics = gateway.queueTopics("amqp");
    this.groupStore = new GroupStore({ context, topology: this });
    this.streamStore = new StreamStore(gateway, this);
    warnAboutTwins(this.mirror, gateway.ports.logger);
    if (context.config["access.control"] === "off") return;
    context.broker.addHealthSource(() => sharedPrefixFindings(this.state, context.broker));
  }

  /**
   * Returns the identity under which this node owns stored entries, such as exclusive queues and consumer
   * registrations.
   * @throws {ExchangeError} "unavailable" while it is fenced.
   */
  owner(): CatalogOwner {
    const { owner } = this.context.catalog;
    if (owner === undefined) throw new ExchangeError("unavailable", "this node is not part of the cluster now");
    return owner;
  }

  isOwner(owner: CatalogOwner | undefined): boolean {
    const own = this.context.catalog.owner;
    return owner !== undefined && owner.nodeId === own?.nodeId && owner.epoch === own.epoch;
  }

  /** Logs a warning about arguments that have no effect, once per name. */
  warnIgnored(kind: string, names: readonly string[]): void {
    for (const name of names) this.context.gateway.ignoredOptions.warn("amqp", kind, name);
  }

  /** Generates a random id of 24 hexadecimal digits. */
  newId(): string {
    return toHex(this.context.gateway.ports.entropy.bytes(12));
  }

  get changes(): number {
    return this.state.changes;
  }

  whenCurrent(): Promise<void> | undefined {
    return this.leases.whenCurrent();
  }

  route(virtualHost: string, message: Message): Route | ExchangeError | undefined {
    return route(this.state, this.#routingNode, virtualHost, message);
  }

  checkPublish(caller: BusCaller, virtualHost: string, name: string, routingKey: string): ExchangeError | undefined {
    if (isTooLong(routingKey))
      return new ExchangeError("invalid", `a routing key may have at most ${nameBytesMax} bytes`);
    if (isTooLong(name)) return notFound("exchange", virtualHost, name);
    const denial = this.access.checkWrite(caller, virtualHost, name, routingKey);
    if (denial !== undefined || name === "") return denial;
    const exchange = this.state.exchange(virtualHost, name);
    if (exchange === undefined) return notFound("exchange", virtualHost, name);
    if (!exchange.isInternal) return undefined;
    return new ExchangeError("denied", `cannot publish to internal ${describe("exchange", virtualHost, name)}`);
  }

  checkDelivery(caller: BusCaller, { virtualHost, name }: Queue, message: Message): ExchangeError | undefined {
    const denial = this.access.check(caller, "read", this.access.target("queue", virtualHost, name));
    if (denial !== undefined || !isBusExchange(virtualHost, message.exchange)) return denial;
    return this.access.checkKey(caller, "read", message.routingKey);
  }

  isKept(queues: readonly Queue[]): boolean | Promise<boolean> {
    return this.holds.isKept(queues);
  }

  recordOf(message: Message): MessageRecord {
    return this.proofs.recordOf(message);
  }

  messageOf(record: Pick<ConsumerRecord, "value" | "headers">, queueName: string): Message {
    return this.proofs.messageOf(record, queueName);
  }

  queueById(id: string): Queue | undefined {
    return this.state.queueById(id);
  }

  async isDeclared({ id, virtualHost, name }: Queue, signal: AbortSignal): Promise<boolean> {
    const stored = await this.context.catalog.get(exchangesTable, keys.queue(virtualHost, name), signal);
    const entry = stored && decodeEntry(stored);
    return entry?.kind === "queue" && entry.id === id;
  }

  queueOfGroup(groupId: string): Queue | undefined {
    return this.state.queueOfGroup(groupId);
  }
}
