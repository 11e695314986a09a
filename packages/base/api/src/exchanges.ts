// AMQP's and STOMP's declarations: their catalog table, which every broker hosts without loading a gateway,
// and the API that lists and creates them.

import type { NodeId } from "@varve/model";
import type { CatalogTable } from "./catalog.ts";

export const exchangesTable: CatalogTable = {
  name: "amqp-declarations",
  shardBy: "table",
  entriesMax: 250_000,
  bytesMax: 268_435_456,
};

/** The most exchanges, queues and bindings in one page of a listing. */
export const listedDeclarationsMax = 500;
export const listedVirtualHostsMax = 1_000;
/** The most exchanges, the most queues and the most bindings that one call may declare. */
export const declarationsPerCallMax = 100;
/** The kinds of AMQP declaration, in the order in which a listing returns them. */
export const declarationKinds = ["exchange", "queue", "binding"] as const;
export type DeclarationKind = (typeof declarationKinds)[number];

interface Declaration {
  readonly virtualHost: string;
  /** The declaration's AMQP arguments, as a JSON object. Whole numbers stand for AMQP integers. */
  readonly argumentsJson: string;
}

interface NamedDeclaration extends Declaration {
  readonly name: string;
  readonly isDurable: boolean;
  readonly isAutoDelete: boolean;
  /**
   * A JSON object of arguments that override `argumentsJson`, like a RabbitMQ policy. A client that
   * redeclares the exchange or queue does not repeat them.
   */
  readonly policyJson: string;
}

export interface ExchangeDeclaration extends NamedDeclaration {
  readonly type: string;
  readonly isInternal: boolean;
}

export type QueueDeclaration = NamedDeclaration;

interface Binding extends Declaration {
  readonly source: string;
  readonly destination: string;
  /** Whether the binding's destination is an exchange rather than a queue. */
  readonly isToExchange: boolean;
  readonly routingKey: string;
}

export interface BindingDeclaration extends Binding {
  /**
   * Whether the caller will declare the binding's source first, so that it may be missing in a `validateOnly`
   * request.
   */
  readonly isSourcePlanned: boolean;
  readonly isDestinationPlanned: boolean;
}

export interface DeclareRequest {
  readonly exchanges: readonly ExchangeDeclaration[];
  readonly queues: readonly QueueDeclaration[];
  readonly bindings: readonly BindingDeclaration[];
  /** Whether to only check the declarations, and change nothing. Limits on their number are then not checked. */
  readonly validateOnly: boolean;
}

export interface DeclareOutcome {
  /** Whether the exchange, queue or binding did not exist before. */
  readonly isNew: boolean;
  /** Why the declaration was rejected; undefined if it succeeded. */
  readonly problem?: string | undefined;
  /** Whether the declaration was rejected for a missing permission. */
  readonly isDenied: boolean;
  /** The topic that stores the declared queue's messages. Undefined for a temporary queue. */
  readonly topic?: string | undefined;
  /** Whether the queue's topic existed before the queue, so that its records become messages. */
  readonly adoptsTopic: boolean;
  /** The names of the arguments that have no effect. */
  readonly ignoredArguments: readonly string[];
}

export interface DeclarationQuery {
  /** The virtual host to list. If it is empty, as `kind`, `search` and `after` may be, it selects everything. */
  readonly virtualHost: string;
  /** The kind of declaration to list: a `DeclarationKind`, or empty for all. */
  readonly kind: string;
  /** A text that the listed names, or a binding's source, destination or routing key, must contain. */
  readonly search: string;
  /** The cursor at which this page starts: the `next` of the previous page. */
  readonly after: string;
  /** The most exchanges, queues and bindings to return, counted together. 0 returns only the counts. */
  readonly limit: number;
}

export interface ListedExchange extends ExchangeDeclaration {
  /** The names of the arguments that have no effect. */
  readonly ignoredArguments: readonly string[];
}

export interface ListedQueue extends QueueDeclaration {
  readonly isExclusive: boolean;
  readonly ignoredArguments: readonly string[];
  /** The topic that stores the queue's messages. Undefined for a temporary queue. */
  readonly topic?: string | undefined;
  /** The queue's share group. Undefined for a queue that its node keeps in memory. */
  readonly groupId?: string | undefined;
  /**
   * The number of the queue's AMQP and STOMP consumers. Undefined for a queue that its node keeps
   * in memory.
   */
  readonly consumers?: number | undefined;
  /** The node of an exclusive queue's connection. */
  readonly nodeId?: NodeId | undefined;
}

export interface ListedBinding extends Binding {
  readonly selector?: string | undefined;
}

export interface VirtualHostCounts {
  readonly name: string;
  readonly exchanges: number;
  readonly queues: number;
  readonly bindings: number;
}

/** One page of AMQP exchanges, queues and bindings, ordered by virtual host, kind and name. */
export interface DeclarationPage {
  /** The numbers of exchanges, queues and bindings in each virtual host, over all pages. */
  readonly virtualHosts: readonly VirtualHostCounts[];
  /** The page's exchanges, without the `amq.*` exchanges that every virtual host has. */
  readonly exchanges: readonly ListedExchange[];
  readonly queues: readonly ListedQueue[];
  readonly bindings: readonly ListedBinding[];
  /** The cursor to pass as `after` for the next page. Undefined on the last page. */
  readonly next?: string | undefined;
}

/**
 * Lists and declares AMQP exchanges, queues and bindings. Both calls throw INVALID_REQUEST for a malformed
 * request, and COORDINATOR_NOT_AVAILABLE if a retry may help.
 */
export interface ExchangeApi {
  /** Lists one page of the exchanges, queues and bindings that the caller may describe. */
  listDeclarations(query: DeclarationQuery, signal: AbortSignal): Promise<DeclarationPage>;
  /**
   * Creates the exchanges, queues and bindings that are missing, and is safe to repeat.
   * @returns their outcomes, in that order.
   */
  declare(request: DeclareRequest, signal: AbortSignal): Promise<readonly DeclareOutcome[]>;
}
