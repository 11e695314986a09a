// Coordinates one mirror, on one broker: follows the source's metadata, has the brokers copy up to one snapshot of the
// source's offsets (a cut) after the other, and runs the failover. It keeps no state that a successor needs.

import type { CopyReport, MirrorPoll, MirrorStatus, SourceCluster, SourceGroup, SourceTopic } from "@varve/api";
import { isStaged, mirroredTopics, stagedNote, topicByName } from "@varve/metadata";
import { ClusterError, failureOf, invariant, partitionKey, type TopicId } from "@varve/model";
import { sleep } from "@varve/runtime";
import { abridge, alterMirror, describeSource, type MirrorContext } from "../context.ts";
import { pipelineOf, stageOf, stages } from "../stages.ts";
import { followAccess } from "./access.ts";
import {
  type Cut,
  type End,
  fingerprintOf,
  grownTopics,
  limitsOf,
  type Measurement,
  measure,
  shortfallOf,
  withhold,
} from "./cut.ts";
import { Observations } from "./observations.ts";
import { GroupOffsets } from "./offsets.ts";
import { importsSchemas, SchemaImport } from "./schemas.ts";
import { copyOf, followDeletions, followTopics, hiddenTopics, lowerGrowthPoints, selectedTopics } from "./topics.ts";

const roundIntervalMs = 1_000;
const pollIntervalMs = 200;
/** The interval of the expensive reads from the source: topic settings, ACLs and schemas. */
const slowIntervalMs = 10_000;
/**
 * After reading the source's metadata and offsets, a mirror waits this many times as long as the read took (up to
 * `slowIntervalMs`), which bounds the load on a large source.
 */
const idleFactor = 4;
const promotionLeaseMs = 3_000;
const stateAgeMsMax = 30_000;
/**
 * Once a mirror is this far behind, groups without copied offsets get placeholder offsets at the start
 * of their logs. After a forced failover they would otherwise start at the end, and skip records.
 */
const provisionalAfterMs = 3_000;
const namedSchedulesMax = 5;

/**
 * A pending request for a planned failover, which makes the mirrored topics writable once the source
 * has stopped changing. It expires at `untilMs` unless the caller repeats it.
 */
interface PromotionRequest {
  readonly sinceMs: number;
  untilMs: number;
  /**
   * The source's end offsets and group offsets that the mirror last caught up with, since the failover
   * was requested. If the next reading is the same, the source has stopped changing, and the failover
   * can begin.
   */
  cut?: Cut;
  /**
   * A message that names the source's schedules (recurring sends) that still write records. The
   * failover cannot begin until an administrator pauses them.
   */
  scheduleAdvice?: string | undefined;
}

export class Supervisor {
  readonly seen: Observations;
  readonly #context: MirrorContext;
  readonly #schemas: SchemaImport | undefined;
  readonly #offsets: GroupOffsets;
  #cut: Cut | undefined;
  #hasDroppedCut = false;
  /**
   * How many checks in a row have found that no stream pipeline's changelog is mirrored further than
   * its input and output topics. A changelog that is ahead would make the pipeline skip output after a
   * failover. After two such checks, the mirror records that the changelogs are safe to use.
   */
  #stagedCuts = 0;
  #slowAtMs = Number.NEGATIVE_INFINITY;
  /**
   * By topic name, the problem that the last full check of the source's topic settings found. That
   * check is rare, so its results are kept for the status in between.
   */
  #slowProblems: ReadonlyMap<string, string> = new Map();
  #sourceProducerId = 0;
  #waitsFor: string;
  #promotion: PromotionRequest | undefined;

  constructor(context: MirrorContext, nextSequence: () => number) {
    this.#context = context;
    this.#waitsFor = context.mirror.paused ? "the mirror is paused" : "the source has not been read yet";
    this.seen = new Observations(context);
    this.#offsets = new GroupOffsets(context, this.seen, nextSequence);
    this.#schemas = importsSchemas(context.mirror) ? new SchemaImport(context) : undefined;
  }

  get status(): MirrorStatus {
    return this.seen.status(this.#waitsFor, this.#schemas, this.#offsets.warnings);
  }

  /**
   * Keeps the mirror up to date with its source, or finishes a failover that has begun, until the context's signal
   * aborts.
   */
  async run(): Promise<never> {
    const { mirror, ports, signal } = this.#context;
    for (;;) {
      const startMs = this.#nowMs;
      if (mirror.promoting) await this.seen.attempt("promoting", () => this.#finishPromotion());
      else if (!mirror.paused) await this.seen.attempt("reading the source", () => this.#readSource());
      const idleMs = this.#isPromotionWanted ? 0 : Math.min(idleFactor * (this.#nowMs - startMs), slowIntervalMs);
      const endMs = mirror.promoting ? 0 : Math.max(startMs + roundIntervalMs, this.#nowMs + idleMs);
      do {
        if (!mirror.promoting) await this.seen.attempt("applying a cut", () => this.#applyCut());
        await sleep(
          ports.clock,
          this.#cut === undefined ? Math.max(pollIntervalMs, endMs - this.#nowMs) : pollIntervalMs,
          signal,
        );
      } while (this.#nowMs < endMs);
    }
  }

  /**
   * Requests a failover, which ends the mirror and makes its topics writable. The caller must repeat
   * the call until the mirror is gone, since a request without force expires.
   * @returns a description of what the failover is waiting for.
   */
  async promote(isForced: boolean): Promise<string> {
    if (this.#context.mirror.promoting) return this.#waitsFor;
    if (isForced) {
      // The broker ends this supervisor as it applies the change. The caller asks again in any case.
      return this.#beginPromotion(true).then(
        () => "the partitions are being sealed",
        (error: unknown) => failureOf(error).message,
      );
    }
    if (this.#context.mirror.paused) return "the mirror is paused; resume it first";
    if (!this.#isPromotionWanted) this.#promotion = { sinceMs: this.#nowMs, untilMs: 0 };
    this.#promotion!.untilMs = this.#nowMs + promotionLeaseMs;
    return this.seen.obstacle ?? this.#promotion!.scheduleAdvice ?? this.#waitsFor;
  }

  get #nowMs(): number {
    return this.#context.ports.clock.monotonicMs();
  }

  get #isPromotionWanted(): boolean {
    return this.#promotion !== undefined && this.#nowMs < this.#promotion.untilMs;
  }

  /**
   * Copies the source cluster's metadata changes, and reads its end offsets and group offsets. These
   * become the mirror's next target, unless it is still copying up to an earlier one.
   */
  async #readSource(): Promise<void> {
    const context = this.#context;
    const takenMs = this.#nowMs;
    const isCutting = this.#cut === undefined;
    const isLate = this.seen.behindMs > provisionalAfterMs;
    const byStage = (topics: readonly SourceTopic[]) =>
      Object.groupBy(topics, ({ name }) => stageOf(context.host.metadata.image, context.mirror, name));
    let cluster = await describeSource(context);
    const groups = isCutting || isLate ? await this.#readGroups() : [];
    if (isCutting) await this.#offsets.readDeletions(cluster);
    const state = byStage(cluster.topics);
    // A pipeline's state must not end before the transaction that has committed its offsets.
    const isSettled = !(isCutting && state.changelogs) || (await this.#awaitCommits()) !== undefined;
    const measured: Measurement[] = [];
    for (const stage of stages.slice(1).reverse()) measured.unshift(await measure(context, state[stage] ?? []));
    // What was just read may name topics and settings that are a moment old.
    if (isCutting) cluster = await describeSource(context);
    const hasAllMarkers = isCutting && isSettled ? await this.#awaitCommits() : undefined;
    const topics = await this.#followMetadata(cluster);
    measured.unshift(await measure(context, byStage(topics).records ?? []));
    this.seen.noteEnds(measured);
    const ends = measured.map((one) => one.ends);
    if (isLate) await this.#offsets.storeProvisional(groups, ends.flat());
    // Only a paused topic may be missing, since it would hold back all offsets until an operator acts.
    const measuredIds = new Set(ends.flat().map(({ id }) => id.topicId));
    const isMeasured = (topic: SourceTopic) =>
      measuredIds.has(copyOf(context.host.metadata.image, context.mirror, topic)?.topicId as TopicId);
    const missing = topics.find((topic) => !isMeasured(topic) && !this.#isPaused(topic));
    const [problem] = measured.flatMap(({ problems }) => [...problems.keys()]);
    if (hasAllMarkers === undefined) return;
    if ((missing ?? problem) !== undefined)
      this.#waitsFor = `topic ${missing?.name ?? problem} cannot be read or copied`;
    else this.#cut = { takenMs, stages: ends, reached: 0, groups, withheld: new Set(), hasAllMarkers };
  }

  /**
   * Waits until the transactions that are committing in the source have written their markers.
   * @returns true once they have, false if the source does not support the wait, or undefined if it
   * failed.
   */
  async #awaitCommits(): Promise<boolean | undefined> {
    const { source, signal } = this.#context;
    let isKnown: boolean | undefined;
    await this.seen.attempt("awaiting commits", async () => {
      await source.awaitCommits?.(signal);
      isKnown = source.awaitCommits !== undefined;
    });
    return isKnown;
  }

  async #readGroups(): Promise<SourceGroup[]> {
    const { source, signal } = this.#context;
    const groups: SourceGroup[] = [];
    await this.seen.attempt("reading groups", async () => {
      const outcomes = await source.describeGroups(signal);
      for (const outcome of outcomes) if (outcome.kind === "ok") groups.push(outcome.value);
      for (const outcome of outcomes)
        if (outcome.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
    });
    return groups;
  }

  async #followMetadata(cluster: SourceCluster): Promise<readonly SourceTopic[]> {
    const context = this.#context;
    const { mirror } = context;
    const isSlowDue = this.#isPromotionWanted || this.#nowMs >= this.#slowAtMs + slowIntervalMs;
    if (isSlowDue) this.#slowAtMs = this.#nowMs;
    // A Varve source returns the same object until its metadata changes.
    const readsAll = isSlowDue || (mirror.protocol === "varve" && cluster !== this.seen.cluster);
    if (readsAll && (mirror.acls || mirror.isStandby))
      await this.seen.attempt("copying ACLs", () => followAccess(context, (all) => this.seen.noteAclWarnings(all)));
    if (isSlowDue && this.#schemas) await this.seen.attempt("copying schemas", () => this.#schemas!.follow());
    await followDeletions(context, cluster);
    const topics = selectedTopics(context, cluster);
    const problems = await followTopics(context, topics, readsAll);
    if (readsAll) this.#slowProblems = new Map([...problems, ...(await hiddenTopics(context, topics))]);
    this.seen.noteTopics(cluster, topics, new Map([...this.#slowProblems, ...problems]));
    this.#sourceProducerId = cluster.nextProducerId ?? 0;
    return topics;
  }

  /**
   * Whether mirroring this topic needs an administrator's action: it is paused, was recreated in the
   * source, or its name is taken in this cluster.
   */
  #isPaused(topic: SourceTopic): boolean {
    const { host, mirror } = this.#context;
    const local = topicByName(host.metadata.image, topic.name);
    if (local?.config["mirror.name"] === mirror.name) return !this.#isCopying(topic);
    return local !== undefined && local.topicId !== topic.topicId;
  }

  #isCopying(topic: SourceTopic): boolean {
    const { host, mirror } = this.#context;
    return copyOf(host.metadata.image, mirror, topic)?.config["mirror.paused"] === "";
  }

  async #applyCut(): Promise<void> {
    const cut = this.#cut;
    if (cut === undefined) return void (await this.#poll([]));
    // A topic may have been paused or deleted since the cut, in either cluster.
    const { host, mirror } = this.#context;
    const copying = this.seen.topics.filter((topic) => this.#isCopying(topic));
    const copyIds = new Set<TopicId>(copying.map((topic) => copyOf(host.metadata.image, mirror, topic)!.topicId));
    const isAwaited = ({ id }: End) => copyIds.has(id.topicId);
    // The feature level or a setting can move a topic to another stage, where its leader awaits a limit that this cut lacks.
    const hasMoved = (end: End, at: number) =>
      isAwaited(end) && stageOf(host.metadata.image, mirror, end.topicName) !== stages[at];
    if (cut.stages.some((ends, at) => ends.some((end) => hasMoved(end, at)))) {
      this.#cut = undefined;
      return;
    }
    let reports = await this.#poll(limitsOf(cut));
    // A later stage ends at its limit, so the marker of a transaction that is open there would never arrive.
    const shortfall = (end: End) => shortfallOf(end, reports, cut.reached === 0 && !cut.hasAllMarkers);
    while (cut.reached < cut.stages.length) {
      for (const end of cut.stages[cut.reached]!.filter(isAwaited))
        if (reports.get(partitionKey(end.id))?.needsLaterCut) withhold(cut, end);
      const behind = cut.stages[cut.reached]!.find((end) => isAwaited(end) && shortfall(end) !== undefined);
      if (behind !== undefined) {
        this.#waitsFor = shortfall(behind)!;
        return;
      }
      if (cut.reached === 0 && this.#isOutdated(cut)) {
        this.#cut = undefined;
        return;
      }
      cut.reached += 1;
      const next = cut.stages[cut.reached] ?? [];
      if (next.some((end) => shortfall(end) !== undefined)) reports = await this.#poll(limitsOf(cut));
    }
    this.#cut = undefined;
    const ends = cut.stages.flat().filter(isAwaited);
    const withheld = [...cut.withheld];
    const groups = await this.#offsets.store(
      cut.groups,
      ends,
      withheld.flatMap((name) => pipelineOf(name) ?? []),
    );
    if (withheld.length > 0) {
      this.#waitsFor = `the source compacts or trims ${withheld[0]} ahead of its copy`;
      return;
    }
    if (!["reading groups", "storing offsets"].some((activity) => this.seen.isFailing(activity)))
      this.seen.noteApplied(cut.takenMs, groups.length);
    await this.#noteIfStaged(cut, reports);
    const open = ends.map((end) => shortfallOf(end, reports, true)).find((cause) => cause !== undefined);
    if (open === undefined) await this.#promoteIfQuiet({ ...cut, groups });
    else this.#waitsFor = open;
  }

  /**
   * Records in the cluster's metadata that the mirrored changelogs of stream pipelines are safe to use
   * after a failover. They are safe if none is copied further than its pipeline's other topics, which
   * a mirror that was created below feature level 7 did not ensure. Two calls in a row must find that,
   * since a fetch may still be in flight during the first.
   */
  async #noteIfStaged(cut: Cut, reports: ReadonlyMap<string, CopyReport>): Promise<void> {
    const { host, mirror } = this.#context;
    const { image } = host.metadata;
    if (mirror.protocol !== "varve" || isStaged(image, mirror.name)) return;
    const isAhead = ({ id, endOffset }: End) => (reports.get(partitionKey(id))?.endOffset ?? 0) > endOffset;
    this.#stagedCuts = cut.stages[stages.indexOf("changelogs")]!.some(isAhead) ? 0 : this.#stagedCuts + 1;
    if (this.#stagedCuts > 1) await alterMirror(this.#context, { notes: [stagedNote] });
  }

  /**
   * Whether the mirror should drop the source end offsets that it is copying up to, and read newer
   * ones. When they are old, the source may have compacted away the queue or pipeline state below
   * them. This never returns true twice in a row, or a slow mirror would always start over before it
   * reached that state.
   */
  #isOutdated({ stages: [, ...state], takenMs }: Cut): boolean {
    this.#hasDroppedCut = !this.#hasDroppedCut && state.flat().length > 0 && this.#nowMs - takenMs > stateAgeMsMax;
    return this.#hasDroppedCut;
  }

  /**
   * Begins a requested failover once two consecutive snapshots of the source's offsets are equal. Failing over
   * while the source is still written would lose records.
   */
  async #promoteIfQuiet(cut: Cut): Promise<void> {
    invariant(cut.reached === cut.stages.length, "a planned promotion rests on a cut that is not fully copied");
    const promotion = this.#promotion;
    this.#waitsFor = "checking that the source has stopped changing";
    if (promotion === undefined || !this.#isPromotionWanted || cut.takenMs < promotion.sinceMs) return;
    const before = promotion.cut;
    promotion.cut = cut;
    if (before === undefined) return;
    promotion.scheduleAdvice = await this.#adviseOnSchedules(grownTopics(before, cut));
    if (fingerprintOf(before) !== fingerprintOf(cut))
      this.#waitsFor = "the source is still changing; stop its producers, schedules, consumers and workers";
    else if (!this.#offsets.hasReadDeletions) this.#waitsFor = "reading which groups the source has deleted";
    else if (this.seen.obstacle === undefined) await this.#beginPromotion(false);
  }

  /**
   * Returns advice to pause the source's schedules (recurring sends) that write to these topics, since schedules
   * go on after all applications have stopped.
   */
  async #adviseOnSchedules(topicNames: ReadonlySet<string>): Promise<string | undefined> {
    const { source, signal } = this.#context;
    const all = topicNames.size === 0 ? [] : ((await source.describeSchedules?.(signal).catch(failureOf)) ?? []);
    const names = "code" in all ? [] : all.flatMap(({ name, topicName }) => (topicNames.has(topicName) ? name : []));
    if (names.length === 0) return undefined;
    const listed = abridge(names, namedSchedulesMax).join(", ");
    return `the source is still changing; stop its clients, and run \`varve schedule pause\` there for: ${listed}`;
  }

  async #beginPromotion(isForced: boolean): Promise<void> {
    await this.#schemas?.skipIds(!isForced && !this.seen.hasUncopiedTopics);
    await alterMirror(this.#context, { sourceProducerId: this.#sourceProducerId, promotion: "begin" });
  }

  async #finishPromotion(): Promise<void> {
    const { host, mirror, ports } = this.#context;
    const reports = await this.#poll([]);
    for (const { topicId, name, partitions } of mirroredTopics(host.metadata.image, mirror.name)) {
      for (const partition of partitions.keys()) {
        const report = reports.get(partitionKey({ topicId, partition }));
        if (report?.isSealed) continue;
        this.#waitsFor = `sealing ${name}-${partition}: ${report === undefined ? "it has no leader" : report.problem || "it is being replicated"}`;
        return;
      }
    }
    if (await lowerGrowthPoints(this.#context, reports)) return;
    await this.#schemas?.finish();
    ports.logger.info("promoting the mirror's topics");
    await alterMirror(this.#context, { promotion: "finish" });
  }

  /**
   * Tells all live brokers up to which offsets they may mirror queue and pipeline state, and returns
   * the progress of each partition that they lead. The partitions of a broker that does not respond
   * are missing.
   */
  async #poll(limits: MirrorPoll["limits"]): Promise<ReadonlyMap<string, CopyReport>> {
    const { host, mirror, signal } = this.#context;
    const poll = { name: mirror.name, mirrorId: mirror.id, limits };
    const live = [...host.metadata.image.brokers.values()].filter(({ isFenced }) => !isFenced);
    const ask = async ({ id }: (typeof live)[number]) => {
      const reports = await host.onBroker(id, (api, within) => api.pollMirror(poll, within), signal).catch(failureOf);
      const leaderOf = ({ id: { topicId, partition } }: CopyReport) =>
        host.metadata.image.topics.get(topicId)?.partitions.get(partition)?.leader;
      return "code" in reports ? [] : reports.filter((report) => leaderOf(report) === id);
    };
    const reports = (await Promise.all(live.map(ask))).flat();
    signal.throwIfAborted();
    return this.seen.noteReports(reports);
  }
}
