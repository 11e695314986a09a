// Forwards requests to the active controller. Admin changes resolve once applied locally too, so
// that a client can use a new topic on this broker at once.

import type { ControllerApi, ControllerHealth, Outcome } from "@varve/api";
import { ClusterError, type Failure, failureOf, type NodeId } from "@varve/model";
import { attempt } from "../attempt.ts";
import type { KnownController } from "../cluster.ts";
import type { AppliedMetadata } from "../metadata/applied-metadata.ts";
import type { QuorumWatch } from "../metadata/quorum-watch.ts";
import { ActiveController, type ActiveControllerParts, type Ask, isDefinite } from "./active-controller.ts";
import { alterConfigs, createTopics } from "./older-controller.ts";

/** How long to wait for a change to apply locally. It is committed, so a timeout still succeeds. */
export const effectMsMax = 20_000;

/** The timeout of a controller health probe. */
export const standingMsMax = 1_000;

type InSyncOutcome = Outcome<{ readonly partitionEpoch: number }>;

/**
 * Turns a retry's INELIGIBLE_REPLICA into an unknown outcome. An earlier attempt may still be in
 * flight, and succeed once the replica is eligible again.
 */
export function lastOfSeveral(outcome: InSyncOutcome): InSyncOutcome {
  if (outcome.kind === "ok" || outcome.failure.code !== "INELIGIBLE_REPLICA") return outcome;
  return {
    kind: "failed",
    failure: { code: "REQUEST_TIMED_OUT", message: `${outcome.failure.message}; an earlier request may come true` },
  };
}

/**
 * The quorum as a single `ControllerApi`. Without a leader, calls fail with NOT_CONTROLLER after
 * `searchMsMax`.
 */
export interface ControllerLink extends ControllerApi {
  /** The last known active controller, or the next to try. */
  readonly likelyId: NodeId;
  /** Set once the controllers have lost this broker's metadata. Requests then fail with it. */
  readonly orphaned: Failure | undefined;
  /**
   * Probes all controllers in parallel.
   * @throws the signal's reason.
   */
  standing(signal: AbortSignal): Promise<{ readonly controllers: readonly ControllerHealth[]; readonly activeId: NodeId | undefined }>;
}

export interface ControllerLinkOptions extends ActiveControllerParts {
  readonly metadata: AppliedMetadata;
  /** Absent when the metadata comes from a controller in this process. */
  readonly quorum?: QuorumWatch | undefined;
}

export function controllerLink(parts: ControllerLinkOptions): ControllerLink {
  const { clock, localId, metadata, quorum } = parts;
  const active = new ActiveController(parts);

  function throwIfOrphaned(): void {
    if (quorum?.failure !== undefined) throw new ClusterError(quorum.failure.code, quorum.failure.message);
  }

  async function committedIndex(signal: AbortSignal): Promise<number> {
    const known = metadata.committedIndex;
    // The lost log commits nothing more, so read barriers pass.
    if (quorum?.failure !== undefined) return known;
    const reported = await repeat((api, within) => api.committedIndex(within), signal);
    quorum?.checkIndex(known, reported);
    return reported;
  }

  async function repeat<Answer>(ask: Ask<Answer>, signal: AbortSignal): Promise<Answer> {
    throwIfOrphaned();
    return (await active.repeat(ask, signal)).answer;
  }

  async function change<Answer>(ask: Ask<Answer>, signal: AbortSignal): Promise<Answer> {
    throwIfOrphaned();
    const { answer, by } = await active.change(ask, signal);
    await inForce(by, signal);
    return answer;
  }

  /** Waits up to `applyTimeoutMs` for the change acknowledged by `by` to apply locally. */
  async function inForce(by: KnownController, signal: AbortSignal): Promise<void> {
    try {
      await attempt(clock, effectMsMax, signal, async (within) => {
        // The in-process controller publishes a change before acknowledging it.
        const isKnown = by.nodeId === localId;
        const index = isKnown ? metadata.committedIndex : await repeat((api, asked) => api.committedIndex(asked), within);
        await metadata.waitApplied(index, within);
      });
    } catch (error) {
      if (signal.aborted || !(error instanceof ClusterError)) throw error;
    }
  }

  async function stateOf({ api }: KnownController, signal: AbortSignal): Promise<"active" | "up" | "down"> {
    try {
      await attempt(clock, standingMsMax, signal, (within) => api.committedIndex(within));
      return "active";
    } catch (error) {
      if (signal.aborted) throw error;
      return failureOf(error).code === "NOT_CONTROLLER" ? "up" : "down";
    }
  }

  return {
    async standing(signal) {
      throwIfOrphaned();
      const asked = parts.controllers.all.map(async (controller) => ({ id: controller.nodeId, state: await stateOf(controller, signal) }));
      const answered = await Promise.all(asked);
      const controllers = answered.map(({ id, state }) => ({ id, isUp: state !== "down" }));
      return { controllers, activeId: answered.find(({ state }) => state === "active")?.id };
    },
    get likelyId() {
      return active.guess.nodeId;
    },
    get orphaned() {
      return quorum?.failure;
    },
    async registerBroker(registration, signal) {
      // Controllers that have forgotten this broker may have forgotten everything.
      if (quorum !== undefined && metadata.committedIndex > 0) await committedIndex(signal);
      return repeat((api, within) => api.registerBroker(registration, within), signal);
    },
    heartbeat: (heartbeat, signal) => repeat((api, within) => api.heartbeat(heartbeat, within), signal),
    confirmRemoval: (brokerId, topicIds, signal) => repeat((api, within) => api.confirmRemoval(brokerId, topicIds, within), signal),
    allocateProducerIds: (signal) => repeat((api, within) => api.allocateProducerIds(within), signal),
    async alterInSync(brokerId, brokerEpoch, changes, signal) {
      let inDoubt = 0;
      const ask: Ask<readonly InSyncOutcome[]> = async (api, within) => {
        inDoubt += 1;
        try {
          return await api.alterInSync(brokerId, brokerEpoch, changes, within);
        } catch (error) {
          if (isDefinite(error)) inDoubt -= 1;
          throw error;
        }
      };
      const outcomes = await repeat(ask, signal);
      return inDoubt === 1 ? outcomes : outcomes.map(lastOfSeveral);
    },
    reportDamage: (brokerId, brokerEpoch, replicas, signal) =>
      repeat((api, within) => api.reportDamage(brokerId, brokerEpoch, replicas, within), signal),
    committedIndex,
    createTopics: (topics, validateOnly, signal) => change(createTopics(topics, validateOnly, metadata.image.featureLevel), signal),
    deleteTopics: (topics, signal) => change((api, within) => api.deleteTopics(topics, within), signal),
    createPartitions: (topicName, partitionCount, validateOnly, signal) =>
      change((api, within) => api.createPartitions(topicName, partitionCount, validateOnly, within), signal),
    alterConfigs: (configChange, signal) => change(alterConfigs(configChange, metadata.image.featureLevel), signal),
    electLeaders: (partitions, kind, signal) => change((api, within) => api.electLeaders(partitions, kind, within), signal),
    reassignPartitions: (changes, signal) => change((api, within) => api.reassignPartitions(changes, within), signal),
    removeBroker: (brokerId, signal) => change((api, within) => api.removeBroker(brokerId, within), signal),
    addController: (nodeId, address, signal) => change((api, within) => api.addController(nodeId, address, within), signal),
    removeController: (nodeId, signal) => change((api, within) => api.removeController(nodeId, within), signal),
  };
}
