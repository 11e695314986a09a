// `varve.admin.amqp`: the exchanges, queues and bindings of AMQP and STOMP.

import type * as api from "@varve/api";
import { declarationsPerCallMax, listedDeclarationsMax } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ClientContext } from "../../connection/client-context.ts";

/** The arguments of an AMQP declaration as JSON values, such as `{ "x-message-ttl": 60000 }`. */
export type AmqpArguments = Readonly<Record<string, unknown>>;

type Parsed<Fields> = Omit<Fields, "argumentsJson" | "policyJson"> & { readonly arguments: AmqpArguments };
interface WithPolicy {
  /**
   * Arguments that override the declared arguments, like a RabbitMQ policy. A client that
   * redeclares the exchange or queue does not repeat them.
   */
  readonly policy: AmqpArguments;
}

export type AmqpExchange = Parsed<api.ListedExchange> & WithPolicy;
export type AmqpQueue = Parsed<api.ListedQueue> & WithPolicy;
export type AmqpBinding = Parsed<api.ListedBinding>;

export interface AmqpListOptions extends CallOptions {
  readonly virtualHost?: string | undefined;
  readonly kind?: api.DeclarationKind | undefined;
  /**
   * Lists only declarations with this text in their name, or in a binding's source, destination or
   * routing key.
   */
  readonly search?: string | undefined;
  /** The cursor at which to continue: the `next` of the previous page. */
  readonly after?: string | undefined;
  /**
   * The page size, for exchanges, queues and bindings together. Default 100, at most 500. 0 returns
   * only the counts.
   */
  readonly limit?: number | undefined;
}

export interface AmqpPage extends Pick<api.DeclarationPage, "virtualHosts" | "next"> {
  /** The page's exchanges, without the `amq.*` exchanges that every virtual host has. */
  readonly exchanges: readonly AmqpExchange[];
  readonly queues: readonly AmqpQueue[];
  readonly bindings: readonly AmqpBinding[];
}

export interface AmqpDeclarations {
  readonly exchanges: readonly (Parsed<api.ExchangeDeclaration> & WithPolicy)[];
  readonly queues: readonly (Parsed<api.QueueDeclaration> & WithPolicy)[];
  readonly bindings: readonly Omit<AmqpBinding, "selector">[];
}

export interface AmqpDeclareOptions extends CallOptions {
  /**
   * Validates the declarations without creating them. Limits on the number of declarations are not
   * checked.
   */
  readonly validateOnly?: boolean | undefined;
  /** Called with the number of declarations that have an outcome. */
  readonly onProgress?: ((count: number) => void) | undefined;
}

export type AmqpOutcome = api.DeclareOutcome;
/** The outcome of each declared exchange, queue and binding, in request order. */
export type AmqpOutcomes = Readonly<Record<keyof AmqpDeclarations, readonly AmqpOutcome[]>>;

/**
 * The most declarations of each kind in one request. The limit for queues is lower, since each
 * creates a topic and a share group.
 */
const perCallMax = { exchanges: declarationsPerCallMax, queues: 20, bindings: declarationsPerCallMax };
/**
 * The most JSON characters of declarations in one request. A character takes up to 3 bytes, and a
 * request holds a megabyte.
 */
const callLengthMax = 300_000;
const noEffect = { isNew: false, isDenied: false, adoptsTopic: false, ignoredArguments: [] };

export class AmqpAdmin {
  readonly #context: ClientContext;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /**
   * Lists one page of the exchanges, queues and bindings that the caller may describe, ordered by
   * virtual host, kind and name.
   */
  async list(options: AmqpListOptions = {}): Promise<AmqpPage> {
    const { virtualHost = "", kind = "", search = "", after = "", limit = 100, signal } = options;
    if (!Number.isInteger(limit) || limit < 0 || limit > listedDeclarationsMax)
      throw new ClusterError("INVALID_REQUEST", `limit must be a whole number from 0 to ${listedDeclarationsMax}`);
    const query = { virtualHost, kind, search, after, limit };
    const page = await this.#call("listing exchanges", (api, within) => api.listDeclarations(query, within), signal);
    return {
      ...page,
      exchanges: page.exchanges.map(withPolicy),
      queues: page.queues.map(withPolicy),
      bindings: page.bindings.map(withArguments),
    };
  }

  /**
   * Creates the missing exchanges, queues and bindings, with the permissions that an AMQP client
   * needs, and changes nothing that exists. Each declaration succeeds or fails alone, but a binding
   * fails with either of its ends.
   * @throws if the cluster fails. Some may have been created then, and the call is safe to repeat.
   */
  async declare(declarations: AmqpDeclarations, options: AmqpDeclareOptions = {}): Promise<AmqpOutcomes> {
    const { validateOnly = false, onProgress, signal } = options;
    let count = 0;
    const send = async <Kind extends keyof AmqpDeclarations>(kind: Kind, items: api.DeclareRequest[Kind]) => {
      const outcomes: AmqpOutcome[] = [];
      for (const part of partsOf<object>(items, perCallMax[kind])) {
        const request = { exchanges: [], queues: [], bindings: [], [kind]: part, validateOnly };
        outcomes.push(
          ...(await this.#call(`declaring ${kind}`, (api, within) => api.declare(request, within), signal)),
        );
        count += part.length;
        onProgress?.(count);
      }
      return outcomes;
    };
    const exchanges = await send("exchanges", declarations.exchanges.map(withJson));
    const queues = await send("queues", declarations.queues.map(withJson));

    const isAccepted = new Map<string, boolean>();
    const keyOf = (...parts: string[]) => JSON.stringify(parts);
    for (const [kind, outcomes] of [
      ["exchanges", exchanges],
      ["queues", queues],
    ] as const)
      for (const [at, { virtualHost, name }] of declarations[kind].entries())
        isAccepted.set(keyOf(kind, virtualHost, name), outcomes[at]!.problem === undefined);
    const planned = declarations.bindings.map((binding) => {
      const { virtualHost, source, destination, isToExchange } = binding;
      const hasSource = isAccepted.get(keyOf("exchanges", virtualHost, source));
      const hasDestination = isAccepted.get(keyOf(isToExchange ? "exchanges" : "queues", virtualHost, destination));
      if (hasSource === false) return "its source was rejected";
      if (hasDestination === false) return "its destination was rejected";
      return { ...withJson(binding), isSourcePlanned: !!hasSource, isDestinationPlanned: !!hasDestination };
    });
    const sent = await send(
      "bindings",
      planned.filter((binding) => typeof binding !== "string"),
    );
    let next = 0;
    const bindings = planned.map((one) => (typeof one === "string" ? { ...noEffect, problem: one } : sent[next++]!));
    return { exchanges, queues, bindings };
  }

  #call<Result>(
    what: string,
    call: (api: api.ExchangeApi, signal: AbortSignal) => Promise<Result>,
    signal: AbortSignal | undefined,
  ): Promise<Result> {
    return this.#context.brokers.lookUp(what, ({ exchanges }, within) => call(exchanges, within), signal);
  }
}

function* partsOf<Item>(items: readonly Item[], countMax: number): Iterable<Item[]> {
  let part: Item[] = [];
  let length = 0;
  for (const item of items) {
    const added = JSON.stringify(item).length;
    if (part.length === countMax || (part.length > 0 && length + added > callLengthMax)) {
      yield part;
      [part, length] = [[], 0];
    }
    part.push(item);
    length += added;
  }
  if (part.length > 0) yield part;
}

function withJson<Item extends { readonly arguments: AmqpArguments } & Partial<WithPolicy>>(item: Item) {
  const { arguments: table, policy = {}, ...rest } = item;
  return { ...rest, argumentsJson: JSON.stringify(table), policyJson: JSON.stringify(policy) };
}

function withArguments<Item extends { readonly argumentsJson: string }>({ argumentsJson, ...rest }: Item) {
  return { ...rest, arguments: JSON.parse(argumentsJson) as AmqpArguments };
}

function withPolicy<Item extends api.QueueDeclaration>({ argumentsJson, policyJson, ...rest }: Item) {
  const [table, policy] = [argumentsJson, policyJson].map((json) => JSON.parse(json) as AmqpArguments);
  return { ...rest, arguments: table!, policy: policy! };
}
