// Checks and creates declarations for an administrator, by the rules that apply to an AMQP client.

import type {
  BindingDeclaration,
  DeclareOutcome,
  DeclareRequest,
  ExchangeDeclaration,
  QueueDeclaration,
} from "@varve/api";
import type { BusCaller, ProtocolContext } from "@varve/gateway";
import type { BindingSpec, ExchangeSpec, HostSession, QueueSpec } from "../contract.ts";
import { ExchangeError } from "../errors.ts";
import {
  type Declarer,
  decideBinding,
  decideExchange,
  lockedError,
  requireUnreserved,
} from "../session/exchange-changes.ts";
import { exchangesOf } from "../session/exchanges.ts";
import { requireCreatable, storageOf } from "../session/queue-storage.ts";
import { unwrap } from "../topology/access.ts";
import {
  ignoredExchangeArguments,
  ignoredQueueArguments,
  queueRulesOf,
  requireEquivalentQueue,
} from "../topology/arguments.ts";
import type { QueueStorage } from "../topology/contract.ts";
import { type Model, modelOf } from "../topology/model.ts";
import { checkName, describe, notFound } from "../topology/names.ts";
import { requireOwnPrefix } from "../topology/twins.ts";
import { Draft } from "../topology/writer.ts";
import { parseArguments, parsePolicy } from "./json-arguments.ts";

/** The predicted outcome of one declaration, and the function that carries it out. */
interface Plan extends Partial<DeclareOutcome> {
  readonly isNew: boolean;
  apply(session: HostSession): Promise<unknown>;
  /** After `apply`, returns the parts of the outcome that may differ from the prediction. */
  applied?(): Partial<DeclareOutcome>;
}

const plainOutcome: DeclareOutcome = { isNew: false, isDenied: false, adoptsTopic: false, ignoredArguments: [] };
/**
 * The session options for an admin request that only declares exchanges, queues and bindings. Such a session
 * neither publishes nor owns anything, so the callbacks do nothing.
 */
const sessionOptions = { hold: () => () => {}, lost() {} };

/**
 * Declares the exchanges, queues and bindings of an admin request, with one outcome each.
 * @throws {ExchangeError} "unavailable"
 */
export async function declare(
  context: ProtocolContext,
  caller: BusCaller,
  request: DeclareRequest,
  signal: AbortSignal,
): Promise<readonly DeclareOutcome[]> {
  const model = modelOf(context);

  async function settle(virtualHost: string, planFor: (declarer: Declarer) => Plan): Promise<DeclareOutcome> {
    try {
      if (virtualHost === "") throw new ExchangeError("precondition", "a virtual host needs a name");
      checkName("a virtual host's name", virtualHost);
      // The plan denies any other caller, without telling it which virtual hosts exist.
      if (model.hostRights.has(caller, virtualHost)) requireOwnPrefix(model, virtualHost);
      const { apply, applied, ...plan } = planFor({
        caller,
        virtualHost,
        exclusiveIds: new Set(),
        isClosed: false,
        lose() {},
      });
      if (request.validateOnly) return { ...plainOutcome, ...plan };
      // Also for one that exists, since an earlier attempt may not have reached every node.
      const session = await exchangesOf(context).open(caller, virtualHost, sessionOptions);
      await apply(session).finally(() => session.close());
      return { ...plainOutcome, ...plan, ...applied?.() };
    } catch (error) {
      if (!(error instanceof ExchangeError) || error.kind === "unavailable") throw error;
      return { ...plainOutcome, problem: error.message, isDenied: error.kind === "denied" };
    }
  }

  async function settleAll<Item extends { readonly virtualHost: string }>(
    items: readonly Item[],
    plan: (model: Model, declarer: Declarer, item: Item, validateOnly: boolean) => Plan,
  ): Promise<DeclareOutcome[]> {
    if (items.length > 0) await model.whenCurrent();
    signal.throwIfAborted();
    return Promise.all(
      items.map((item) => settle(item.virtualHost, (declarer) => plan(model, declarer, item, request.validateOnly))),
    );
  }

  return [
    ...(await settleAll(request.exchanges, planExchange)),
    ...(await settleAll(request.queues, planQueue)),
    ...(await settleAll(request.bindings, planBinding)),
  ];
}

function planExchange(model: Model, declarer: Declarer, given: ExchangeDeclaration): Plan {
  const spec: ExchangeSpec = { ...given, ...tablesOf(given) };
  const isNew = changes(model, decideExchange(model, declarer, spec));
  if (!isNew) requireSamePolicy("exchange", given, spec, model.state.exchange(given.virtualHost, given.name)!);
  return { isNew, ignoredArguments: ignoredExchangeArguments(spec), apply: (session) => session.declareExchange(spec) };
}

function planQueue(model: Model, { caller, virtualHost }: Declarer, given: QueueDeclaration): Plan {
  const { name } = given;
  if (name === "") throw new ExchangeError("precondition", "a queue needs a name");
  checkName("a queue's name", name);
  requireUnreserved("queue", name);
  const spec: QueueSpec = { ...given, ...tablesOf(given), isExclusive: false };
  const queue = { ...spec, id: "", virtualHost, rules: queueRulesOf(virtualHost, spec) };
  const current = model.state.queue(virtualHost, name);
  const storage = current?.storage ?? storageOf(model, caller, virtualHost, queue);
  if (storage === undefined)
    throw new ExchangeError("unavailable", `${describe("queue", virtualHost, name)} is still being deleted`);
  if (current === undefined) requireCreatable(model, caller, { ...queue, storage });
  else {
    unwrap(model.access.checkRedeclare(caller, current));
    if (current.isExclusive) throw lockedError(current);
    requireEquivalentQueue(virtualHost, spec, current);
    requireSamePolicy("queue", given, spec, current);
  }
  return {
    isNew: current === undefined,
    ...topicFieldsOf(storage),
    ignoredArguments: ignoredQueueArguments(spec.arguments),
    apply: (session) => session.declareQueue(spec),
    // Another new queue may have taken the topic's name.
    applied: () => topicFieldsOf(model.state.queue(virtualHost, name)?.storage ?? storage),
  };
}

function topicFieldsOf(storage: QueueStorage): Pick<DeclareOutcome, "topic" | "adoptsTopic"> {
  const isLasting = storage.kind === "topic";
  return { topic: isLasting ? storage.topic : undefined, adoptsTopic: isLasting && !storage.ownsTopic };
}

function planBinding(model: Model, declarer: Declarer, given: BindingDeclaration, validateOnly: boolean): Plan {
  const { virtualHost, source, destination, routingKey } = given;
  const destinationKind = given.isToExchange ? "exchange" : "queue";
  const table = parseArguments(given.argumentsJson);
  const spec: BindingSpec = { source, destination, destinationKind, routingKey, arguments: table };
  const apply = (session: HostSession) => session.bind(spec);
  try {
    return { isNew: changes(model, decideBinding(model, declarer, spec)), apply };
  } catch (error) {
    // The permissions are checked before the ends.
    if (!validateOnly || !(error instanceof ExchangeError) || error.kind !== "not-found") throw error;
    if (!given.isSourcePlanned && model.state.exchange(virtualHost, source) === undefined) throw error;
    if (!given.isDestinationPlanned && model.state[destinationKind](virtualHost, destination) === undefined)
      throw notFound(destinationKind, virtualHost, destination);
    return { isNew: true, apply };
  }
}

function tablesOf(given: QueueDeclaration): Pick<QueueSpec, "arguments" | "policy"> {
  return { arguments: parseArguments(given.argumentsJson), policy: parsePolicy(given.policyJson) };
}

function changes({ state }: Model, decide: (draft: Draft) => void): boolean {
  const draft = new Draft(state);
  decide(draft);
  return !draft.isEmpty;
}

function requireSamePolicy(
  kind: "exchange" | "queue",
  { virtualHost, name }: QueueDeclaration,
  ...both: [received: Pick<QueueSpec, "policy">, current: Pick<QueueSpec, "policy">]
): void {
  const [received, current] = both.map(({ policy = {} }) => JSON.stringify(policy, Object.keys(policy).sort()));
  if (received === current) return;
  const difference = `received ${received} but current is ${current}`;
  throw new ExchangeError(
    "precondition",
    `inequivalent policy for ${describe(kind, virtualHost, name)}: ${difference}`,
  );
}
