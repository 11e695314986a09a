// Audits the declarations of the Exchanges service. The gateway checks the permissions, since only it
// knows the topic name that stands for an exchange or a queue.

import type { DeclareOutcome, DeclareRequest, ExchangeApi } from "@varve/api";
import type { ErrorCode } from "@varve/model";
import type { Caller } from "../acl/caller.ts";
import type { Session } from "../gatekeeper.ts";
import { auditedFailure } from "./batches.ts";

/** Returns the exchange API that acts with a session's permissions. */
export type ExchangeApiFor = (session: Pick<Session<unknown>, "principal" | "permissions" | "quotasOf">) => ExchangeApi;

export function guardExchanges(apiFor: ExchangeApiFor, caller: Caller): ExchangeApiFor {
  return (session) => {
    const api = apiFor(session);
    return {
      listDeclarations: api.listDeclarations,
      async declare(request, signal) {
        if (request.validateOnly) return api.declare(request, signal);
        const audit = (resultAt: (at: number) => "ok" | ErrorCode) => {
          for (const [at, target] of targetsOf(request).entries()) caller.auditChange("declare", target, resultAt(at));
        };
        try {
          const outcomes = await api.declare(request, signal);
          audit((at) => resultOf(outcomes[at]!));
          return outcomes;
        } catch (error) {
          audit(() => auditedFailure(error).code);
          throw error;
        }
      },
    };
  };
}

function targetsOf({ exchanges, queues, bindings }: DeclareRequest): string[] {
  const target = (kind: string, virtualHost: string, ...names: string[]) =>
    `${kind} ${names.map((name) => name.slice(0, 255)).join(" to ")} in ${virtualHost.slice(0, 255)}`;
  return [
    ...exchanges.map(({ virtualHost, name }) => target("exchange", virtualHost, name)),
    ...queues.map(({ virtualHost, name }) => target("queue", virtualHost, name)),
    ...bindings.map(({ virtualHost, source, destination }) => target("binding", virtualHost, source, destination)),
  ];
}

function resultOf({ problem, isDenied }: DeclareOutcome): "ok" | ErrorCode {
  if (problem === undefined) return "ok";
  return isDenied ? "TOPIC_AUTHORIZATION_FAILED" : "INVALID_REQUEST";
}
