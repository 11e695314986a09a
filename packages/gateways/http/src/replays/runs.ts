// The replays that run on this node, and the latest that have ended. They and their checkpoints live
// only in memory, so a restart forgets them.

import { compileBoundedFilter } from "@varve/gateway";
import { ClusterError, uuidToText } from "@varve/model";
import {
  cancelRepair,
  type HeldCheckpoint,
  ReplayError,
  type ReplayOptions,
  type ReplayPlan,
  type ReplayProgress,
  type ReplaySpec,
  runReplay,
} from "@varve/replay";
import type { Problem, ReplayRequest } from "@varve/rest-api";
import { formatAddress, plaintextConnection } from "@varve/runtime";
import type { Principal } from "@varve/security";
import type { Caller } from "../access/caller.ts";
import {
  endedReplaysMax,
  replayMsMax,
  replayStopMsMax,
  runningReplaysMax,
  runningReplaysPerUserMax,
} from "../admin/limits.ts";
import type { AppContext } from "../context.ts";
import { HttpError, problemOf } from "../problem.ts";
import { rethrowAsProblem } from "./selection.ts";

export interface HostedReplay {
  readonly id: string;
  /** The user, as logged in at the latest start or resume. */
  owner: Principal;
  holder: string;
  /** The replay request, as the caller sent it. A resume may add `skipExpired`. */
  request: ReplayRequest;
  spec: ReplaySpec;
  readonly held: HeldCheckpoint;
  readonly startedMs: number;
  state: "running" | "finished" | "failed" | "cancelled";
  /** The replay's plan. Undefined while its range is being resolved. */
  plan?: ReplayPlan;
  progress?: ReplayProgress;
  endedMs?: number | undefined;
  warning?: string | undefined;
  /** Why the target may be incomplete: the warnings of the plan, and later those of the result. */
  warnings?: readonly string[] | undefined;
  error?: Problem | undefined;
}

interface Execution {
  /** Ends the replay after the writes that it has begun. */
  readonly stop: AbortController;
  /** Ends it at once. */
  readonly abort: AbortController;
}

export function canResume({ state, held }: HostedReplay): boolean {
  return (state === "cancelled" || state === "failed") && held.isInDoubt === false;
}

/** The advice that differs once a replay has begun, since its range is fixed by then. */
function adviceAfterStart({ plan, held }: HostedReplay) {
  if (plan === undefined) return {};
  if (held.isInDoubt === false) return { expired: "To continue without these records, resume with skipExpired." };
  return { expired: "Start a new replay with a later start, or one that skips deleted records." };
}

/** Bounds what one caller's replay costs this node. */
export const replayLimits: ReplayOptions = { compileFilter: compileBoundedFilter, repairSizeMax: 200_000 };

const cancellation = new ClusterError("INVALID_REQUEST", "the replay was cancelled");

export class ReplayRuns {
  readonly #context: AppContext;
  /** The running and remembered replays, oldest first. */
  readonly #runs = new Set<HostedReplay>();
  /** The running replays, each with a promise of its end, which never rejects. */
  readonly #running = new Map<HostedReplay, Execution & { readonly ending: Promise<void> }>();

  constructor(context: AppContext) {
    this.#context = context;
    const { metrics } = context.gateway.ports;
    metrics.gauge(
      { name: "varve_http_replays", help: "Running replays that were started over HTTP." },
      () => this.#running.size,
    );
    context.draining.addEventListener("abort", () => {
      for (const { abort } of this.#running.values()) abort.abort(context.draining.reason);
    });
  }

  /**
   * Returns the user's running and remembered replays, newest first. A new user with the name of a removed one has
   * none.
   */
  of({ user, userId }: Principal): readonly HostedReplay[] {
    return [...this.#runs]
      .filter(({ owner, plan }) => plan !== undefined && owner.user === user && owner.userId === userId)
      .reverse();
  }

  /**
   * Starts a replay. Resolves once its range is known, before the first write.
   * @throws what keeps it from starting.
   */
  async start(caller: Caller, spec: ReplaySpec, request: ReplayRequest): Promise<HostedReplay> {
    const { clock, entropy } = this.#context.gateway.ports;
    const { principal: owner, holder } = caller;
    const [id, startedMs] = [uuidToText(entropy.bytes(16)), Math.floor(clock.wallMs())];
    return this.#launch(caller, { id, owner, holder, request, spec, held: {}, startedMs, state: "running" });
  }

  /** Continues a replay after its last written record. Resolves and throws like `start`. */
  async resume(caller: Caller, run: HostedReplay, skipExpired: boolean | undefined): Promise<HostedReplay> {
    if (canResume(run)) return this.#launch(caller, run, skipExpired);
    throw new HttpError(409, "INVALID_REQUEST", `this replay is ${run.state}, and cannot be resumed`, {
      advice: "A diff shows what the target has.",
    });
  }

  /** Cancels a replay, also in the group that it repairs, and resolves when it has ended. */
  async cancel(caller: Caller, run: HostedReplay): Promise<void> {
    const running = this.#running.get(run);
    if (running === undefined) return;
    running.stop.abort(cancellation);
    const timer = this.#context.gateway.ports.clock.setTimer(replayStopMsMax, () => running.abort.abort(cancellation));
    await running.ending;
    timer.cancel();
    if ("group" in run.spec.to) await cancelInGroup(caller, run, run.spec.to.group);
  }

  #launch(
    { holder, principal: owner, expiresMs = Number.POSITIVE_INFINITY }: Caller,
    run: HostedReplay,
    skipExpired?: boolean,
  ): Promise<HostedReplay> {
    this.#admit(holder);
    if (skipExpired)
      [run.request, run.spec] = [
        { ...run.request, skipExpired },
        { ...run.spec, skipExpired },
      ];
    const execution = { stop: new AbortController(), abort: new AbortController() };
    const planned = Promise.withResolvers<HostedReplay>();
    this.#runs.add(Object.assign(run, { owner, holder, state: "running", endedMs: undefined, error: undefined }));
    const ending = this.#execute(run, execution, expiresMs, () => planned.resolve(run))
      .catch((error: unknown) => rethrowAsProblem(error, adviceAfterStart(run)))
      .then(
        () => this.#end(run, undefined),
        (error: unknown) => {
          planned.reject(error);
          this.#end(run, execution.abort.signal.reason ?? execution.stop.signal.reason ?? error);
        },
      );
    this.#running.set(run, { ...execution, ending });
    return planned.promise;
  }

  #admit(holder: string): void {
    this.#context.draining.throwIfAborted();
    const own = [...this.#running.keys()].filter((run) => run.holder === holder).length;
    if (own < runningReplaysPerUserMax && this.#running.size < runningReplaysMax) return;
    const running = own < runningReplaysPerUserMax ? `${runningReplaysMax} replays` : `${own} replays of ${holder}`;
    throw new HttpError(429, "THROTTLING_QUOTA_EXCEEDED", `${running} are running on this node, which is the limit`, {
      advice: "Wait for one to end, cancel one, or use another node or `varve replay run`.",
    });
  }

  /** Rejects a replay that is already running here, for any user, and a plan that has been run here. */
  #rejectRepeat(run: HostedReplay, { id, resolved }: ReplayPlan): void {
    for (const { plan, state } of [...this.#runs].filter((other) => other !== run)) {
      const isSamePlan = run.spec.plan !== undefined && plan?.resolved.resolvedAtMs === resolved.resolvedAtMs;
      if (plan?.id !== id || (state !== "running" && !isSamePlan)) continue;
      const [problem, advice] =
        state === "running"
          ? ["the same replay is already running on this node", "Wait for it to end, or cancel it."]
          : ["this plan has already been run on this node", "To write its records again, make a new plan."];
      throw new HttpError(409, "DUPLICATE_RESOURCE", problem, { advice });
    }
  }

  async #execute(
    run: HostedReplay,
    { stop, abort }: Execution,
    expiresMs: number,
    onPlanned: () => void,
  ): Promise<void> {
    const { gateway, options } = this.#context;
    const { clock, logger } = gateway.ports;
    const { owner, spec, held } = run;

    // The request's session ends with its connection. This one reports the user's removal for the whole run.
    const connection = {
      ...plaintextConnection,
      protocol: owner.protocol,
      address: formatAddress(owner.host, 0),
      relayed: owner,
    };
    const gate = options.gatekeeper.accept(connection, (cause) =>
      abort.abort(new ClusterError("SASL_AUTHENTICATION_FAILED", cause)),
    );
    using _gate = { [Symbol.dispose]: () => gate.close() };
    const { ended } = gate.implicitSession();
    ended.addEventListener("abort", () => abort.abort(ended.reason));

    const loginMs = Math.max(0, expiresMs - clock.wallMs());
    const overdue =
      loginMs < replayMsMax
        ? new ClusterError("SASL_AUTHENTICATION_FAILED", "the login that started the replay has expired")
        : new ClusterError("REQUEST_TIMED_OUT", `the replay has run for ${replayMsMax} ms, which is the limit`);
    const timer = clock.setTimer(Math.min(loginMs, replayMsMax), () => abort.abort(overdue));
    using _timer = { [Symbol.dispose]: () => timer.cancel() };

    using lease = await gateway.acquire(owner);
    const { filterWarning, warnings } = await runReplay(lease.varve, spec, {
      signal: abort.signal,
      stop: stop.signal,
      held,
      ...replayLimits,
      onPlan: (plan) => {
        this.#rejectRepeat(run, plan);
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

  #end(run: HostedReplay, error: unknown): void {
    const { clock, logger } = this.#context.gateway.ports;
    this.#running.delete(run);
    if (run.plan === undefined) return void this.#runs.delete(run);
    run.endedMs = Math.floor(clock.wallMs());
    run.state = error === undefined ? "finished" : error === cancellation ? "cancelled" : "failed";
    const fields = { id: run.id, state: run.state, written: run.progress?.written ?? 0 };
    if (run.state === "failed") {
      run.error = problemOf(error);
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

/** Cancels a repair, and corrects its progress: a group's commits lag behind its handlers until the cancel. */
async function cancelInGroup(caller: Caller, run: HostedReplay, group: string): Promise<void> {
  const repair = { topic: run.spec.topic, group };
  const { dropped, remaining } = await cancelRepair(await caller.client(), repair, { signal: caller.signal }).catch(
    (error: unknown) =>
      error instanceof ReplayError && error.kind === "not-found"
        ? { dropped: 0, remaining: 0 }
        : rethrowAsProblem(error),
  );
  if (remaining > 0) {
    const warning = `${group} still gets ${remaining} of the remaining records, so that no key ends on an old value.`;
    run.warnings = [...(run.warnings ?? []), warning];
  }
  // Before the first progress, the group may not have had the repair.
  if (run.progress === undefined) return;
  const handled = Math.max(0, run.progress.remaining - dropped - remaining);
  run.progress = {
    ...run.progress,
    written: run.progress.written + handled,
    remaining: run.progress.remaining - handled,
  };
}
