// Applies topic ACLs to exchanges and queues. The rules: docs/reference/amqp.md.

import { type BusCaller, checkNamedTopic, claimTopic, type Routes } from "@varve/gateway";
import {
  type AclOperation,
  type Failure,
  failureOf,
  separatorOfTopic,
  subjectOfText,
  translateSubject,
} from "@varve/model";
import { ExchangeError } from "../errors.ts";
import type { Declarations } from "./declarations.ts";
import { clientNameOf, defaultVirtualHost, describe, isSecretName, topicNameOf } from "./names.ts";
import { wordsOf } from "./routing/topic-trie.ts";

/** An exchange or a queue whose ACLs are checked. It need not exist. */
export interface Target {
  readonly kind: "queue" | "exchange";
  readonly virtualHost: string;
  readonly name: string;
  readonly resource: string;
  /** The user who declared the exchange or queue, if it exists. */
  readonly user?: string;
}

/**
 * Whether this is the exchange whose routing keys are subjects shared with other protocols, such as MQTT and NATS
 * (the bus exchange). ACLs on key prefixes apply to it.
 */
export function isBusExchange(virtualHost: string, name: string): boolean {
  return name === "amq.topic" && virtualHost === defaultVirtualHost;
}

export function unwrap(error: ExchangeError | undefined): void {
  if (error !== undefined) throw error;
}

/** Checks ACLs on exchanges, queues and routing keys. Each check returns the denial, if any, and audits it. */
export class Access {
  readonly #state: Declarations;
  readonly #routes: Routes;

  constructor(state: Declarations, routes: Routes) {
    this.#state = state;
    this.#routes = routes;
  }

  target(kind: Target["kind"], virtualHost: string, name: string): Target {
    const declared = kind === "queue" ? this.#state.queue(virtualHost, name) : this.#state.exchange(virtualHost, name);
    return declared ?? { kind, virtualHost, name, resource: topicNameOf(virtualHost, name) };
  }

  check(caller: BusCaller, operation: AclOperation, target: Target): ExchangeError | undefined {
    const { session, clientId } = caller;
    const { permissions, principal } = session;
    if (target.kind === "queue" && isSecretName(target.name)) {
      // Every responder learns the name of a reply queue, which must not let it take the others' replies.
      const isOwn = (target.user ?? principal.user) === principal.user;
      if (isOwn || operation === "write" || operation === "describe") return undefined;
    }
    const isPerMessage = operation === "read" || operation === "write";
    if (isPerMessage && permissions.allowsKey(operation, target.resource, undefined, clientId)) return undefined;
    return denial(
      target,
      checkNamedTopic(caller, operation, clientNameOf(target.virtualHost, target.name), target.resource),
    );
  }

  /**
   * Yields the topics that the caller may create or adopt for a new queue.
   * @throws {ExchangeError} "denied"
   */
  *claimTopic(caller: BusCaller, virtualHost: string, name: string): Generator<string, void> {
    try {
      yield* claimTopic(caller, clientNameOf(virtualHost, name));
    } catch (error) {
      throw denial({ kind: "queue", virtualHost, name }, failureOf(error));
    }
  }

  /**
   * Checks that the caller may redeclare an existing exchange or queue. A caller that may not know of it gets the
   * same denial as for a new one.
   * @param uses the ACL operations of which any one suffices, besides `create`.
   */
  checkRedeclare(
    caller: BusCaller,
    target: Target,
    uses: readonly AclOperation[] = ["describe"],
  ): ExchangeError | undefined {
    if (target.kind === "queue" && isSecretName(target.name)) return undefined;
    const { permissions } = caller.session;
    const resource = { type: "topic", name: target.resource } as const;
    return uses.some((use) => permissions.isGranted(use, resource)) ? undefined : this.check(caller, "create", target);
  }

  /** Checks that the caller may learn whether an exchange or queue exists. Permission to create it suffices. */
  checkDescribe(caller: BusCaller, target: Target): ExchangeError | undefined {
    const mayCreate = caller.session.permissions.allows("create", { type: "topic", name: target.resource });
    return mayCreate ? undefined : this.check(caller, "describe", target);
  }

  /**
   * Checks that the caller may publish to an exchange.
   * @param routingKey undefined for messages with any key.
   */
  checkWrite(caller: BusCaller, virtualHost: string, exchange: string, routingKey?: string): ExchangeError | undefined {
    if (exchange === "" && routingKey !== undefined)
      return this.check(caller, "write", this.target("queue", virtualHost, routingKey));
    if (!isBusExchange(virtualHost, exchange))
      return this.check(caller, "write", this.target("exchange", virtualHost, exchange || "amq.default"));
    return routingKey === undefined
      ? this.checkPattern(caller, "write", "#", true)
      : this.checkKey(caller, "write", routingKey);
  }

  /**
   * Checks the caller's access to one routing key of the exchange that is shared with other protocols (see
   * `isBusExchange`).
   */
  checkKey(
    { session, clientId }: BusCaller,
    operation: "read" | "write",
    routingKey: string,
  ): ExchangeError | undefined {
    const { topic, key } = this.#routes.route("amqp", subjectOfText(routingKey));
    return denial(busTarget, session.permissions.checkKey(operation, topic, key, clientId));
  }

  /**
   * Checks the caller's access to a binding key of the exchange that is shared with other protocols (see
   * `isBusExchange`).
   * @param needsAll whether every routing key that it matches must be allowed, or only some.
   */
  checkPattern(
    caller: BusCaller,
    operation: "read" | "write",
    pattern: string,
    needsAll: boolean,
  ): ExchangeError | undefined {
    const { session, clientId } = caller;
    const { permissions } = session;
    if (!wordsOf(pattern).some(isWildcard)) return this.checkKey(caller, operation, pattern);
    for (const { topic, prefix } of this.#restrictedPrefixes(caller, operation, pattern)) {
      const failure = needsAll
        ? permissions.check(operation, { type: "topic", name: topic })
        : permissions.checkKeyPrefix(operation, topic, prefix, clientId);
      if (failure !== undefined) return denial(busTarget, failure);
    }
    return undefined;
  }

  /**
   * Whether a binding key matches routing keys that the caller may not read, on the exchange that is shared with
   * other protocols (see `isBusExchange`). Not audited.
   */
  isRestricted(caller: BusCaller, pattern: string): boolean {
    return wordsOf(pattern).some(isWildcard) && this.#restrictedPrefixes(caller, "read", pattern).length > 0;
  }

  /**
   * Returns a wildcard pattern's literal prefix for each topic in which the caller may not use all keys with that
   * prefix.
   */
  #restrictedPrefixes({ session, clientId }: BusCaller, operation: "read" | "write", pattern: string) {
    const words = wordsOf(subjectOfText(pattern));
    const levels = words.slice(0, words.findIndex(isWildcard));
    return this.#routes
      .topicsOf("amqp", { levels, rest: "any" })
      .map((topic) => ({ topic, prefix: translateSubject([...levels, ""].join("."), ".", separatorOfTopic(topic)) }))
      .filter(({ topic, prefix }) => !session.permissions.allowsKeyPrefix(operation, topic, prefix, clientId));
  }
}

function isWildcard(word: string): boolean {
  return word === "*" || word === "#";
}

const busTarget = { kind: "exchange", virtualHost: defaultVirtualHost, name: "amq.topic" } as const;

function denial(target: Omit<Target, "resource">, failure: Failure | undefined): ExchangeError | undefined {
  if (failure === undefined) return undefined;
  const subject = describe(target.kind, target.virtualHost, target.name);
  return new ExchangeError("denied", `access to ${subject} refused: ${failure.message}`);
}
