// The replays that run on this node, and the latest that have ended. They live only in memory:
// a replay keeps no checkpoint here, and a restart forgets it.

import { compileBoundedFilter } from "@varve/gateway";
import { ClusterError, uuidToText } from "@varve/model";
import { type ReplayOptions, type ReplayPlan, type ReplayProgress, type ReplaySpec, runReplay } from "@varve/replay";
import type { Problem, ReplayRequest } from "@varve/rest-api";
import { formatAddress, plaintextConnection } from "@varve/runtime";
import type { Principal } from "@varve/security";
import type { Caller } from "../access/caller.ts";
import { endedReplaysMax, replayMsMax, runningReplaysMax, runningReplaysPerUserMax } from "../admin/limits.ts";
import type { AppContext } from "../context.ts";
import { HttpError, problemOf } from "../problem.ts";
import { rethrowAsProblem } from "./selection.ts";

export interface Run {
  readonly id: string;
  readonly owner: Principal;
  readonly holder: string;
  /** The replay request, as the caller sent it. */
  readonly request: ReplayRequest;
  readonly startedMs: number;
  readonly stop: AbortController;
  state: "running" | "finished" | "failed" | "cancelled";
  /** The replay's plan. Undefined while its range is being resolved. */
  plan?: ReplayPlan;
  progress?: ReplayProgress;
  endedMs?: number;
  warning?: string | undefined;
  /** Why the target may be incomplete: the warnings of the plan, and later those of the result. */
  warnings?: readonly string[] | undefined;
  error?: Problem;
}

/** Bounds what one caller's replay costs this node. */
export const replayLimits: ReplayOptions = { compileFilter: compileBoundedFilter, repairSizeMax: 200_000 };

const cancellation = new ClusterError("INVALID_REQUEST", "the replay was cancelled");

export class ReplayRuns {
  readonly #context: AppContext;
  /** The running and remembered replays, oldest first. */
  readonly #runs = new Set<Run>();
  /** For each running replay, a promise of its end, which never rejects. */
  readonly #endings = new Map<Run, Promise<void>>();

  constructor(context: AppContext) {
    this.#context = context;
    const { metrics } = context.gateway.ports;
    metrics.gauge(
      { name: "varve_http_replays", help: "Running replays that were started over HTTP." },
      () => this.#endings.size,
    );
    context.draining.addEventListener("abort", () => {
      for (const { stop } of this.#endings.keys()) stop.abort(context.draining.reason);
    });
  }

  /**
   * Returns the user's running and remembered replays, newest first. A new user with the name of a removed one has
   * none.
   */
  of({ user, userId }: Principal): readonly Run[] {
    return [...this.#runs]
      .filter(({ owner, plan }) => plan !== undefined && owner.user === user && owner.userId === userId)
      .reverse();
  }

  /**
   * Starts a replay. Resolves once its range is known, before the first write.
   * @throws what keeps it from starting.
   */
  async start(caller: Caller, spec: ReplaySpec, request: ReplayRequest): Promise<Run> {
    const { clock, entropy } = this.#context.gateway.ports;
    const { principal: owner, holder, expiresMs = Number.POSITIVE_INFINITY } = caller;
    this.#admit(holder);
    const id = uuidToText(entropy.bytes(16));
    const run: Run = {
      id,
      owner,
      holder,
      request,
      startedMs: Math.floor(clock.wallMs()),
      stop: new AbortController(),
      state: "running",
    };
    const planned = Promise.withResolvers<Run>();
    this.#runs.add(run);
    const ending = this.#execute(run, spec, expiresMs, () => planned.resolve(run))
      .catch(rethrowAsProblem)
      .then(
        () => this.#end(run, undefined),
        (error: unknown) => {
          planned.reject(error);
          this.#end(run, error);
        },
      );
    this.#endings.set(run, ending);
    return planned.promise;
  }

  /** Cancels a replay, and resolves when it has ended. */
  async cancel(run: Run): Promise<void> {
    run.stop.abort(cancellation);
    await this.#endings.get(run);
  }

  #admit(holder: string): void {
    this.#context.draining.throwIfAborted();
    const own = [...this.#endings.keys()].filter((run) => run.holder === holder).length;
    if (own < runningReplaysPerUserMax && this.#endings.size < runningReplaysMax) return;
    const running = own < runningReplaysPerUserMax ? `${runningReplaysMax} replays` : `${own} replays of ${holder}`;
    throw new HttpError(429, "THROTTLING_QUOTA_EXCEEDED", `${running} are running on this node, which is the limit`, {
      advice: "Wait for one to end, cancel one, or use another node or `varve replay run`.",
    });
  }

  /** Rejects a replay that is already running here, for any user, and a plan that has been run here. */
  #rejectRepeat({ id, resolved }: ReplayPlan, isPlanned: boolean): void {
    for (const { plan, state } of this.#runs) {
      const isSamePlan = isPlanned && plan?.resolved.resolvedAtMs === resolved.resolvedAtMs;
      if (plan?.id !== id || (state !== "running" && !isSamePlan)) continue;
      const [problem, advice] =
        state === "running"
          ? ["the same replay is already running on this node", "Wait for it to end, or cancel it."]
          : ["this plan has already been run on this node", "To write its records again, make a new plan."];
      throw new HttpError(409, "DUPLICATE_RESOURCE", problem, { advice: `${advice} GET /v1/replays lists your runs.` });
    }
  }

  async #execute(run: Run, spec: ReplaySpec, expiresMs: number, onPlanned: () => void): Promise<void> {
    const { gateway, options } = this.#context;
    const { clock, logger } = gateway.ports;
    const { owner, stop } = run;

    // The request's session ends with its connection. This one reports the user's removal for the whole run.
    const connection = {
      ...plaintextConnection,
      protocol: owner.protocol,
      address: formatAddress(owner.host, 0),
      relayed: owner,
    };
    const gate = options.gatekeeper.accept(connection, (cause) =>
      stop.abort(new ClusterError("SASL_AUTHENTICATION_FAILED", cause)),
    );
    using _gate = { [Symbol.dispose]: () => gate.close() };
    const { ended } = gate.implicitSession();
    ended.addEventListener("abort", () => stop.abort(ended.reason));

    const loginMs = Math.max(0, expiresMs - clock.wallMs());
    const overdue =
      loginMs < replayMsMax
        ? new ClusterError("SASL_AUTHENTICATION_FAILED", "the login that started the replay has expired")
        : new ClusterError("REQUEST_TIMED_OUT", `the replay has run for ${replayMsMax} ms, which is the limit`);
    const timer = clock.setTimer(Math.min(loginMs, replayMsMax), () => stop.abort(overdue));
    using _timer = { [Symbol.dispose]: () => timer.cancel() };

    using lease = await gateway.acquire(owner);
    const { filterWarning, warnings } = await runReplay(lease.varve, spec, {
      signal: stop.signal,
      ...replayLimits,
      onPlan: (plan) => {
        this.#rejectRepeat(plan, spec.plan !== undefined);
        run.plan = plan;
        run.warnings = plan.warnings;
        logger.info("replay started", {
          id: run.id,
          user: owner.user,
          source: plan.source,
          target: plan.target,
          offsets: plan.total,
        });
        onPlanned();
      },
      onProgress(progress) {
        run.progress = progress;
      },
    });
    run.warning = filterWarning;
    run.warnings = warnings;
  }

  #end(run: Run, error: unknown): void {
    const { clock, logger } = this.#context.gateway.ports;
    this.#endings.delete(run);
    if (run.plan === undefined) return void this.#runs.delete(run);
    run.endedMs = Math.floor(clock.wallMs());
    run.state = error === undefined ? "finished" : run.stop.signal.reason === cancellation ? "cancelled" : "failed";
    const fields = { id: run.id, state: run.state, written: run.progress?.written ?? 0 };
    if (run.state === "failed") {
      run.error = problemOf(run.stop.signal.reason ?? error);
      logger.warn("replay ended", { ...fields, error: error instanceof Error ? error : String(error) });
    } else logger.info("replay ended", fields);
    this.#forgetOldest();
  }

  #forgetOldest(): void {
    const ended = [...this.#runs].filter(({ state }) => state !== "running");
    if (ended.length <= endedReplaysMax) return;
    const [most] = [...Map.groupBy(ended, ({ owner }) => owner.user).values()].sort((a, b) => b.length - a.length);
    this.#runs.delete(most![0]!);
  }
}
