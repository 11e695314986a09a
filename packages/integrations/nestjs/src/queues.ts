// `@InjectQueue`, and the module that provides each queue that it has named.

import { Inject, Module, type Provider } from "@nestjs/common";
import { type JobDefinitions, type JobsOf, type Queue, type QueueDefinition, Varve } from "@varve/client";
import { invalid } from "./options.ts";

/** The type of an injected queue, as in `QueueOf<typeof mailQueue>`. */
export type QueueOf<Definition> = JobsOf<Definition> extends infer Jobs extends JobDefinitions ? Queue<Jobs> : never;

/**
 * The providers of all queues that `@InjectQueue` has named. Decorators run as classes load, and Nest reads these
 * lists later, so no queue has to be registered.
 */
const providers: Provider[] = [];
const exported: symbol[] = [];
const tokens = new WeakMap<object, symbol>();

export class VarveQueuesModule {}
Module({ providers, exports: exported })(VarveQueuesModule);

/** Injects the queue of a definition from `defineQueue`. */
export function InjectQueue<Jobs extends JobDefinitions>(
  definition: QueueDefinition<Jobs>,
): PropertyDecorator & ParameterDecorator {
  checkDefinition("@InjectQueue", definition);
  let token = tokens.get(definition);
  if (token === undefined) {
    token = Symbol(`the Varve queue ${definition.name}`);
    tokens.set(definition, token);
    providers.push({ provide: token, inject: [Varve], useFactory: (varve: Varve) => varve.queue(definition) });
    exported.push(token);
  }
  return Inject(token);
}

/**
 * Checks that a decorator was given a queue from `defineQueue`.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function checkDefinition(decorator: string, definition: unknown): void {
  if (typeof (definition as QueueDefinition | undefined)?.encode !== "function" || !("options" in Object(definition)))
    throw invalid(`${decorator} takes a queue from defineQueue; if it got undefined, two files import each other`);
}
