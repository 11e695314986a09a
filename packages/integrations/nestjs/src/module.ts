// `VarveModule`: provides the client to the whole application, sets up its topics and tables first, and closes
// the client and the database last.

import { type DynamicModule, type FactoryProvider, Logger, Module, type ModuleMetadata } from "@nestjs/common";
import { ModuleRef, ModulesContainer } from "@nestjs/core";
import { type ClientLogger, createClient, Varve } from "@varve/client";
import { VarveHealth } from "./health.ts";
import { checkOptions, optionsToken, type VarveModuleOptions } from "./options.ts";
import { VarveQueuesModule } from "./queues.ts";
import { setUp } from "./setup.ts";
import { Shutdown } from "./shutdown.ts";
import { WorkerFailures } from "./worker-failures.ts";
import { placeModule, VarveWorkersModule } from "./workers.ts";

export interface VarveModuleAsyncOptions
  extends Pick<ModuleMetadata, "imports">,
    Pick<FactoryProvider<VarveModuleOptions>, "inject" | "useFactory"> {}

/**
 * The NestJS module for Varve. Import it once, in the root module. Every module can then inject `Varve`,
 * `VarveHealth` and queues.
 */
// biome-ignore lint/complexity/noStaticOnlyClass: Nest identifies a module by its class
export class VarveModule {
  /**
   * Configures the module with fixed options. The client connects on its first use, so the application starts
   * without a broker.
   */
  static forRoot(options: VarveModuleOptions): DynamicModule {
    return VarveModule.forRootAsync({ useFactory: () => options });
  }

  /** Configures the module with options that a factory builds from other providers. */
  static forRootAsync({ imports = [], inject = [], useFactory }: VarveModuleAsyncOptions): DynamicModule {
    return {
      module: VarveModule,
      global: true,
      imports: [...imports, VarveQueuesModule, VarveWorkersModule],
      providers: [
        { provide: optionsToken, inject, useFactory },
        { provide: Varve, inject: [optionsToken], useFactory: clientOf },
        { provide: WorkerFailures, inject: [ModuleRef], useFactory: (ref: ModuleRef) => new WorkerFailures(ref) },
        {
          provide: VarveHealth,
          inject: [Varve, WorkerFailures],
          useFactory: (varve: Varve, failures: WorkerFailures) => new VarveHealth(varve, failures),
        },
        { provide: Shutdown, inject: [Varve], useFactory: (varve: Varve) => new Shutdown(varve) },
        {
          provide: Symbol("the lifecycle of Varve"),
          inject: [Varve, optionsToken, Shutdown, ModulesContainer],
          useFactory: lifecycleOf,
        },
      ],
      exports: [optionsToken, Varve, VarveHealth, Shutdown, WorkerFailures, VarveQueuesModule],
    };
  }
}
Module({})(VarveModule);

function clientOf(options: VarveModuleOptions): Varve {
  checkOptions(options);
  const log = new Logger("Varve");
  // Nest would print a second argument as a line of its own.
  const logger: ClientLogger = {
    info: (message) => log.log(message),
    warn: (message, fields) => log.warn(`${message} ${JSON.stringify(fields)}`),
    error: (message, fields) => log.error(`${message} ${JSON.stringify(fields)}`),
  };
  return createClient(options.bootstrap, { logger, ...options.client });
}

function lifecycleOf(varve: Varve, options: VarveModuleOptions, shutdown: Shutdown, modules: ModulesContainer) {
  placeModule(modules, VarveModule, Number.POSITIVE_INFINITY);
  const closing = new AbortController();
  return {
    onModuleInit: () => setUp(varve, options, closing.signal),
    onApplicationShutdown() {
      closing.abort();
      return shutdown.closeClient().finally(() => options.database?.close());
    },
  };
}
