// Starts the handlers and the relay after every other module's bootstrap, and stops them before any other module's
// shutdown.

import { Module } from "@nestjs/common";
import { ModuleRef, ModulesContainer } from "@nestjs/core";
import { Varve } from "@varve/client";
import { warnOfUnserved } from "./handler-checks.ts";
import { planWorkers } from "./handlers.ts";
import { invalid, optionsToken, type VarveModuleOptions } from "./options.ts";
import { type RunningWorker, Shutdown } from "./shutdown.ts";
import { WorkerFailures } from "./worker-failures.ts";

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
  failures: WorkerFailures,
) {
  placeModule(modules, VarveWorkersModule, -1);
  const { database, workers = true, workerOptions = {} } = options;
  const runs = new Set<RunningWorker>();
  let endWarnings: (() => void) | undefined;
  const watch = (name: string, run: RunningWorker) => {
    runs.add(run);
    void run.catch((error: unknown) => (runs.delete(run) ? failures.report(name, error) : undefined));
  };
  const stop = () => {
    endWarnings?.();
    const running = [...runs];
    runs.clear();
    return shutdown.stopWorkers(running);
  };
  return {
    /** Starts the workers and the relay, without waiting for the cluster or the database. */
    async onApplicationBootstrap(): Promise<void> {
      const plans = planWorkers(modules, moduleRef, shutdown, database);
      const names = plans.map(({ name }) => name);
      const listed = typeof workers === "boolean" ? [] : workers;
      const unknown = [...listed, ...Object.keys(workerOptions)].find((name) => !names.includes(name));
      if (unknown !== undefined)
        throw invalid(`no handler has the queue or group ${unknown}; the handlers have ${names.join(", ") || "none"}`);
      endWarnings = warnOfUnserved(plans.flatMap(({ sources }) => sources));
      try {
        const relay = database?.startRelay(varve);
        if (relay !== undefined) watch("the relay", relay);
        for (const { name, start } of plans)
          if (workers === true || listed.includes(name))
            watch(name, start(varve, Object.hasOwn(workerOptions, name) ? workerOptions[name] : undefined));
      } catch (error) {
        await stop();
        throw error;
      }
    },
    onModuleDestroy: stop,
  };
}

const inject = [Varve, optionsToken, ModulesContainer, ModuleRef, Shutdown, WorkerFailures];
Module({ providers: [{ provide: Symbol("the Varve workers"), inject, useFactory: createWorkers }] })(
  VarveWorkersModule,
);
