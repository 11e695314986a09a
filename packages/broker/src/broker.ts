// Wires a broker's components together and manages their start and shutdown.

import type { LogStore } from "@varve/log";
import { ClusterError, featureLevels, type PartitionId, supportedFeatureLevels, type TopicId } from "@varve/model";
import { anySignal, type ObjectStore, type Ports } from "@varve/runtime";
import { BucketArchive } from "@varve/tiered";
import { stateOf } from "./appliers/affected-partitions.ts";
import { RemovalReports } from "./appliers/removal-reports.ts";
import { TopicsApplier } from "./appliers/topics.ts";
import { monitorBackupAge } from "./backup/backup-age.ts";
import { restoreFindings } from "./backup/backup-api.ts";
import { diskBudgetBytes, FetchBudget } from "./budget/fetch-budget.ts";
import { LimitMonitor } from "./budget/limit-monitor.ts";
import { MemoryMonitor } from "./budget/memory-monitor.ts";
import { MetadataMemory } from "./budget/metadata-memory.ts";
import { reportProducerState } from "./budget/producer-state.ts";
import { SegmentMemory } from "./budget/segment-memory.ts";
import { attempt } from "./calls/attempt.ts";
import { holdUntil } from "./calls/hold-until.ts";
import { observed } from "./calls/observed-stream.ts";
import { PeerLinks } from "./calls/peer-links.ts";
import { RequestDeadlines } from "./calls/request-deadlines.ts";
import { createCatalog } from "./catalog/catalog.ts";
import type { BrokerCluster } from "./cluster.ts";
import { type BrokerContext, brokerMetrics } from "./context.ts";
import type { Broker, BrokerOptions } from "./contract.ts";
import { controllerLink } from "./controller-link/controller-link.ts";
import { ProducerIds } from "./controller-link/producer-ids.ts";
import { BoundsCache } from "./group-lag/bounds-cache.ts";
import { exportGroupLag } from "./group-lag/group-lag.ts";
import { logBounds } from "./group-lag/log-bounds.ts";
import { groupApi } from "./groups/group-api.ts";
import { groupCoordinator } from "./groups/group-coordinator.ts";
import { PipelineMonitor } from "./groups/pipeline-monitor.ts";
import { clientApi } from "./handlers/client-api.ts";
import { committedBounds } from "./handlers/committed-bounds.ts";
import { logPositions } from "./handlers/log-positions.ts";
import { producerState } from "./handlers/producer-state.ts";
import { readIntactBatches } from "./handlers/read-intact-batches.ts";
import { securityStore } from "./handlers/security-store.ts";
import { verifyLog } from "./handlers/verify-log.ts";
import { controllerBudgetFindings } from "./health/controller-budget.ts";
import { corruptionFindings, corruptLogs } from "./health/corruption-findings.ts";
import { diskFindings } from "./health/disk-findings.ts";
import { DuplicateFindings } from "./health/duplicate-findings.ts";
import { idleDiskFindings, stallFindings } from "./health/node-findings.ts";
import { waitingFindings } from "./health/waiting-findings.ts";
import { HealthSources } from "./health-sources.ts";
import { createKeys } from "./keys/keys.ts";
import { logSizes } from "./local-logs/log-sizes.ts";
import { type DrainingOptions, drain, waitForRelease } from "./membership/draining.ts";
import { Membership } from "./membership/membership.ts";
import { AppliedMetadata } from "./metadata/applied-metadata.ts";
import { Controllers } from "./metadata/controllers.ts";
import { QuorumWatch } from "./metadata/quorum-watch.ts";
import { type BrokerMirrors, hostMirrors } from "./mirror/mirror-host.ts";
import { CommitWaits } from "./observations/commit-waits.ts";
import { observeNode } from "./observations/observe-node.ts";
import { PeerMonitor } from "./observations/peer-monitor.ts";
import { PeerTable } from "./observations/peer-table.ts";
import { ResourceMonitor } from "./observations/resource-monitor.ts";
import { StallMonitor } from "./observations/stall-monitor.ts";
import { Partitions } from "./partitions.ts";
import { createQueues } from "./queues/queues.ts";
import { watchJobHeaders } from "./queues/records/job-header-ends.ts";
import { Repairs } from "./repair/repairs.ts";
import { Replication, replicationBytesMax } from "./replication/replication.ts";
import { leftoverThrottleFindings } from "./replication/throttle-findings.ts";
import { onceAppender } from "./schedules/once-appender.ts";
import { createSchedules } from "./schedules/schedules.ts";
import { FilePublisher } from "./settings/file-publisher.ts";
import { reserveBlockCache } from "./tiering/block-cache.ts";
import { restoreApi } from "./tiering/restore-api.ts";
import { Tiering } from "./tiering/tiering.ts";
import { TimestampIndex } from "./timestamp-index.ts";
import { createTransactions, type Transactions } from "./transactions/transactions.ts";
import { brokerView } from "./view/broker-view.ts";
import { monitorWaits } from "./waits/wait-monitor.ts";
import { WaitRegistry } from "./waits/wait-registry.ts";

/** How long a starting broker waits for the logs of its assigned partitions to be created. */
export const firstLogsMsMax = 10_000;

export function createBroker(
  ports: Pick<Ports, "clock" | "compression" | "disk" | "entropy" | "logger" | "metrics"> & {
    readonly objectStore?: ObjectStore | undefined;
  },
  logs: LogStore,
  cluster: BrokerCluster,
  options: BrokerOptions,
): Broker {
  const { clock, entropy, metrics } = ports;
  const { nodeId, incarnation, rack, host, checkpoint } = options;
  const logger = ports.logger.with({ component: "broker" });
  const lifetime = new AbortController();
  const partitions = new Partitions(() => topics.image);
  const metadata: AppliedMetadata = new AppliedMetadata((image) => topics.apply(image));
  const localId = cluster.metadata === undefined ? undefined : nodeId;
  const controllers = new Controllers(cluster);
  const quorum = localId === undefined ? new QuorumWatch(nodeId, logger) : undefined;
  const silenceTimeoutMs = options.settings["broker.silence.timeout.ms"];
  const seeksSuccessor = silenceTimeoutMs > 0;
  const link = controllerLink({ clock, entropy, controllers, localId, metadata, quorum, seeksSuccessor });
  const { heartbeatIntervalMs, lagTimeMaxMs } = options;
  const stallMonitor = new StallMonitor({
    nodeId,
    clock,
    logger,
    partitions,
    logs,
    pending: () => topics.pending(),
    creating: () => topics.creating(),
    stateOf: (id) => stateOf(topics.image, id),
  });
  const peerTable = cluster.peerTable ?? (cluster.connect && new PeerTable(clock, cluster.connect));
  const commitWaits = new CommitWaits(clock, (id) => metadata.image.brokers.get(id)?.demotion !== undefined);
  const peerMonitor: PeerMonitor = new PeerMonitor({
    nodeId,
    clock,
    logger,
    metrics,
    peerTable,
    timeoutMs: silenceTimeoutMs,
    sessionTimeoutMs: options.settings["broker.session.timeout.ms"],
    image: () => metadata.image,
    waits: () => replication.followerWaits(),
    commitWaits,
    onSilentFollowers: (followers) => replication.setSilent(followers),
    onReport: () => membership.reportNow(),
  });
  const resourceMonitor = new ResourceMonitor({
    clock,
    commits: () => logs.commitTotals,
    usage: options.processUsage,
    commitWaits,
  });
  const monitors = [stallMonitor, peerMonitor, resourceMonitor];
  const observers = { logs, stallMonitor, resourceMonitor, peerMonitor, clockErrorMs: options.clockErrorMs };
  const { hasQuorumLeader: isLed } = cluster;
  const membership = new Membership({
    clock,
    entropy,
    logger,
    link,
    hasQuorumLeader: isLed,
    logs,
    stallMonitor,
    report: () => ({
      ...peerMonitor.report,
      observations: observeNode(observers),
      ...(options.isStopping?.() && { isStopping: true }),
    }),
    onResponse: (index) => view.onHeartbeat(index),
    heartbeatIntervalMs,
    closeSignal: lifetime.signal,
  });
  const peers = new PeerLinks(
    cluster.connect,
    () => metadata.image,
    () => controllers.endpoints,
  );
  const local = { nodeId, clock, entropy, logger, metrics, heartbeatIntervalMs, closeSignal: lifetime.signal };
  const memory = new MemoryMonitor({
    ...local,
    role: "broker",
    metadata,
    peers,
    link,
    controllerIds: () => controllers.endpoints.map((one) => one.nodeId),
    capacity: options.memoryCapacity,
    heapGauge: options.heapGauge,
    isStopping: options.isStopping,
  });
  const replication = new Replication({
    nodeId,
    incarnation,
    clock,
    logger,
    metrics,
    connect: cluster.connect,
    partitions,
    alterInSync: (changes, signal) => link.alterInSync(nodeId, membership.epoch, changes, signal),
    lagTimeMaxMs,
    heard: (leader) => peerMonitor.heard(leader),
    appended: (leadership, end) => commitWaits.appended(leadership, end),
    memory: memory.budget.allowance(replicationBytesMax),
    settings: options.settings,
  });
  const confirmRemoval: typeof link.confirmRemoval = async (brokerId, topicIds, signal) => {
    await tiering.markDeleted(topicIds, signal);
    return link.confirmRemoval(brokerId, topicIds, signal);
  };
  const reports = new RemovalReports({ nodeId, clock, logger, link: { confirmRemoval }, closeSignal: lifetime.signal });
  const removed = (topicIds: readonly TopicId[]) => reports.add(topicIds);
  const repairs: Repairs | undefined =
    cluster.connect &&
    new Repairs({
      nodeId,
      clock,
      logger,
      logs,
      readFrom: (source, query, signal) =>
        source === nodeId ? readIntactBatches(logs, query) : peers.node(source).readIntactBatches(query, signal),
      resign: (replica, signal) => link.reportDamage(nodeId, membership.epoch, [replica], signal),
      stateOf: (id) => stateOf(topics.image, id),
      highWatermarkOf: (id) => partitions.get(id)?.highWatermark ?? 0,
      closeSignal: lifetime.signal,
    });
  const topics: TopicsApplier = new TopicsApplier({
    nodeId,
    incarnation,
    clock,
    logs,
    checkpoint,
    partitions,
    replication,
    repairs,
    tiering: { assign: (partition, state) => tiering.assign(partition, state), forget: (id) => tiering.forget(id) },
    settings: options.settings,
    logger,
    onLead: watchJobHeaders,
    removed,
  });
  const deadlines = new RequestDeadlines(clock);
  const { clusterId } = logs.identity;
  const remote = { clusterId, cluster, controllers, link, peerMonitor, peerTable };
  const { feed, view, redirects } = brokerView({ ...local, ...remote, metadata, deadlines });
  const { objectStore } = ports;
  const archive =
    objectStore &&
    new BucketArchive(
      { ...ports, objectStore },
      { clusterId, closed: lifetime.signal, cacheBytes: reserveBlockCache(memory.budget) },
    );
  const limits = new LimitMonitor(clock, metrics);
  const context: BrokerContext = {
    nodeId,
    clock,
    compression: ports.compression,
    disk: ports.disk,
    settings: options.settings,
    logs,
    partitions,
    metadata,
    link,
    membership,
    silentBrokers: () => peerMonitor.report.silentBrokers ?? [],
    peers,
    callGateway: options.callGateway,
    repairs,
    deadlines,
    view,
    redirects,
    fetchBudget: new FetchBudget(clock, memory.budget.cacheBytes(diskBudgetBytes)),
    timestampIndex: new TimestampIndex(({ id, leaderEpoch }) => partitions.led(id, leaderEpoch).kind === "leader"),
    rackReaders: { lastFetchMs: Number.NEGATIVE_INFINITY },
    producerIds: new ProducerIds(link, lifetime.signal, () => metadata.image.nextProducerId),
    get tiering() {
      return tiering;
    },
    get commitHolds() {
      return transactions.commitHolds;
    },
    get mirrors() {
      return mirrors.api;
    },
    backlogRejection: (partition, batch) => queues.rejectionOf(partition, batch),
    segmentMemory: new SegmentMemory(clock, partitions, memory.budget),
    restores: restoreApi({ nodeId, metadata, archive, clock, logger, closed: lifetime.signal }),
    health: new HealthSources(nodeId, clock),
    remoteHealth: new HealthSources(nodeId, clock),
    waits: new WaitRegistry(clock),
    memory: memory.budget,
    limits,
    shardLoads: memory.loads,
    metadataAdmission: new MetadataMemory({
      ...options,
      controller: link,
      memory: memory.budget,
      metadata,
      partitions,
    }),
    metrics: brokerMetrics(metrics, metadata, options.processUsage),
  };
  reportProducerState(context);
  const duplicates = new DuplicateFindings(nodeId, clock);
  context.health.add(() => view.findings());
  context.health.add(() => duplicates.findings());
  context.health.add(() => memory.findings());
  context.health.add(() => limits.findings());
  context.health.add((signal) => diskFindings(context, queues.finishedEnd, signal));
  context.health.add(() => stallFindings(nodeId, observeNode(observers).stall));
  context.health.add((signal) => idleDiskFindings(context, signal));
  const { connect } = cluster;
  if (connect !== undefined) {
    const known = () => ({ nodeId, clock, link, metadata, view, connect, controllers: controllers.endpoints });
    context.health.add((signal) => waitingFindings(known(), signal));
    context.remoteHealth.add((signal) => controllerBudgetFindings(known(), signal));
  }
  context.health.add(() => corruptionFindings(context));
  context.health.add(() => replication.findings());
  context.health.add(() => leftoverThrottleFindings(metadata.image, options.settings, nodeId));
  context.health.add(() => restoreFindings(metadata.image, nodeId));
  monitorBackupAge(context, metrics);
  monitorWaits(context.waits, context.remoteHealth, metrics);
  const file = options.settings;
  const publisher = new FilePublisher({ nodeId, incarnation, file, clock, logger, link, closeSignal: lifetime.signal });
  context.health.add(() => publisher.findings(metadata.image));
  const localBounds = (ids: readonly PartitionId[]) => logBounds(partitions, ids);
  const bounds = { nodeId, clock, connect: cluster.connect, image: () => metadata.image, localBounds };
  const groups = groupCoordinator(context, logger, metrics, options.groups);
  const catalog = createCatalog(context, logger, metrics, lifetime.signal);
  const transactions: Transactions = createTransactions(context, groups, logger, metrics);
  const queues = createQueues(context, logger, metrics, new BoundsCache(bounds), catalog.api, groups);
  const tiering: Tiering = new Tiering({
    broker: context,
    clock,
    entropy,
    logger,
    metrics,
    catalog: catalog.api,
    archive,
    expiryGateOf: queues.expiryGateOf,
    refreshRole: (id) => topics.refreshRole(id),
  });
  const mirrors: BrokerMirrors = hostMirrors(
    context,
    groups,
    transactions.peerApi,
    logger,
    options.startMirrors,
    lifetime.signal,
  );
  const keys = createKeys(context);
  const coordinators = [groups, catalog, transactions, queues];
  const draining: DrainingOptions = {
    clock,
    nodeId,
    membership,
    image: () => metadata.image,
    held: () => partitions.all(),
    lastRackFetchMs: () => context.rackReaders.lastFetchMs,
  };
  metrics.gauge({ name: "varve_partitions", help: "Partitions on this broker." }, () => partitions.count);
  metrics.gauge(
    { name: "varve_damaged_logs", help: "Local logs with a corrupt range, awaiting repair." },
    () => corruptLogs(context).length,
  );
  metrics.gauge({ name: "varve_waiting_writes", help: "Produce requests awaiting a commit." }, () => deadlines.count);

  /**
   * Waits until the logs that the first metadata image assigns to this broker are created. The wait has a timeout,
   * so that one stuck log cannot block the rest.
   */
  async function firstLogs(signal: AbortSignal): Promise<void> {
    try {
      await attempt(clock, firstLogsMsMax, signal, (within) => metadata.waitApplied(1, within));
    } catch (error) {
      if (signal.aborted || !(error instanceof ClusterError)) throw error;
      logger.warn("some logs are still being created; serving the others");
    }
  }

  return {
    api: (listener) => Object.assign(clientApi(context, transactions.writeGate, listener, logger), keys),
    groupApi: (listener) => groupApi(context, groups, listener),
    transactionApi: transactions.api,
    incarnation: options.incarnation,
    queueApi: queues.api,
    schedules: createSchedules(context, catalog.api, logger, metrics, options.schedules),
    catalog: catalog.api,
    appender: onceAppender(context),
    addHealthSource: (source) => context.health.add(source),
    memory: memory.budget,
    limits,
    catalogPeerApi: catalog.peerApi,
    transactionPeerApi: transactions.peerApi,
    queuePeerApi: queues.peerApi,
    mirrorPeerApi: mirrors.peerApi,
    security: securityStore(context),
    view,
    redirects,
    get orphaned() {
      return link.orphaned;
    },
    get partitionCount() {
      return partitions.count;
    },
    partitions: () => partitions.all(),
    partition: (id) => partitions.get(id),
    backlogRejection: context.backlogRejection,
    groupsOn: queues.groupsOn,
    queueRatesOf: queues.ratesOf,
    get image() {
      return metadata.image;
    },
    nextImage: (signal) => metadata.waitImage(metadata.index + 1, signal),
    get imageIndex() {
      return metadata.index;
    },
    async start(advertised, startSignal) {
      const signal = anySignal([startSignal, lifetime.signal]);
      let isKnown = false;
      let latestIndex = 0;
      const commit = holdUntil(() => options.checkClock?.(), metadata.commit.bind(metadata), lifetime.signal);
      feed.start((image, index) => {
        if (quorum?.accepts(image) === false) return;
        // A lagging controller sends older images, which would bring back removed users and ACLs.
        if (index >= latestIndex) options.onImage?.(image, index);
        latestIndex = Math.max(latestIndex, index);
        controllers.follow(image, index);
        if (image.clusterId !== undefined) membership.setFeatureLevel(image.featureLevel);
        if (image.featureLevel >= featureLevels.safeDefaults) logs.storeWriteTimes();
        // Skip images from before this incarnation registered. The first one after that may have retired it already.
        isKnown ||= image.brokers.get(nodeId)?.incarnation === incarnation;
        isKnown ||= image.retiredBrokers.get(nodeId)?.incarnation === incarnation;
        if (isKnown && image.featureLevel >= supportedFeatureLevels.min) commit(image, index);
        publisher.follow(image);
      });
      const { identity, generations } = logs;
      const { directoryId } = identity;
      const place = { ...advertised, rack, host };
      const known = { directoryId, startedClean: !logs.mayLackUnsynced, lostPartitions: logs.lostLogs, generations };
      await membership.join(
        { clusterId, brokerId: nodeId, incarnation, featureLevels: supportedFeatureLevels, ...place, ...known },
        signal,
      );
      logs.markLossReported();
      await metadata.waitImage(1, signal);
      // A single node has no broker to hand leadership to.
      if (cluster.connect !== undefined && !lifetime.signal.aborted) for (const monitor of monitors) monitor.start();
      view.start();
      await firstLogs(signal);
      await publisher.whenOffered(signal);
      repairs?.start();
      for (const coordinator of coordinators) coordinator.start(metadata);
      mirrors.start();
      memory.start();
      void new PipelineMonitor(context, groups, logger).run(metrics, lifetime.signal);
      void exportGroupLag(
        {
          ...bounds,
          metrics,
          health: context.health,
          shards: () => groups.shards().map((shard) => shard.positions),
        },
        lifetime.signal,
      );
    },
    acceptReplication: (from, stream) =>
      observed(replication.accept(from, stream), () => peerMonitor.heard(from.nodeId)),
    exchangeMemory: (report) => memory.exchange(report),
    reportDuplicate: (report) => duplicates.add(report),
    healthFindings: (signal) => context.health.findings(signal),
    logBounds: localBounds,
    committedBounds: (ids, signal) => committedBounds(context, ids, signal),
    logSizes: (ids) => logSizes(context, ids),
    producerState: (query) => producerState(context, query),
    checkRemoteSegment: (query, within) => tiering.checkRemoteSegment(query, within),
    readIntactBatches: (query) => readIntactBatches(logs, query),
    verifyLog: (query) => verifyLog(context, query),
    logPositions: (queries) => logPositions(logs, clock, incarnation, queries),
    async drain(graceMs) {
      await Promise.all([queues.drain(graceMs), drain(draining, graceMs)]);
      // The listener closes connections next, which must not count as members disconnecting.
      for (const coordinator of coordinators) coordinator.close();
    },
    waitForRelease: () => waitForRelease(draining),
    close() {
      lifetime.abort(new ClusterError("BROKER_NOT_AVAILABLE", "the broker shuts down"));
      for (const coordinator of coordinators) coordinator.close();
      membership.close();
      for (const monitor of monitors) monitor.close();
      view.close();
      topics.close();
      tiering.close();
      replication.close();
      for (const partition of partitions.all())
        partition.close({ code: "NOT_LEADER_OR_FOLLOWER", message: "the broker shuts down" });
      deadlines.close();
      context.peers.close();
    },
  };
}
