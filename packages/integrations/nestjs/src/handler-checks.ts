// Finds what would otherwise be ignored without a word: enhancers on a handler, and handlers that get no worker.

import { Logger } from "@nestjs/common";
import { Reflector } from "@nestjs/core";
import { markedPrototypes, onMarked } from "./decorators.ts";
import { invalid } from "./options.ts";

/** The decorators of Nest's enhancers, by their metadata keys. */
const enhancers = {
  __guards__: "@UseGuards",
  __interceptors__: "@UseInterceptors",
  __pipes__: "@UsePipes",
  __exceptionFilters__: "@UseFilters",
};

/**
 * Rejects guards, interceptors, pipes and filters on a handler's method or class. Nest can apply them only together
 * with the global ones, which expect an HTTP request.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function rejectEnhancers(label: string, targets: readonly unknown[]): void {
  const reflector = new Reflector();
  for (const [key, decorator] of Object.entries(enhancers))
    if (targets.some((target) => typeof target === "function" && reflector.get(key, target) !== undefined))
      throw invalid(
        `${decorator} has no effect on the handler ${label}; remove it, or move the handler to another provider`,
      );
}

/**
 * Warns of each class with handlers that none of the `served` objects inherits from, and of each that is loaded
 * later, as by a lazy module.
 * @returns the function that ends these warnings.
 */
export function warnOfUnserved(served: readonly object[]): () => void {
  const warn = (prototype: object) => {
    if (served.some((object) => object === prototype || Object.prototype.isPrototypeOf.call(prototype, object))) return;
    new Logger("Varve").warn(
      `the handlers of ${prototype.constructor.name} do not run; provide the class in a module that is not lazy, and give a scoped factory the class as its token`,
    );
  };
  for (const prototype of markedPrototypes()) warn(prototype);
  return onMarked(warn);
}
