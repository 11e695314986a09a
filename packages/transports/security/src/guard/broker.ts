// The permission that each topic and cluster operation needs. The rules are Kafka's (KIP-11).

import type {
  AffectedPartitions,
  BrokerApi,
  FetchRequest,
  FetchResult,
  OffsetLookup,
  TopicPage,
  TopicReference,
  TopicSummary,
} from "@varve/api";
import {
  type AclOperation,
  clusterResource,
  offsetsTopicName,
  type PartitionId,
  parseMirrorConfig,
  throwIfFailed,
  transactionTopicName,
} from "@varve/model";
import { releaseAll } from "@varve/runtime";
import type { Caller } from "../acl/caller.ts";
import { checkAliases, requireNewAliases, setsAlias } from "./aliases.ts";
import { auditEach, auditOne, describeSettings, runAllowed } from "./batches.ts";
import { guardInspection } from "./inspection.ts";
import { guardSettings } from "./settings.ts";
import type { TopicAccess } from "./topic-access.ts";
import { visiblePage } from "./visible-page.ts";
import { withVisibleError } from "./waits.ts";

/** The internal topics that anyone may describe, since clients list groups and transactions through their leaders. */
const coordinatorTopics: readonly string[] = [offsetsTopicName, transactionTopicName];

/** The fixed audit names of the mirror actions, since the audit log must not take a name from the request. */
const mirrorActionNames = new Map(["pause", "resume", "remove", "split"].map((kind) => [kind, `${kind}-mirror`]));

export function guardBroker(api: BrokerApi, caller: Caller, topics: TopicAccess): BrokerApi {
  const onPartition = (operation: AclOperation) => (entry: { readonly id: PartitionId }) =>
    topics.check(operation, entry.id);
  /** A time scan reads the log, so it needs more than the other lookups. */
  const withAllowedScan = (entry: OffsetLookup) =>
    entry.timeScan && topics.check("read", entry.id) ? { ...entry, timeScan: undefined } : entry;
  const requireTopic = (operation: AclOperation, name: string) => caller.require(operation, { type: "topic", name });
  const topicLabel = (topic: TopicReference) =>
    "name" in topic ? topic.name : (topics.nameOf(topic.topicId) ?? topic.topicId);
  const partitionLabel = (id: PartitionId) => `${topicLabel(id)}-${id.partition}`;
  const visible = ({ count, first }: AffectedPartitions) => ({
    count,
    first: first.filter(({ topicName }) => topics.isVisible(topicName)),
  });
  /** Runs a change to the cluster, and audits it. */
  const alterCluster = async <Result>(action: string, target: string, change: () => Promise<Result>) => {
    caller.require("alter", clusterResource);
    return auditOne(caller, action, target, change());
  };
  /**
   * Runs one of the many calls of a backup, restore or mirror, for an administrator only. Of those, the calls
   * about the metadata are audited.
   */
  const asAdministrator = async <Result>(call: () => Promise<Result>) => {
    caller.require("alter", clusterResource);
    return call();
  };
  /** Requires the permission to read or write users and ACLs, which applies in permissive mode too. */
  const requireSecurityAdmin = () => caller.requireStrictly("alter", clusterResource);

  const operations: Omit<BrokerApi, keyof ReturnType<typeof guardInspection>> = {
    produce(request, signal) {
      const denial =
        request.transaction &&
        caller.check("write", { type: "transactional-id", name: request.transaction.transactionalId });
      const check = denial === undefined ? onPartition("write") : () => denial;
      return runAllowed(request.entries, check, (entries) => api.produce({ ...request, entries }, signal));
    },
    fetch: (request, signal) =>
      runAllowed(request.entries, onPartition("read"), async (entries, hasDenials) => {
        const push: FetchRequest["push"] = (results, next) =>
          next.every(({ id }) => topics.check("read", id) === undefined) && request.push!(results, next);
        const allowed = hasDenials ? { maxWaitMs: 0, push: undefined } : { push: request.push && push };
        const results = await api.fetch({ ...request, entries, ...allowed }, signal);
        if (caller.isUnrestricted) return results;
        // The permission may have been revoked during a long poll.
        return results.map((result, at): FetchResult => {
          if (result.kind !== "batches" || result.byteLength === 0) return result;
          const failure = topics.check("read", entries[at]!.id);
          if (failure === undefined) return result;
          releaseAll(result.chunks);
          return { kind: "failed", failure };
        });
      }),
    listOffsets: (entries, signal) =>
      runAllowed(entries, onPartition("describe"), (allowed) => api.listOffsets(allowed.map(withAllowedScan), signal)),
    async readKeys(request, signal) {
      await topics.learn([request], signal);
      throwIfFailed(topics.check("read", request));
      const pages = await api.readKeys(request, signal);
      // The permission may have been revoked during a long poll.
      throwIfFailed(topics.check("read", request));
      return pages;
    },
    async appendKeys(request, signal) {
      await topics.learn([request], signal);
      throwIfFailed(topics.check("write", request));
      return api.appendKeys(request, signal);
    },
    endOfEpoch(lookup) {
      const failure = topics.check("describe", lookup.id);
      return failure === undefined ? api.endOfEpoch(lookup) : { kind: "failed", failure };
    },
    async initProducerId(signal) {
      if (!caller.isGrantedAny("write", "topic")) caller.require("idempotent-write", clusterResource);
      return api.initProducerId(signal);
    },
    async checksumRecords(brokerId, range, signal) {
      throwIfFailed(topics.check("read", range.id));
      return api.checksumRecords(brokerId, range, signal);
    },

    describeCluster: (signal) => api.describeCluster(signal),
    findTopic(topic) {
      const found = api.findTopic(topic);
      return found !== undefined && topics.isVisible(found.name) ? found : undefined;
    },
    listTopics: (after, limit, signal) => listVisibleTopics(api, topics, after, limit, signal),
    describeTopics: (references, signal) =>
      runAllowed(
        references,
        (topic) => (coordinatorTopics.includes(topicLabel(topic)) ? undefined : topics.check("describe", topic)),
        (allowed) => api.describeTopics(allowed, signal),
      ),
    async describeConfigs(name, signal) {
      requireTopic("describe-configs", name);
      return api.describeConfigs(name, signal);
    },

    createTopics(newTopics, validateOnly, signal) {
      const mayCreateAny = caller.isGranted("create", clusterResource);
      return runAllowed(
        newTopics,
        ({ name, config }) =>
          (mayCreateAny ? undefined : topics.check("create", { name })) ?? checkAliases(caller, name, config),
        (allowed) =>
          auditEach(
            caller,
            "create-topic",
            validateOnly ? [] : allowed.map(({ name }) => name),
            api.createTopics(allowed, validateOnly, signal),
          ),
      );
    },
    async deleteTopics(references, signal) {
      await topics.learn(references, signal);
      return runAllowed(
        references,
        (topic) => topics.check("delete", topic),
        (allowed) => auditEach(caller, "delete-topic", allowed.map(topicLabel), api.deleteTopics(allowed, signal)),
      );
    },
    async createPartitions(name, target, validateOnly, signal) {
      requireTopic("alter", name);
      const change = api.createPartitions(name, target, validateOnly, signal);
      return validateOnly ? change : auditOne(caller, "create-partitions", name, change);
    },
    async alterConfigs(request, signal) {
      const { topicName, validateOnly } = request;
      requireTopic("alter-configs", topicName);
      if (setsAlias(request)) await requireNewAliases(api, caller, request, signal);
      const change = api.alterConfigs(request, signal);
      return validateOnly
        ? change
        : auditOne(caller, "alter-configs", `${topicName}: ${describeSettings(request)}`, change);
    },
    ...guardSettings(api, caller),
    describeReplicas: (brokerId, ids, signal) =>
      runAllowed(
        ids,
        (id) => topics.check("describe", id),
        (allowed) => api.describeReplicas(brokerId, allowed, signal),
      ),
    deleteRecords: (entries, signal) =>
      runAllowed(entries, onPartition("delete"), (allowed) => {
        const targets = allowed.map(
          ({ id, before }) => `${partitionLabel(id)} before ${before ?? "the high watermark"}`,
        );
        return auditEach(caller, "delete-records", targets, api.deleteRecords(allowed, signal));
      }),

    async describeHealth(signal) {
      caller.require("describe", clusterResource);
      const health = await api.describeHealth(signal);
      const { leaderless, underReplicated, belowMinInSync } = health;
      return {
        ...health,
        leaderless: visible(leaderless),
        underReplicated: visible(underReplicated),
        belowMinInSync: visible(belowMinInSync),
        findings: health.findings
          ?.filter(({ resources }) => resources.every((resource) => caller.allows("describe", resource)))
          .map((finding) => withVisibleError(finding, caller)),
      };
    },
    // The store holds the records of other clusters and of deleted topics, which no topic ACL covers.
    async listArchivedTopics(after, signal) {
      caller.require("alter", clusterResource);
      return api.listArchivedTopics(after, signal);
    },
    async describeArchivedTopic(source, fromPartition, signal) {
      caller.require("alter", clusterResource);
      return api.describeArchivedTopic(source, fromPartition, signal);
    },
    restorePartition: (request, signal) =>
      alterCluster("restore-partition", `${partitionLabel(request.id)} from ${request.source.topicId}`, () =>
        api.restorePartition(request, signal),
      ),
    async exportMetadata(after, signal) {
      requireSecurityAdmin();
      return alterCluster("export-metadata", "cluster", () => api.exportMetadata(after, signal));
    },
    describeExtents: (ids, signal) => asAdministrator(() => api.describeExtents(ids, signal)),
    readBatches: (query, signal) => asAdministrator(() => api.readBatches(query, signal)),
    holdCommits: (holdId, ids, signal) => asAdministrator(() => api.holdCommits(holdId, ids, signal)),
    releaseCommits: (holdId, signal) => asAdministrator(() => api.releaseCommits(holdId, signal)),
    async restoreMetadata(request, signal) {
      requireSecurityAdmin();
      const restore = () => api.restoreMetadata(request, signal);
      return request.validateOnly
        ? restore()
        : alterCluster("restore-metadata", request.topics[0]?.name ?? "cluster", restore);
    },
    restoreBatches: (request, signal) => asAdministrator(() => api.restoreBatches(request, signal)),
    recordBackup: (report, signal) => alterCluster("record-backup", "cluster", () => api.recordBackup(report, signal)),
    async saveMirror(definition, signal) {
      const save = () => api.saveMirror(definition, signal);
      return asAdministrator(() => {
        const { acls, isStandby } = parseMirrorConfig(definition.name, definition.config, "given");
        if (acls || isStandby) requireSecurityAdmin();
        return definition.validateOnly ? save() : auditOne(caller, "save-mirror", definition.name, save());
      });
    },
    async describeMirrors(signal) {
      caller.require("describe", clusterResource);
      const mayDescribe = (name: string) => caller.allows("describe", { type: "topic", name });
      const mirrors = await api.describeMirrors(signal);
      if (caller.allows("alter", clusterResource)) return mirrors;
      // A problem may name any topic or group.
      const hidden = () => "a problem whose text needs alter on the cluster";
      return mirrors.map((mirror) => ({
        ...mirror,
        topics: mirror.topics.filter(({ name }) => mayDescribe(name)),
        problems: mirror.problems.map(hidden),
        warnings: mirror.warnings.slice(0, 1).map(() => "warnings whose text needs alter on the cluster"),
        missingSchemas: mirror.missingSchemas.map(() => "a schema whose name needs alter on the cluster"),
      }));
    },
    promoteMirror: (name, isForced, signal) =>
      alterCluster(isForced ? "force-promote-mirror" : "promote-mirror", name, () =>
        api.promoteMirror(name, isForced, signal),
      ),
    changeMirror: (request, signal) =>
      request.validateOnly
        ? asAdministrator(() => api.changeMirror(request, signal))
        : alterCluster(mirrorActionNames.get(request.kind) ?? "change-mirror", request.name, () =>
            api.changeMirror(request, signal),
          ),
    describeMetadataIndex: (signal) => asAdministrator(() => api.describeMetadataIndex(signal)),
    // A node's gateway compares its readers' cursors with the log.
    describeEpochEnds: (lookups, signal) =>
      caller.isNode
        ? runAllowed(lookups, onPartition("describe"), (allowed) => api.describeEpochEnds(allowed, signal))
        : asAdministrator(() => api.describeEpochEnds(lookups, signal)),
    async describeTraffic(brokerId, signal) {
      caller.require("describe", clusterResource);
      return api.describeTraffic(brokerId, signal);
    },
    electLeaders: (partitions, kind, signal) =>
      alterCluster(`elect-${kind}`, partitions.map(partitionLabel).join(", ") || "all", () =>
        api.electLeaders(partitions, kind, signal),
      ),
    async reassignPartitions(changes, signal) {
      caller.require("alter", clusterResource);
      const targets = changes.map(({ id, replicas }) => `${partitionLabel(id)} to [${replicas.join(",")}]`);
      return auditEach(caller, "reassign-partition", targets, api.reassignPartitions(changes, signal));
    },
    async balanceCluster(request, signal) {
      // A preview costs the controller as much as a plan, and its errors name partitions.
      caller.require("alter", clusterResource);
      const { decommission, validateOnly } = request;
      const planning = api.balanceCluster(request, signal);
      const action = decommission.length === 0 ? "balance-cluster" : "decommission-broker";
      const preview = await (validateOnly
        ? planning
        : auditOne(caller, action, decommission.join(", ") || "all", planning));
      return { ...preview, changes: preview.changes.filter(({ topic }) => topics.isVisible(topic)) };
    },
    async describeBalance(signal) {
      caller.require("describe", clusterResource);
      return api.describeBalance(signal);
    },
    alterBalance: (change, signal) =>
      alterCluster("alter-balance", change.cancel ? "cancel" : `throttle ${change.throttleBytesPerSecond}`, () =>
        api.alterBalance(change, signal),
      ),
    setDraining: (brokerId, isDraining, signal) =>
      alterCluster(isDraining ? "drain-broker" : "resume-broker", String(brokerId), () =>
        api.setDraining(brokerId, isDraining, signal),
      ),
    setDemoted: (nodeId, isDemoted, signal) =>
      alterCluster(isDemoted ? "demote-node" : "readmit-node", String(nodeId), () =>
        api.setDemoted(nodeId, isDemoted, signal),
      ),
    removeBroker: (brokerId, signal) =>
      alterCluster("remove-broker", String(brokerId), () => api.removeBroker(brokerId, signal)),
    addController: (nodeId, address, signal) =>
      alterCluster("add-controller", `${nodeId}@${address}`, () => api.addController(nodeId, address, signal)),
  };
  // Not spread, which would evaluate the `settings` getter once.
  return Object.assign(guardInspection(api, caller, topics), operations);
}

async function listVisibleTopics(
  api: BrokerApi,
  access: TopicAccess,
  after: string,
  limit: number | undefined,
  signal: AbortSignal,
): Promise<TopicPage> {
  const isVisible = ({ name }: TopicSummary) => access.isVisible(name);
  const { topics, more } = await visiblePage(
    "topics",
    ({ name }) => name,
    isVisible,
    after,
    (from) => api.listTopics(from, undefined, signal),
  );
  return { topics: topics.slice(0, limit), more: more || topics.length > (limit ?? topics.length) };
}
