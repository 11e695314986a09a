// Judges the brokers after each heartbeat, and demotes and readmits them. This is the shell around
// verdict.ts and demotion-plan.ts. See docs/decisions/0064-degraded-nodes.md.

import type { BrokerHeartbeat, Suspect, VerdictDescription } from "@varve/api";
import { effectiveSetting, type MetadataImage } from "@varve/metadata";
import {
  countNodes,
  type Demotion,
  type DemotionCause,
  type NodeId,
  rethrowInvariantError,
  roundedDuration,
} from "@varve/model";
import type { Counter, Ports } from "@varve/runtime";
import { changeDemotions } from "../decide/demote-broker.ts";
import { deposeSilentLeader, replaceCutOffLeaders, replaceStrandedLeader } from "../decide/depose-leader.ts";
import type { DecisionLoop } from "../decision-loop.ts";
import { BrokerReports, type BrokerReportsOptions } from "./broker-reports.ts";
import { type DemotionPlan, minorityOf, type PlanInput, planDemotions } from "./demotion-plan.ts";
import { QuietPeriods } from "./quiet-periods.ts";
import { judgeBrokers, stopsWrites } from "./verdict.ts";

/**
 * How long a fault that has stalled more than a minority of the nodes still prevents demotions after it has ended.
 * Nodes report the end at different times, and the last of them must not be blamed.
 */
const widespreadHoldMs = 3_000;
/**
 * The interval between a degraded controller's attempts to hand over leadership, each of which blocks metadata
 * changes for a moment.
 */
const handOverIntervalMs = 10_000;
/**
 * How often the controller looks again for partitions that are led by a broker on which writes stall, such as
 * those of a new topic.
 */
const deposeIntervalMs = 1_000;

export interface NodeJudgeOptions extends BrokerReportsOptions {
  readonly loop: DecisionLoop;
  /** Returns the committed metadata image. */
  readonly image: () => MetadataImage;
  /** This node's `auto.demotion.enable`. A cluster-wide value overrides it. Default: true. */
  readonly autoDemotion?: boolean;
  /** Tries to make another controller active, but none of `excluded`. Resolves whether or not it succeeds. */
  readonly handOver: (excluded: readonly NodeId[]) => Promise<void>;
}

type JudgePorts = Pick<Ports, "clock" | "logger" | "metrics">;

export class NodeJudge {
  readonly #ports: JudgePorts;
  readonly #options: NodeJudgeOptions;
  readonly #reports: BrokerReports;
  readonly #quiet: QuietPeriods;
  readonly #silentMoves: Counter;
  readonly #demotions: Counter<"cause">;
  /** Aborts when this controller stops being active. Undefined unless it is active. */
  #term: AbortController | undefined;
  #isActing = false;
  #widespreadUntilMs = 0;
  #nextHandOverMs = 0;
  /**
   * The ids, joined into a key, of the brokers whose leaderships were last taken away because writes stalled on
   * them, and the time at which to do that again.
   */
  #deposed = { key: "", repeatMs: 0 };

  constructor(ports: JudgePorts, options: NodeJudgeOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#reports = new BrokerReports(ports.clock, options.image, options, () => this.#review());
    this.#quiet = new QuietPeriods(ports.clock);
    this.#silentMoves = ports.metrics.counter({
      name: "varve_controller_silent_leader_moves_total",
      help: "Leaderships taken from a silent broker ahead of its fencing.",
    });
    this.#demotions = ports.metrics.counter({
      name: "varve_controller_demotions_total",
      help: "Automatic demotions of brokers.",
      labels: ["cause"],
    });
  }

  setActive(isActive: boolean): void {
    this.#term?.abort();
    this.#term = isActive ? new AbortController() : undefined;
    this.#reports.clear();
    this.#quiet.interrupt();
  }

  /** Notes which degraded brokers the metadata shows as demoted or readmitted. Call with each committed image. */
  follow(image: MetadataImage): void {
    this.#quiet.follow(image);
  }

  /**
   * Records a broker's heartbeat, and decides again which brokers are degraded. Call before the heartbeat is
   * handled: a controller whose disk has stalled can hand over its leadership only until it writes.
   */
  observe(heartbeat: BrokerHeartbeat): void {
    if (this.#term === undefined) return;
    this.#reports.add(heartbeat);
    this.#review();
  }

  /**
   * Whether another broker has reported this one as late to respond, and it is late to respond to the controller's
   * own pings too.
   */
  isOverdue(id: NodeId): boolean {
    return this.#reports.isOverdue(id);
  }

  /**
   * Returns the demotion, if any, to store with the fencing of a broker whose session is expiring. It keeps the
   * broker out of the ISRs until it has been healthy for a while. With a short session timeout, a broker is fenced
   * before it is found unresponsive, and a flapping one would return to the ISRs after each outage.
   */
  demotionOnExpiry(image: MetadataImage, id: NodeId): Demotion | undefined {
    const { silenceTimeoutMs = 0, sessionTimeoutMs } = this.#options;
    if (silenceTimeoutMs === 0 || image.brokers.get(id)?.demotion || this.#obstacleIn(image)) return undefined;
    const absent = [...image.brokers.values()].flatMap((broker) =>
      broker.demotion || !this.#reports.heartbeatOf(broker.id, sessionTimeoutMs / 2) ? broker.id : [],
    );
    if (countNodes([id, ...absent]) > minorityOf(image.brokers.keys())) return undefined;
    const evidence = `the active controller got no heartbeat from it for ${roundedDuration(sessionTimeoutMs)}`;
    return { cause: "silent", evidence, quietMs: this.#quiet.nextQuietMs(id), isRecalled: false };
  }

  /** Logs and counts an automatic demotion, once it is committed. */
  noteDemoted(id: NodeId, { cause, evidence, quietMs }: Demotion): void {
    this.#demotions.add(1, { cause });
    this.#ports.logger.warn("broker demoted", { broker: id, cause, evidence, quietMs });
  }

  /** Lists the brokers that seem degraded or are recovering. Empty unless this controller is active. */
  describe(): VerdictDescription {
    const { suspects } = this.#plan();
    const recovering = [...this.#options.image().brokers.keys()].flatMap((brokerId) => {
      const remainingMs = this.#quiet.remainingMs(brokerId);
      return remainingMs === undefined ? [] : [{ brokerId, remainingMs }];
    });
    return { suspects, recovering };
  }

  /** Lists the brokers that have a fault, or delay commits enough for a demotion, whether or not they can be demoted. */
  degraded(): readonly Suspect[] {
    const { suspects, mild } = judgeBrokers(this.#reports.observed(), this.#options.nodeId);
    return suspects.filter(({ brokerId }) => !mild.includes(brokerId));
  }

  /**
   * Decides from the latest reports which brokers to demote or readmit, and updates the timers that depend on the
   * result.
   */
  #plan(): DemotionPlan {
    const { nodeId } = this.#options;
    const image = this.#options.image();
    const nowMs = this.#ports.clock.monotonicMs();
    const brokers = [...image.brokers.values()];
    const observed = this.#reports.observed();
    const verdict = judgeBrokers(observed, nodeId);
    const { suspects, doubtful, troubled } = this.#quiet.followsLeaders(verdict.suspects)
      ? judgeBrokers(observed, nodeId, true)
      : verdict;
    const minority = minorityOf(image.brokers.keys());
    if (countNodes(troubled) > minority) this.#widespreadUntilMs = nowMs + widespreadHoldMs;
    // After a failover, the brokers that have yet to report may have the same fault.
    const unheard = brokers.flatMap(({ id, isFenced }) => (isFenced || this.#reports.heartbeatOf(id) ? [] : id));
    for (const { id, isFenced, demotion } of brokers) {
      if (demotion === undefined) continue;
      const cause = suspects.find((one) => one.brokerId === id && !one.obstacle)?.cause;
      // A wrong clock is no reason to stay out of the ISRs, so it does not prolong a demotion for another cause.
      const isSuspect = doubtful.includes(id) || (cause === "clock" ? demotion.cause === cause : cause !== undefined);
      this.#quiet.note(id, !isFenced && !isSuspect && this.#reports.heartbeatOf(id) !== undefined);
    }
    return planDemotions({
      brokers,
      suspects,
      obstacle: this.#obstacleIn(image),
      isWidespread: nowMs < this.#widespreadUntilMs || countNodes([...troubled, ...unheard]) > minority,
      isAnyStopping: brokers.some(
        ({ id, isFenced, demotion }) => !isFenced && !demotion && this.#reports.heartbeatOf(id)?.isStopping,
      ),
      hasRecovered: (id) => this.#quiet.remainingMs(id) === 0,
      nextQuietMs: (id) => this.#quiet.nextQuietMs(id),
    });
  }

  #obstacleIn(image: MetadataImage): PlanInput["obstacle"] {
    const key = "auto.demotion.enable";
    return effectiveSetting(image, { [key]: this.#options.autoDemotion ?? true }, key) ? undefined : "disabled";
  }

  #review(): void {
    if (this.#term === undefined) return;
    const plan = this.#plan();
    if (this.#isActing) return;
    const { signal } = this.#term;
    const handOver = this.#handOver(plan);
    const actions =
      handOver !== undefined ? [handOver] : [...this.#depose(plan, signal), ...this.#change(plan, signal)];
    if (actions.length === 0) return;
    this.#isActing = true;
    // The next heartbeat retries an action that fails.
    void Promise.all(actions.map((action) => action.catch(rethrowInvariantError))).then(() => {
      this.#isActing = false;
    });
  }

  /**
   * Transfers the controller's leadership to another node if this one is demoted as degraded, or is about to be.
   * Its successor then comes to the same conclusion.
   */
  #handOver({ changes, suspects }: DemotionPlan): Promise<void> | undefined {
    const { nodeId, image, handOver } = this.#options;
    const { brokers, controllers } = image();
    const demotionOf = (id: NodeId) => (changes.has(id) ? changes.get(id) : brokers.get(id)?.demotion);
    const own = demotionOf(nodeId);
    const nowMs = this.#ports.clock.monotonicMs();
    if (own === undefined || nowMs < this.#nextHandOverMs) return undefined;
    const isSuspect = (id: NodeId) => suspects.some((one) => one.brokerId === id && one.obstacle !== "inconclusive");
    const excluded = controllers
      .map((voter) => voter.nodeId)
      .filter((id) => demotionOf(id) || brokers.get(id)?.isFenced || isSuspect(id));
    if (excluded.length === controllers.length) return undefined;
    this.#nextHandOverMs = nowMs + handOverIntervalMs;
    this.#ports.logger.warn("this node is degraded or demoted; handing over to another controller", {
      cause: own.cause,
      evidence: own.evidence,
    });
    return handOver(excluded);
  }

  /**
   * Takes away the leaderships that demoting brokers does not move: those of an unresponsive broker that cannot be
   * demoted, and those where a broker on which writes stall is alone in the ISR.
   */
  #depose({ suspects }: DemotionPlan, signal: AbortSignal): readonly Promise<void>[] {
    const { clock, logger } = this.#ports;
    const blocking = suspects.filter((one) => one.cause === "silent" || (stopsWrites(one) && !one.obstacle));
    const key = blocking.map(({ brokerId }) => brokerId).join();
    if (key === this.#deposed.key && clock.monotonicMs() < this.#deposed.repeatMs) return [];
    this.#deposed = { key, repeatMs: clock.monotonicMs() + deposeIntervalMs };
    return blocking.map(async ({ brokerId: id, cause, evidence }) => {
      const epoch = this.#options.image().brokers.get(id)?.epoch;
      const partitions = await this.#options.loop.readOrSubmit((image) => {
        // The broker may have recovered or registered again while this was queued.
        const current = this.#plan().suspects.filter(stopsWrites);
        const ids = current.map(({ brokerId }) => brokerId);
        const silent = current.filter((one) => one.cause === "silent").map(({ brokerId }) => brokerId);
        const broker = image.brokers.get(id);
        if (broker?.epoch !== epoch || !ids.includes(id)) return { records: [], response: 0 };
        if (broker?.demotion !== undefined) return this.#replaceLeaders(image, id, ids, cause);
        return silent.includes(id) ? deposeSilentLeader(image, id, silent) : { records: [], response: 0 };
      }, signal);
      if (cause === "silent") this.#silentMoves.add(partitions);
      const message = cause === "silent" ? "silent leader deposed" : "leader without followers deposed";
      if (partitions > 0) logger.warn(message, { broker: id, evidence, partitions });
    });
  }

  *#replaceLeaders(image: MetadataImage, id: NodeId, blocking: readonly NodeId[], cause: DemotionCause) {
    const stranded = yield* replaceStrandedLeader(image, id, blocking);
    if (stranded.response > 0 || cause !== "link") return stranded;
    const fails = (from: NodeId, to: NodeId) =>
      this.#reports.heartbeatOf(from)?.observations?.failingLinks.some(({ brokerId }) => brokerId === to) === true;
    return yield* replaceCutOffLeaders(image, id, (one, other) => fails(one, other) || fails(other, one));
  }

  #change({ changes }: DemotionPlan, signal: AbortSignal): readonly Promise<void>[] {
    if (changes.size === 0) return [];
    const { loop, image } = this.#options;
    const { brokers: judged } = image();
    const write = async () => {
      for (const id of await loop.submit((latest) => changeDemotions(latest, judged, changes), signal)) {
        const demotion = changes.get(id);
        if (demotion === undefined) this.#ports.logger.info("broker readmitted", { broker: id });
        else if (judged.get(id)?.demotion === undefined) this.noteDemoted(id, demotion);
      }
    };
    return [write()];
  }
}
