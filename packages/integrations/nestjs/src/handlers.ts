// Finds the marked methods of an application's providers and controllers, and groups them into workers.

import { ContextIdFactory, type ModuleRef, type ModulesContainer } from "@nestjs/core";
import type { RecordHandler, Varve } from "@varve/client";
import { type MarkedMethod, markedMethodsOf } from "./decorators.ts";
import { invalid } from "./options.ts";
import type { Run, Shutdown } from "./shutdown.ts";

/** A queue worker or a consumer group member that the NestJS module has yet to start. */
export interface WorkerPlan {
  /** The queue's name, or the group's. */
  readonly name: string;
  start(varve: Varve, overrides: object | undefined): Run;
}

type Handler = MarkedMethod & {
  /** The handler's name as `Class.method`, for error messages. */
  readonly label: string;
  call(item: object, ...rest: unknown[]): unknown;
};

type NestModule = NonNullable<ReturnType<ModulesContainer["get"]>>;
type Wrapper = ReturnType<NestModule["getProviderByKey"]>;
type Methods = Record<string | symbol, (...args: unknown[]) => unknown>;

/**
 * Finds the application's handler methods, and groups them into one worker per queue or consumer group.
 * @throws {ClusterError} INVALID_CONFIG if two handlers conflict.
 */
export function planWorkers(modules: ModulesContainer, moduleRef: ModuleRef, shutdown: Shutdown): WorkerPlan[] {
  const wrappers = [...modules.values()].flatMap((module) => [
    ...module.providers.values(),
    ...module.controllers.values(),
  ]);
  const handlers = wrappers
    .filter(({ isAlias }) => !isAlias)
    .flatMap((wrapper) => handlersOf(wrapper as Wrapper, moduleRef))
    .map((handler): Handler => ({ ...handler, call: (...args) => shutdown.track(() => handler.call(...args)) }));
  const byName = Map.groupBy(handlers, (handler) =>
    handler.kind === "job" ? handler.queue.name : handler.options.group,
  );
  return [...byName].map(([name, together]) => planOf(name, together));
}

function handlersOf(wrapper: Wrapper, moduleRef: ModuleRef): Handler[] {
  const isShared = wrapper.isDependencyTreeStatic() && !wrapper.isTransient;
  const source: unknown = isShared ? wrapper.instance : wrapper.metatype?.prototype;
  if (typeof source !== "object") return [];
  const instanceFor = async (item: object): Promise<Methods> => {
    const contextId = ContextIdFactory.create();
    moduleRef.registerRequestByContextId(item, contextId);
    return moduleRef.resolve(wrapper.token, contextId, { strict: false });
  };
  return markedMethodsOf(source).map((marked) => ({
    ...marked,
    label: `${String(wrapper.name)}.${String(marked.method)}`,
    call: isShared
      ? (...args) => (source as Methods)[marked.method]!(...args)
      : async (...args) => (await instanceFor(args[0]))[marked.method]!(...args),
  }));
}

function planOf(name: string, handlers: readonly Handler[]): WorkerPlan {
  const [first] = handlers as [Handler];
  const byJob = new Map<string, Handler>();
  const options: Record<string, unknown> = {};
  for (const handler of handlers) {
    const rival = handler.kind === "job" && first.kind === "job" ? byJob.get(handler.name) : first;
    if (rival !== undefined && rival !== handler)
      throw invalid(
        `${rival.label} and ${handler.label} would compete as ${name}; a job name or a group has one handler`,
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
    if (first.kind === "record")
      return varve.run(first.topics as string, { ...merged, group: name }, first.call as RecordHandler);
    const calls = Object.fromEntries([...byJob].map(([job, { call }]) => [job, call]));
    return varve.queue(first.queue).work(calls, merged);
  };
  return { name, start };
}
