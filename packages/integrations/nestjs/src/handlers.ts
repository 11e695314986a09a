// Finds the marked methods of an application's providers and controllers, and groups them into workers.

import { ContextIdFactory, type ModuleRef, type ModulesContainer } from "@nestjs/core";
import type { RecordHandler, Varve } from "@varve/client";
import type { VarveDatabase } from "./database.ts";
import { type MarkedMethod, markedMethodsOf } from "./decorators.ts";
import { rejectEnhancers } from "./handler-checks.ts";
import { invalid } from "./options.ts";
import { waitingForTopics } from "./retries.ts";
import type { RunningWorker, Shutdown } from "./shutdown.ts";
import { supervised } from "./supervision.ts";

/** A queue worker, a consumer group member or a sink that the NestJS module has yet to start. */
export interface WorkerPlan {
  /** The queue's name, the group's, or the sink's id. */
  readonly name: string;
  /** The instances or prototypes that have its handlers. */
  readonly sources: readonly object[];
  start(varve: Varve, overrides: object | undefined): RunningWorker;
}

type Handler = MarkedMethod & {
  /** The handler's name as `Class.method`, for error messages. */
  readonly label: string;
  readonly source: object;
  call(item: object, ...rest: unknown[]): unknown;
};

type NestModule = NonNullable<ReturnType<ModulesContainer["get"]>>;
type Wrapper = ReturnType<NestModule["getProviderByKey"]>;
type Methods = Record<string | symbol, (...args: unknown[]) => unknown>;

/**
 * Finds the application's handler methods, and groups them into one worker per queue, consumer group or sink.
 * @throws {ClusterError} INVALID_CONFIG if two handlers conflict, one has an enhancer, or a sink has no database.
 */
export function planWorkers(
  modules: ModulesContainer,
  moduleRef: ModuleRef,
  shutdown: Shutdown,
  database: VarveDatabase | undefined,
): WorkerPlan[] {
  const wrappers = [...modules.values()].flatMap((module) => [
    ...module.providers.values(),
    ...module.controllers.values(),
  ]);
  const handlers = wrappers
    .filter(({ isAlias }) => !isAlias)
    .flatMap((wrapper) => handlersOf(wrapper as Wrapper, moduleRef))
    .map((handler) => ({ ...handler, call: supervised(handler, shutdown, database) }));
  return [...Map.groupBy(handlers, workerNameOf)].map(([name, together]) => planOf(name, together, database));
}

function workerNameOf(handler: Handler): string {
  if (handler.kind === "job") return handler.queue.name;
  return handler.kind === "sink" ? handler.options.id : handler.options.group;
}

function handlersOf(wrapper: Wrapper, moduleRef: ModuleRef): Handler[] {
  const isShared = wrapper.isDependencyTreeStatic() && !wrapper.isTransient;
  // Only its token can tell the class of a scoped factory's instances.
  const type = (wrapper.inject ? wrapper.token : wrapper.metatype) as { prototype?: object } | null;
  const source: unknown = isShared ? wrapper.instance : type?.prototype;
  if (typeof source !== "object" || source === null) return [];
  const instanceFor = async (item: object): Promise<Methods> => {
    const contextId = ContextIdFactory.create();
    moduleRef.registerRequestByContextId(item, contextId);
    return moduleRef.resolve(wrapper.token, contextId, { strict: false });
  };
  return markedMethodsOf(source).map((marked) => {
    const label = `${String(wrapper.name)}.${String(marked.method)}`;
    // The enhancers of a controller's class are meant for its routes.
    const isController = wrapper.host?.controllers.has(wrapper.token);
    rejectEnhancers(label, [(source as Methods)[marked.method], isController ? undefined : source.constructor]);
    const call: Handler["call"] = isShared
      ? (...args) => (source as Methods)[marked.method]!(...args)
      : async (...args) => (await instanceFor(args[0]))[marked.method]!(...args);
    return { ...marked, label, source, call };
  });
}

function planOf(name: string, handlers: readonly Handler[], database: VarveDatabase | undefined): WorkerPlan {
  const [first] = handlers as [Handler];
  if (first.kind === "sink" && database === undefined)
    throw invalid(`the sink ${first.label} needs the option database, from postgres({ pool })`);
  const byJob = new Map<string, Handler>();
  const options: Record<string, unknown> = {};
  for (const handler of handlers) {
    const rival = handler.kind === "job" && first.kind === "job" ? byJob.get(handler.name) : first;
    if (rival !== undefined && rival !== handler)
      throw invalid(
        `${rival.label} and ${handler.label} would compete as ${name}; a job name, a group or a sink has one handler`,
      );
    if (handler.kind === "job" && first.kind === "job") {
      if (handler.queue !== first.queue)
        throw invalid(`${first.label} and ${handler.label} must share one definition of ${name}`);
      byJob.set(handler.name, handler);
    }
    for (const [option, value] of Object.entries(handler.options)) {
      if (option in options && options[option] !== value)
        throw invalid(`the handlers of ${name} share one worker, but give different values for ${option}`);
      options[option] = value;
    }
  }
  const start: WorkerPlan["start"] = (varve, overrides) => {
    const merged = { ...options, ...overrides };
    if (first.kind === "sink")
      return database!.startSink(varve, { ...merged, id: name, topics: first.topics }, first.call);
    if (first.kind === "record")
      return waitingForTopics(name, () =>
        varve.run(first.topics as string, { ...merged, group: name }, first.call as RecordHandler),
      );
    const calls = Object.fromEntries([...byJob].map(([job, { call }]) => [job, call]));
    return varve.queue(first.queue).work(calls, merged);
  };
  return { name, sources: handlers.map(({ source }) => source), start };
}
