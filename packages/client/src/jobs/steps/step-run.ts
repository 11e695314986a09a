// Runs one delivery of a handler that has steps, until the handler ends or can only wait.
// docs/decisions/0077-durable-steps.md has the reasons for its rules.

import { jobDelayMsMax, jobStepsMax, queueHeaders, toFailure } from "@varve/model";
import { onAbort, type Timer } from "@varve/runtime";
import { failureOf, type Job } from "../../log/job-records/job.ts";
import { expiryOf, textOf } from "../../log/job-records/job-fields.ts";
import { Ending } from "../worker/lease.ts";
import { LateCalls } from "./late-calls.ts";
import { type Call, OpenCalls, type Outcome } from "./open-calls.ts";
import { attemptStep } from "./step-attempt.ts";
import { type StepRequest, sleepRequest, stepRequest, type WaitRequest, waitRequest } from "./step-calls.ts";
import { StepChanges } from "./step-changes.ts";
import { StepDelivery, type StepHost } from "./step-delivery.ts";
import { type NewEntry, outcomeOf, type StepState } from "./step-history.ts";
import { type JobSteps, StepError, StepUseError } from "./step-types.ts";
import { nextWaitEntries } from "./step-waits.ts";
import { warnOfLateHandler, warnOfSkippedCall } from "./step-warnings.ts";

/** A suspension that may have interrupted the handler is checked by another delivery after this long. */
const recheckMs = 60_000;
const lingerMsMin = 100;
/** How often a delivery that waits for its handler checks whether its worker is closing. */
const lingerCheckMs = 1_000;
const causesMax = 8;

/**
 * The handler runs from its start in each delivery. One loop serves its calls, and in each round does the first of
 * these that it can: pass on the next stored outcome, start steps, store entries, wait for a running step, or
 * suspend the job.
 *
 * Invariant: the handler gets only stored outcomes, in an order that the log decides. So each delivery takes the same
 * path. Anything else that ends a delivery leaves the handler's promises pending, so that no `catch` can act on it.
 */
export class StepRun implements JobSteps {
  readonly #host: StepHost;
  readonly #job: Job;
  readonly #jobName: string;
  readonly #ended = Promise.withResolvers<unknown>();
  /** Undefined until the handler's first call, so that a job without steps reads no log. */
  #delivery: StepDelivery | undefined;
  readonly #open = new OpenCalls();
  readonly #lateCalls: LateCalls;
  readonly #changes = new StepChanges();
  #running = 0;
  /** How the handler has ended, or what has stopped it. No call starts after that. */
  #exit: { readonly value: unknown } | { readonly error: unknown } | undefined;
  #isHalted = false;
  /** The handler's last call, or the last outcome that it has got, and the monotonic time of that. */
  #last: { readonly what: "call" | "outcome"; readonly atMs: number } | undefined;
  #hasStored = false;
  /** The message of the last failed attempt that is to be retried. */
  #cause: string | undefined;
  #isSuspended = false;
  #watch: Timer | undefined;

  constructor(host: StepHost, job: Job, jobName: string) {
    this.#host = host;
    this.#job = job;
    this.#jobName = jobName;
    this.#lateCalls = new LateCalls(host.keys.context.ports.clock);
  }

  /** Calls the handler. @returns its result, or an `Ending` if the job is to be suspended or dead-lettered. */
  async run(handler: () => unknown): Promise<unknown> {
    const early = textOf(this.#job, queueHeaders.deliverAt) && (await this.#ifWokenEarly());
    if (early) return early;
    (async () => handler())().then(
      (value) => this.#end({ value }),
      (error: unknown) => this.#end({ error }),
    );
    if (this.#delivery === undefined) this.#watchHandler();
    return this.#ended.promise;
  }

  readonly step: JobSteps["step"] = (name, run, options) => this.#call(() => stepRequest(name, run, options));
  readonly sleep: JobSteps["sleep"] = (name, durationMs) => this.#call(() => sleepRequest(name, durationMs));
  readonly waitFor: JobSteps["waitFor"] = (event, options) =>
    this.#call(() => waitRequest(this.#host.formats, event, options));

  /** An event also ends the delay that a job was added with. The job then waits out the rest. */
  async #ifWokenEarly(): Promise<Ending | undefined> {
    const delivery = new StepDelivery(this.#host, this.#job);
    const leftMs = () => Number(textOf(this.#job, queueHeaders.deliverAt)) - delivery.nowMs();
    if (!(leftMs() > 0)) return undefined;
    await delivery.log.open(delivery.nowMs());
    const { steps, events } = delivery.log.history;
    if (steps.size > 0 || events.size === 0) return undefined;
    return new Ending({ kind: "postpone", delayMs: Math.max(0, leftMs()), isUnstarted: true });
  }

  #call(check: () => Call["request"]): Promise<unknown> {
    const resolvers = Promise.withResolvers<unknown>();
    // A handler may await its calls one after another. `onError` gets each failed attempt anyway.
    resolvers.promise.catch(() => {});
    if (this.#host.keys.context.ports.stepScope?.getStore()?.(this.#job)) return resolvers.promise;
    this.#noteActivity("call");
    if (this.#exit !== undefined || this.#isSuspended) return resolvers.promise;
    const isFirst = this.#delivery === undefined;
    this.#delivery ??= new StepDelivery(this.#host, this.#job);
    try {
      const request = check();
      this.#open.add(request, resolvers);
      this.#lateCalls.noteCall(request, this.#open.size > 1, this.#delivery.nowMs());
    } catch (error) {
      this.#halt(error instanceof StepUseError ? error : new StepUseError(toFailure(error).message));
    }
    if (isFirst) this.#serve(this.#delivery).then(this.#ended.resolve, this.#ended.reject);
    return resolvers.promise;
  }

  #end(exit: { readonly value: unknown } | { readonly error: unknown }): void {
    this.#noteActivity("call");
    this.#exit ??= exit;
    if (this.#delivery !== undefined) return;
    if ("value" in exit) this.#ended.resolve(exit.value);
    else this.#ended.reject(exit.error);
  }

  #halt(error: unknown): void {
    if (!this.#isHalted) this.#exit = { error };
    this.#isHalted = true;
    this.#changes.note();
  }

  /**
   * A handler that goes on after its suspension was awaiting something other than a step. This wakes its job, whose
   * later deliveries then wait that long before they suspend it.
   */
  #noteActivity(what: "call" | "outcome"): void {
    const { context } = this.#host.keys;
    const atMs = context.ports.clock.monotonicMs();
    if (this.#isSuspended && this.#exit === undefined) {
      this.#exit = { value: undefined };
      const { log } = this.#delivery!;
      warnOfLateHandler(this.#delivery!);
      const lateMs = Math.ceil(atMs - this.#last!.atMs);
      log.wake({ type: "late", lateMs, atMs: this.#delivery!.nowMs() }).catch(() => {});
    }
    this.#last = { what, atMs };
    this.#watch?.cancel();
    this.#changes.note();
  }

  #watchHandler(): void {
    this.#watch?.cancel();
    this.#watch = this.#host.dropped.watch(this.#job, this.#jobName);
  }

  /** Whether the handler has thrown, or something else has stopped it. No step starts after that. */
  get #hasFailed(): boolean {
    return this.#isHalted || (this.#exit !== undefined && "error" in this.#exit);
  }

  async #serve(delivery: StepDelivery): Promise<unknown> {
    const { job, lease, log } = delivery;
    const stopListening = onAbort(job.signal, () => this.#changes.note());
    try {
      lease.owner.pauseTimeout(lease);
      if (expiryOf(job) !== undefined || (textOf(job, queueHeaders.deduplicationMode) ?? "drop") !== "drop")
        throw new StepUseError("a job with steps can neither expire nor be replaced, since it would end half-way");
      await log.open(delivery.nowMs());
      const suspension = await this.#loop(delivery);
      if (this.#hasStored && !this.#hasFailed && !lease.owner.isLeaving) warnOfSkippedCall(delivery, this.#open.made);
      if (suspension !== undefined) return suspension;
    } catch (error) {
      this.#halt(error);
      while (this.#running > 0) await this.#nextChange(delivery);
    } finally {
      stopListening();
      this.#watch?.cancel();
      this.#host.dropped.noteDelivery(this.#jobName, this.#open.size > 0);
    }
    // The handler has acknowledged the job itself.
    this.#exit ??= { value: undefined };
    if ("value" in this.#exit) return this.#exit.value;
    const { error } = this.#exit;
    if (!isFinal(error)) throw error;
    delivery.context.tracing.fail(job, error);
    return new Ending({ kind: "reject", ...failureOf(error) }, error);
  }

  /** @returns the job's suspension, or undefined once the handler and its running steps have ended. */
  async #loop(delivery: StepDelivery): Promise<Ending | undefined> {
    const { job, lease, log, context } = delivery;
    const { clock } = context.ports;
    for (;;) {
      this.#changes.clear();
      job.signal.throwIfAborted();
      if (lease.state !== "running") this.#exit ??= await this.#handlerOrNothing(delivery);
      const next = this.#exit === undefined ? this.#open.next(log.history) : undefined;
      const holdMs = next === undefined ? 0 : this.#lateCalls.holdMs(log.history, next.position, this.#open.made);
      if (next !== undefined && holdMs === 0) {
        await this.#passOn(delivery, next).catch((error: unknown) => this.#halt(error));
        continue;
      }
      // These precede the steps that they concern, so that they are known even if no result is ever stored.
      const notes = this.#hasFailed ? [] : [...this.#lateCalls.missingFrom(log.history)];
      if (!this.#hasFailed && !log.history.isHandled(this.#open.handled))
        notes.push({ type: "handled", failure: this.#open.handled, atMs: delivery.nowMs() });
      if (notes.length > 0) {
        await log.append(notes);
        continue;
      }
      let dueMs = this.#startSteps(delivery, false);
      if ((await this.#store(delivery)) || this.#changes.isPending) continue;
      // A deadline that has passed comes first, since the handler may then end without these retries.
      if (dueMs <= delivery.nowMs()) dueMs = this.#startSteps(delivery, true);
      const lingerMs = log.history.late === undefined ? 0 : 2 * log.history.late.lateMs + lingerMsMin;
      const lingersMs = Math.max(holdMs, this.#last!.atMs + lingerMs - clock.monotonicMs());
      const wakeMs = Math.min(dueMs - delivery.nowMs(), lingersMs > 0 ? Math.min(lingersMs, lingerCheckMs) : Infinity);
      if (this.#running > 0) await this.#nextChange(delivery, lease.owner.isLeaving ? undefined : wakeMs);
      else if (this.#exit !== undefined) return undefined;
      else if (this.#open.size === 0) await this.#awaitHandler(delivery);
      else if (lingersMs > 0 && !lease.owner.isLeaving) await this.#nextChange(delivery, wakeMs);
      else return this.#suspend(delivery, lingersMs > 0 ? delivery.nowMs() : dueMs);
    }
  }

  /** After `job.postpone` or the like, no call may go on. A handler without open calls still gets to return. */
  async #handlerOrNothing(delivery: StepDelivery): Promise<{ value: unknown } | { error: unknown }> {
    if (this.#open.size === 0) await this.#awaitHandler(delivery);
    this.#isHalted = true;
    return this.#exit ?? { value: undefined };
  }

  /** The job's own timeout applies only to the code between steps. */
  async #awaitHandler(delivery: StepDelivery): Promise<void> {
    const { lease } = delivery;
    lease.owner.restartTimeout(lease);
    if (this.#exit === undefined) this.#watchHandler();
    await this.#nextChange(delivery);
    lease.owner.pauseTimeout(lease);
  }

  /** Gives the handler an outcome, and lets it react. */
  async #passOn({ log: { history }, formats }: StepDelivery, next: Outcome): Promise<void> {
    const { call, state, order } = next;
    const { request } = call;
    const outcome = state.last!;
    const event = history.takenBy(state);
    let value: unknown;
    if (outcome.type === "result")
      value = await formats.decodeResult(request.name, (request as StepRequest).result, outcome);
    else if (event !== undefined) value = await formats.decodeEvent(event);
    if (this.#exit !== undefined) return;
    this.#open.close(next);
    this.#noteActivity("outcome");
    if (outcome.type !== "failure") call.resolve(value);
    else {
      const isKept = order <= (history.redriven?.order ?? -1);
      const remark = isKept
        ? " (a redrive does not repeat it, since later steps may have compensated it; one with restart does)"
        : "";
      call.reject(new StepError(request.name, outcome.attempt, outcome.error, remark));
    }
    await this.#lateCalls.noteOutcome(order);
  }

  /** Starts the attempts that are due. @returns the Unix time at which the next call is due; Infinity if none is. */
  #startSteps(delivery: StepDelivery, withRetries: boolean): number {
    const { steps } = delivery.log.history;
    const nowMs = delivery.nowMs();
    let count = steps.size;
    for (const { key } of this.#open) if (!steps.has(key)) count += 1;
    if (count > jobStepsMax && !this.#isHalted)
      this.#halt(
        new StepUseError(`a job may have ${jobStepsMax} steps, sleeps and waits; let it add a job that goes on`),
      );
    let nextMs = Number.POSITIVE_INFINITY;
    for (const call of this.#open) {
      const { request, isRunning, attempted } = call;
      const state = steps.get(call.key);
      if (this.#hasFailed || isRunning || attempted !== undefined || outcomeOf(state) !== undefined) continue;
      const failure = state?.last?.type === "failure" ? state.last : undefined;
      // A step that the handler has called runs once even if the handler returns without it.
      if (this.#exit !== undefined && (request.kind !== "step" || failure !== undefined)) continue;
      const dueMs = request.kind === "step" ? (failure?.retryAtMs ?? nowMs) : (state?.waiting?.untilMs ?? Infinity);
      // A closing worker leaves the next step to another.
      const mayStart = (withRetries || failure === undefined) && !(delivery.lease.owner.isLeaving && !this.#exit);
      if (request.kind !== "step" || dueMs > nowMs || !mayStart) nextMs = Math.min(nextMs, dueMs);
      else void this.#attempt(delivery, call, request, (failure?.attempt ?? 0) + 1);
    }
    return nextMs;
  }

  async #attempt(delivery: StepDelivery, call: Call, request: StepRequest, attempt: number): Promise<void> {
    call.isRunning = true;
    this.#running += 1;
    try {
      call.attempted = await attemptStep(delivery, request, attempt, call.follows);
    } catch (error) {
      this.#halt(error);
    }
    call.isRunning = false;
    this.#running -= 1;
    this.#changes.note();
  }

  /** Tries to store what has happened. @returns false if there is nothing to store. */
  async #store(delivery: StepDelivery): Promise<boolean> {
    const { log, lease } = delivery;
    const attempted: Call[] = [];
    const waits: WaitRequest[] = [];
    for (const call of this.#open) {
      const state = log.history.steps.get(call.key);
      // Another worker has been first, and its outcome counts.
      if (outcomeOf(state) !== undefined || isOutdated(call.attempted, state) || lease.state !== "running")
        this.#dropAttempt(call);
      else if (call.attempted !== undefined) attempted.push(call);
      else if (call.request.kind !== "step" && this.#exit === undefined) waits.push(call.request);
    }
    const entries = attempted.map((call) => call.attempted!);
    try {
      if (waits.length > 0) entries.push(...(await nextWaitEntries(delivery, waits)));
    } catch (error) {
      // The results of the running steps are still stored.
      this.#halt(error);
    }
    if (entries.length === 0) return false;
    const count = await log.append(entries);
    this.#hasStored ||= count > 0;
    for (const call of attempted.slice(0, count)) {
      const entry = call.attempted!;
      if (entry.type === "failure") this.#cause = `step ${JSON.stringify(entry.name)}: ${entry.error.message}`;
      call.attempted = undefined;
    }
    return true;
  }

  /** The step may then be due again. */
  #dropAttempt(call: Call): void {
    if (call.attempted !== undefined) this.#changes.note();
    call.attempted = undefined;
  }

  #nextChange(delivery: StepDelivery, timeoutMs?: number): Promise<void> {
    const awaitsEvent = this.#exit === undefined && [...this.#open].some(({ request }) => request.kind === "wait");
    return this.#changes.next(delivery, awaitsEvent, timeoutMs);
  }

  #suspend(delivery: StepDelivery, dueMs: number): Ending {
    this.#isSuspended = true;
    // A handler that has got an outcome and made no call since may be busy, and its worker may die before it says so.
    const mayBeBusy = this.#last!.what === "outcome" && this.#hasStored;
    const leftMs = dueMs - delivery.nowMs();
    // The leader's time arrives rounded up.
    const delayMs = Math.min(leftMs > 0 ? leftMs + 1 : 0, mayBeBusy ? recheckMs : jobDelayMsMax);
    return new Ending({ kind: "postpone", delayMs, suspension: { ...delivery.log.version, cause: this.#cause ?? "" } });
  }
}

/** Whether each further delivery would fail in the same way. */
function isFinal(thrown: unknown): boolean {
  for (let error = thrown, depth = 0; error instanceof Error && depth < causesMax; error = error.cause, depth += 1)
    if (error instanceof StepError || error instanceof StepUseError) return true;
  return false;
}

/** Whether this is the failure of an attempt that another worker has already counted. */
function isOutdated(entry: NewEntry | undefined, state: StepState | undefined): boolean {
  return entry?.type === "failure" && state?.last?.type === "failure" && entry.attempt <= state.last.attempt;
}
