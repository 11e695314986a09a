// Implements `ControllerApi`: submits the matching function in decide/, along with inputs from
// outside the metadata, such as new ids and broker liveness.

import type { BalancingApi, ControllerApi } from "@varve/api";
import type { BrokerImage } from "@varve/metadata";
import { rethrowInvariantError } from "@varve/model";
import type { Clock, Entropy } from "@varve/runtime";
import { allocateProducerIds } from "./decide/allocate-producer-ids.ts";
import { createAcls, deleteAcls } from "./decide/alter-acls.ts";
import { alterConfigs } from "./decide/alter-configs.ts";
import { alterInSync } from "./decide/alter-in-sync.ts";
import { alterMirror } from "./decide/alter-mirror.ts";
import { alterQuotas } from "./decide/alter-quotas.ts";
import { alterSettings } from "./decide/alter-settings.ts";
import { alterUsers } from "./decide/alter-users.ts";
import { confirmRemoval } from "./decide/confirm-removal.ts";
import { createTopics, type TopicDefaults } from "./decide/create-topics.ts";
import { deleteTopics } from "./decide/delete-topics.ts";
import { setDemoted } from "./decide/demote-broker.ts";
import { electLeaders } from "./decide/elect-leaders.ts";
import { publishSettings } from "./decide/file-settings.ts";
import { heartbeat } from "./decide/heartbeat.ts";
import { reassignPartitions } from "./decide/reassign-partitions.ts";
import { recordBackup } from "./decide/record-backup.ts";
import { recordMemory } from "./decide/record-memory.ts";
import { registerBroker } from "./decide/register-broker.ts";
import { removeBroker } from "./decide/remove-broker.ts";
import { reportDamage } from "./decide/report-damage.ts";
import { restoreMetadata } from "./decide/restore-metadata.ts";
import { setControllers } from "./decide/set-controllers.ts";
import { contestsOf, fingerprint } from "./decide/unclean-recovery.ts";
import type { DecisionLoop } from "./decision-loop.ts";
import type { NodeJudge } from "./degraded/node-judge.ts";
import type { FeatureUpgrade } from "./feature-upgrade.ts";
import { freshTopicIds, freshUuid } from "./fresh-ids.ts";
import { requestSecurityChangesMax, requestTopicsMax } from "./limits.ts";
import type { LogSurveys, Successors, SurveyRequest } from "./log-survey.ts";
import type { Quorum } from "./quorum/quorum.ts";
import type { Sessions } from "./sessions.ts";
import type { TopicGrowth } from "./topic-growth.ts";

export function controllerApi(
  loop: DecisionLoop,
  sessions: Sessions,
  upgrade: FeatureUpgrade,
  { clock, entropy }: { readonly clock: Clock; readonly entropy: Entropy },
  defaults: TopicDefaults,
  quorum: Pick<Quorum, "addMember" | "committedIndex" | "describe" | "removeMember" | "voters">,
  surveys: LogSurveys,
  judge: NodeJudge,
  growth: TopicGrowth,
): Omit<ControllerApi, keyof BalancingApi> {
  return {
    async registerBroker(registration, signal) {
      // Any other wait here would let later requests be decided first.
      if (upgrade.isBelowFloor) await upgrade.reachFloor();
      const isSelf = ({ id }: BrokerImage) => id === registration.brokerId;
      const isAlive = (broker: BrokerImage) =>
        sessions.isAlive(broker) && (isSelf(broker) || !sessions.isSuspect(broker));
      let surveyed: string | undefined;
      let successors: Successors = new Map();
      // Repeats while brokers that share these partitions register or are fenced during the survey.
      for (;;) {
        const result = await loop.submit<{ readonly epoch: number } | SurveyRequest>((image) => {
          const contests = contestsOf(image, registration);
          const wanted = { contests, fingerprint: fingerprint(contests) };
          if (contests.length > 0 && wanted.fingerprint !== surveyed) return { records: [], response: wanted };
          surveys.forget(registration.brokerId);
          return registerBroker(image, registration, isAlive, contests.length > 0 ? successors : undefined);
        }, signal);
        if ("epoch" in result) return result;
        surveyed = result.fingerprint;
        successors = await surveys.successors(registration, result, signal);
      }
    },
    async heartbeat(request, signal) {
      const { brokerId, brokerEpoch } = request;
      sessions.recordHeartbeat(brokerId, brokerEpoch);
      judge.observe(request);
      const result = await loop.readOrSubmit(
        (image) => heartbeat(image, request, sessions.isReachable(brokerId)),
        signal,
      );
      return { ...result, metadataIndex: loop.committedIndex };
    },
    removeBroker: (brokerId, signal) => loop.submit((image) => removeBroker(image, brokerId), signal),
    setDemoted: (nodeId, isDemoted, signal) => loop.submit((image) => setDemoted(image, nodeId, isDemoted), signal),
    async describeVerdict() {
      loop.requireActive();
      return judge.describe();
    },
    async addController(nodeId, address, signal) {
      loop.requireActive();
      await upgrade.admit({ nodeId, address }, signal);
      await quorum.addMember({ nodeId, address }, signal);
    },
    async removeController(nodeId, signal) {
      loop.requireActive();
      const isRemoved = await quorum.removeMember(nodeId, signal);
      // Publish the voters before responding, so that brokers stop using the removed controller.
      // The removal is committed, and a successor publishes them too. An error such as NOT_CONTROLLER
      // would have the broker send the request again, and then report that there is no such node.
      await loop.submit((image) => setControllers(image, quorum.voters), signal).catch(rethrowInvariantError);
      return isRemoved;
    },
    async createTopics(topics, validateOnly, signal) {
      const topicIds = freshTopicIds(entropy, Math.min(topics.length, requestTopicsMax));
      return loop.submit((image) => createTopics(image, { topics, validateOnly, topicIds, defaults }), signal);
    },
    deleteTopics: (topics, signal) => loop.submit((image) => deleteTopics(image, topics), signal),
    createPartitions: (topicName, target, validateOnly, signal) =>
      growth.grow(
        { topicName, validateOnly, ...(typeof target === "number" ? { partitionCount: target } : target) },
        signal,
      ),
    async alterConfigs(change, signal) {
      return loop.submit((image) => alterConfigs(image, change), signal);
    },
    async alterSettings(change, signal) {
      return loop.submit((image) => alterSettings(image, change), signal);
    },
    restoreMetadata(request, signal) {
      const topicIds = freshTopicIds(entropy, request.topics.length);
      return loop.submit((image) => restoreMetadata(image, request, topicIds), signal);
    },
    recordBackup: (report, signal) => loop.submit(() => recordBackup(report, clock.wallMs()), signal),
    recordMemory: (nodeId, figures, signal) => loop.submit((image) => recordMemory(image, nodeId, figures), signal),
    alterMirror(change, signal) {
      const topicIds = freshTopicIds(entropy, change.topics.length);
      return loop.submit((image) => alterMirror(image, change, topicIds, defaults), signal);
    },
    publishSettings: (brokerId, brokerEpoch, file, signal) =>
      loop.submit((image) => publishSettings(image, brokerId, brokerEpoch, file), signal),
    confirmRemoval: (brokerId, topicIds, signal) =>
      loop.submit((image) => confirmRemoval(image, brokerId, topicIds), signal),
    allocateProducerIds: (signal) => loop.submit(allocateProducerIds, signal),
    alterInSync: (brokerId, brokerEpoch, changes, signal) =>
      loop.submit((image) => alterInSync(image, brokerId, brokerEpoch, changes), signal),
    reportDamage: (brokerId, brokerEpoch, replicas, signal) =>
      loop.submit((image) => reportDamage(image, brokerId, brokerEpoch, replicas), signal),
    electLeaders: (partitions, kind, signal) => loop.submit((image) => electLeaders(image, partitions, kind), signal),
    reassignPartitions: (changes, signal) => loop.submit((image) => reassignPartitions(image, changes), signal),
    async alterUsers(changes, signal) {
      const userIds = changes.slice(0, requestSecurityChangesMax).map(() => freshUuid(entropy));
      return loop.submit((image) => alterUsers(image, changes, userIds, clock.wallMs()), signal);
    },
    async createAcls(acls, signal) {
      return loop.submit((image) => createAcls(image, acls), signal);
    },
    async deleteAcls(filters, signal) {
      return loop.submit((image) => deleteAcls(image, filters), signal);
    },
    async alterQuotas(changes, validateOnly, signal) {
      return loop.submit((image) => alterQuotas(image, changes, validateOnly), signal);
    },
    describeQuorum: async () => quorum.describe(),
    async committedIndex(signal) {
      loop.requireActive();
      return quorum.committedIndex(signal);
    },
  };
}
