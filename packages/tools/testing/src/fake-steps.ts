// The steps, sleeps and waits of a fake job. They need no log, and take no time.

import {
  type EventsOf,
  type NotifyArguments,
  OutageError,
  type Queue,
  type StepContext,
  StepError,
} from "@varve/client";
import { encodeUtf8, jobStepsMax } from "@varve/model";
import { errorText } from "@varve/runtime";
import { nodeAsyncScope } from "@varve/runtime/node";
import { realTimers } from "./real-timers.ts";

/** An event that has been sent to a fake job. */
export type FakeEvent<Jobs> = {
  [Name in keyof EventsOf<Jobs> & string]: { readonly name: Name } & (NotifyArguments<
    EventsOf<Jobs>[Name],
    never
  > extends [infer Data, ...unknown[]]
    ? { readonly data: Data }
    : { readonly data?: unknown });
}[keyof EventsOf<Jobs> & string];

/** A handler's call of `step`, `sleep` or `waitFor` on a fake job. */
export interface FakeStep {
  readonly kind: "step" | "sleep" | "wait";
  readonly name: string;
  /** The duration of a sleep, or the timeout of a wait. */
  readonly durationMs?: number;
  /** A step's result, or the data of the event that a wait has taken. */
  readonly result?: unknown;
  /** The message of a step's error. */
  readonly error?: string;
}

type StepRules = NonNullable<Queue["definition"]["stepRules"]>;
type JobSteps = NonNullable<Parameters<Queue["definition"]["decode"]>[1]["steps"]>;
type Call = { -readonly [Field in keyof FakeStep]: FakeStep[Field] };

/**
 * Serves the calls of one handler. Once no step runs, the sleep or wait that is due first ends. So a race has the
 * winner that it would have in a worker whose steps are fast.
 */
export class FakeSteps implements JobSteps {
  readonly calls: Call[] = [];
  readonly #rules: StepRules;
  readonly #job: Pick<StepContext, "idempotencyKey" | "signal">;
  /** The events that no wait has taken, as a worker would decode them. */
  readonly #events: { readonly name: string; readonly data: unknown }[] = [];
  readonly #timers: { readonly dueMs: number; readonly end: () => void }[] = [];
  /** Each passes on a step's failure, which waits for the running steps as in a worker. */
  readonly #failures: (() => void)[] = [];
  readonly #running = new Set<Call>();
  /** The step whose function makes a call. */
  readonly #scope = nodeAsyncScope<Call>();
  #nowMs = 0;
  #isTickPending = false;

  constructor(rules: StepRules, job: Pick<StepContext, "idempotencyKey" | "signal">) {
    this.#rules = rules;
    this.#job = job;
  }

  /** @throws as `notify` does. */
  async addEvent(name: string, data: unknown): Promise<void> {
    const { formats } = this.#rules;
    const encoded = (await formats.encodeEvent({ jobId: "fake" }, name, data)).value;
    const value = typeof encoded === "string" ? encodeUtf8(encoded) : encoded;
    this.#events.push({ name, data: await formats.decodeEvent({ type: "event", name, value, order: 0, atMs: 0 }) });
  }

  readonly step: JobSteps["step"] = async (name, run, options) => {
    const { formats, stepRequest } = this.#rules;
    const { result: schema } = stepRequest(name, run, options);
    const call = this.#begin("step", name, undefined);
    const { idempotencyKey: jobKey, signal } = this.#job;
    const idempotencyKey = `${jobKey}:${name.replaceAll(/[^!-$&-~]/gu, encodeURIComponent)}`;
    const reject = (cause: Error) => {
      throw cause;
    };
    const attempt = async () => run({ idempotencyKey, attempt: 1, signal, reject });
    this.#running.add(call);
    try {
      const result = await (this.#scope?.run(call, attempt) ?? attempt()).catch(async (error: unknown) => {
        signal.throwIfAborted();
        if (error instanceof OutageError) throw error;
        const { name: type = "Error", message = errorText(error), code, stack } = Object(error);
        call.error = message;
        this.#running.delete(call);
        await new Promise<void>((end) => {
          this.#failures.push(end);
          this.#tickSoon();
        });
        throw new StepError(name, 1, { name: type, message, code, stack });
      });
      call.result = await formats.decodeResult(name, schema, await formats.encodeResult(name, schema, result));
      return call.result;
    } finally {
      this.#running.delete(call);
      this.#tickSoon();
    }
  };

  readonly sleep: JobSteps["sleep"] = async (name, given) => {
    const { durationMs } = this.#rules.sleepRequest(name, given);
    this.#begin("sleep", name, durationMs);
    await this.#pass(durationMs!);
  };

  readonly waitFor: JobSteps["waitFor"] = async (event, options) => {
    const { formats, waitRequest } = this.#rules;
    const { name, durationMs } = waitRequest(formats, event, options);
    const call = this.#begin("wait", name, durationMs);
    const at = this.#events.findIndex((given) => given.name === event);
    if (at >= 0) {
      call.result = this.#events.splice(at, 1)[0]!.data;
      return call.result;
    }
    await this.#pass(durationMs ?? Number.POSITIVE_INFINITY);
    if (durationMs !== undefined) return undefined;
    throw new Error(`the job would wait for the event ${JSON.stringify(event)} for ever; pass it to fakeJob in events`);
  };

  #begin(kind: Call["kind"], name: string, durationMs: number | undefined): Call {
    const outer = this.#scope?.getStore();
    if (outer !== undefined && this.#running.has(outer))
      throw new Error(`steps do not nest, but the function of step ${JSON.stringify(outer.name)} has called ${kind}`);
    if (this.calls.some((call) => call.kind === kind && call.name === name))
      throw new Error(`the job has two ${kind}s named ${JSON.stringify(name)}; each needs its own name`);
    if (this.calls.length >= jobStepsMax) throw new Error(`a job may have ${jobStepsMax} steps, sleeps and waits`);
    const call = { kind, name, ...(durationMs !== undefined && { durationMs }) };
    this.calls.push(call);
    return call;
  }

  #pass(durationMs: number): Promise<void> {
    return new Promise((end) => {
      const dueMs = this.#nowMs + durationMs;
      this.#timers.splice(this.#timers.findLastIndex((timer) => timer.dueMs <= dueMs) + 1, 0, { dueMs, end });
      this.#tickSoon();
    });
  }

  /** Passes on the failures, or else ends the next sleep or wait, once the handler has reacted to its last outcome. */
  #tickSoon(): void {
    if (this.#isTickPending || this.#timers.length + this.#failures.length === 0) return;
    this.#isTickPending = true;
    realTimers.setImmediate(() => {
      this.#isTickPending = false;
      if (this.#running.size > 0) return;
      const timer = this.#failures.length === 0 ? this.#timers.shift() : undefined;
      if (timer !== undefined && Number.isFinite(timer.dueMs)) this.#nowMs = timer.dueMs;
      timer?.end();
      for (const end of this.#failures.splice(0)) end();
      this.#tickSoon();
    });
  }
}
