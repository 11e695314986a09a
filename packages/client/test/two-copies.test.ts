// Two copies of the SDK in one process recognize each other's errors and definitions.

import { registerHooks } from "node:module";
import { expect, test } from "vitest";
import { blendWithCause } from "../src/base/errors/errors.ts";
import * as ours from "../src/index.ts";
import * as ourState from "../src/state/index.ts";
import { withBroker } from "./broker-fixture.ts";

/** Loads a module, and the workspace's modules that it imports, a second time. */
async function importCopy<Module>(path: string): Promise<Module> {
  const hooks = registerHooks({
    resolve(specifier, context, next) {
      const resolved = next(specifier, context);
      const isCopied = context.parentURL?.endsWith("?copy") && resolved.url.endsWith(".ts");
      return isCopied ? { ...resolved, url: `${resolved.url}?copy` } : resolved;
    },
  });
  return await import(`${path}?copy`).finally(() => hooks.deregister());
}

const theirs = await importCopy<typeof ours>("../src/index.ts");
const theirState = await importCopy<typeof ourState>("../src/state/index.ts");

function errorClasses(exports: object): Map<string, typeof Error> {
  return new Map(Object.entries(exports).filter(([, value]) => value?.prototype instanceof Error));
}

const ourErrors = errorClasses({ ...ours, ...ourState });
const theirErrors = errorClasses({ ...theirs, ...theirState });

test.each([...ourErrors])("another copy's %s is an instance of that class and its base only", (name, own) => {
  expect(theirErrors.get(name)).not.toBe(own);
  const error: unknown = Object.create(theirErrors.get(name)!.prototype);
  for (const type of ourErrors.values())
    expect(error instanceof type, type.name).toBe(type === own || Object.getPrototypeOf(own) === type);
});

test("an application's subclass matches only its own instances", () => {
  class AppError extends ours.ClusterError {}
  expect(new AppError("INVALID_CONFIG", "x")).toBeInstanceOf(AppError);
  expect(new AppError("INVALID_CONFIG", "x")).toBeInstanceOf(theirs.ClusterError);
  expect(new ours.ClusterError("INVALID_CONFIG", "x")).not.toBeInstanceOf(AppError);
});

test("the brand is no property of an error, and matches no other value", () => {
  const error = new ours.ClusterError("INVALID_CONFIG", "x");
  expect(Reflect.ownKeys(error).sort()).toEqual(["code", "message", "name", "stack"]);
  expect(JSON.stringify(error)).toBe('{"name":"ClusterError","code":"INVALID_CONFIG"}');
  for (const value of [null, undefined, "x", { ...error }, Object.create(null), ours.ClusterError.prototype])
    expect(value instanceof ours.ClusterError).toBe(false);
});

test("a failed pipeline's error has both of its classes in another copy", () => {
  const cause = Object.freeze(new ours.ClusterError("INVALID_CONFIG", "x"));
  const position = { topic: "orders", partition: 0, offset: ours.toOffset(0) };
  const error = blendWithCause(new ours.HandlerError(position, "failed", cause));
  expect(error).toBeInstanceOf(theirs.HandlerError);
  expect(error).toBeInstanceOf(theirs.ClusterError);
  expect(cause).not.toBeInstanceOf(ours.HandlerError);
});

test("a client takes another copy's queue definition", () =>
  withBroker(async ({ varve }) => {
    const definition = theirs.defineQueue("mail", { retry: { attempts: 2 } });
    expect(varve.queue(definition).name).toBe("mail");
    expect(varve.queue(definition).definition.kinds.constructor).toBe(ours.defineQueue("mail").kinds.constructor);
    expect(varve.queue(definition)).toBe(varve.queue(definition));
  }));
