// Carries a value through the asynchronous calls that a function starts.

import { AsyncLocalStorage } from "node:async_hooks";
import { isNode } from "./engine.ts";

interface AsyncScope<T> {
  run<Result>(value: T, work: () => Result): Result;
  getStore(): T | undefined;
}

/**
 * Creates a scope that carries a value through asynchronous calls. Undefined before Node 24, where the first use
 * of an `AsyncLocalStorage` slows down every promise of the process.
 */
export function nodeAsyncScope<T>(): AsyncScope<T> | undefined {
  return isNode() && Number.parseInt(process.versions.node, 10) >= 24 ? new AsyncLocalStorage<T>() : undefined;
}
