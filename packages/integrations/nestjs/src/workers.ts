// Starts the handlers after every other module's bootstrap, and stops them before any other module's shutdown.

import { Module } from "@nestjs/common";
import { ModuleRef, ModulesContainer } from "@nestjs/core";
import { Varve } from "@varve/client";
import { planWorkers } from "./handlers.ts";
import { invalid, optionsToken, type VarveModuleOptions } from "./options.ts";
import { type Run, Shutdown } from "./shutdown.ts";

export class VarveWorkersModule {}

/**
 * Sets a module's place in Nest's lifecycle order. Nest starts modules by falling distance from the root, and
 * stops them in reverse.
 * @param distance must be set before the first hook, when Nest sorts the modules.
 */
export function placeModule(modules: ModulesContainer, metatype: unknown, distance: number): void {
  for (const module of modules.values()) if (module.metatype === metatype) module.distance = distance;
}

function createWorkers(
  varve: Varve,
  options: VarveModuleOptions,
  modules: ModulesContainer,
  moduleRef: ModuleRef,
  shutdown: Shutdown,
) {
  placeModule(modules, VarveWorkersModule, -1);
  const { workers = true, workerOptions = {} } = options;
  const runs: Run[] = [];
  const stop = () => shutdown.stopWorkers(runs.splice(0));
  return {
    /**
     * Starts the workers, without waiting for the cluster. A worker that fails for good is an unhandled rejection,
     * as without Nest.
     */
    async onApplicationBootstrap(): Promise<void> {
      const plans = planWorkers(modules, moduleRef, shutdown);
      const names = plans.map(({ name }) => name);
      const listed = typeof workers === "boolean" ? [] : workers;
      const unknown = [...listed, ...Object.keys(workerOptions)].find((name) => !names.includes(name));
      if (unknown !== undefined)
        throw invalid(`no handler has the queue or group ${unknown}; the handlers have ${names.join(", ") || "none"}`);
      try {
        for (const { name, start } of plans)
          if (workers === true || listed.includes(name))
            runs.push(start(varve, Object.hasOwn(workerOptions, name) ? workerOptions[name] : undefined));
      } catch (error) {
        await stop();
        throw error;
      }
    },
    onModuleDestroy: stop,
  };
}

const inject = [Varve, optionsToken, ModulesContainer, ModuleRef, Shutdown];
Module({ providers: [{ provide: Symbol("the Varve workers"), inject, useFactory: createWorkers }] })(
  VarveWorkersModule,
);
