// Builds real Nest applications. Node runs no decorator syntax, so the tests call the decorators.

import { Injectable, Logger, Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { VarveModule } from "@varve/nestjs";
import { onTestFinished, vi } from "vitest";

export const patiently = { timeout: 60_000 };

/** Applies the decorators of methods and constructor parameters, and then `Injectable`. */
export function provider(type, methods = {}, parameters = [], options = {}) {
  for (const [name, decorator] of Object.entries(methods)) decorator(type.prototype, name);
  for (const [index, decorator] of parameters.entries()) decorator(type, undefined, index);
  Injectable(options)(type);
  return type;
}

export function moduleOf(metadata) {
  class TestModule {}
  Module(metadata)(TestModule);
  return TestModule;
}

/** Starts an application, which is closed when the test ends. */
export async function startApplication(providers, options, imports = []) {
  const root = moduleOf({ imports: [VarveModule.forRoot(options), ...imports], providers });
  const app = await NestFactory.createApplicationContext(root, { logger: false, abortOnError: false });
  onTestFinished(() => app.close());
  return app;
}

/** Returns a function that lists what Nest's logger has got at this level since this call. */
export function logged(level: "warn" | "error"): () => string[] {
  const spy = vi.spyOn(Logger.prototype, level).mockImplementation(() => {});
  onTestFinished(() => spy.mockRestore());
  return () => spy.mock.calls.map(([message]) => String(message));
}
