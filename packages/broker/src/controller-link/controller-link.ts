// Forwards requests to the active controller. Admin changes resolve once applied locally too, so
// that a client can use a new topic on this broker at once.

import type { BrokerHeartbeat, BrokerHeartbeatResult, ControllerApi, ControllerHealth, Outcome } from "@varve/api";
import { ClusterError, type Failure, failureOf, type NodeId } from "@varve/model";
import { attempt } from "../calls/attempt.ts";
import type { KnownController } from "../cluster.ts";
import type { AppliedMetadata } from "../metadata/applied-metadata.ts";
import type { ImageHistory } from "../metadata/image-history.ts";
import type { QuorumWatch } from "../metadata/quorum-watch.ts";
import {
  ActiveController,
  type ActiveControllerOptions,
  type ControllerCall,
  type ControllerResponse,
  lostLeadership,
  wasNotExecuted,
} from "./active-controller.ts";
import {
  demotionFootprint,
  type Footprint,
  isUntouched,
  movesFootprint,
  securityFootprint,
  settingsFootprint,
  topicSettingsFootprint,
  topicsFootprint,
} from "./footprints.ts";

/**
 * How long a request waits for its metadata change to apply on this broker. The change is committed, so the
 * request succeeds even after a timeout.
 */
export const applyTimeoutMs = 20_000;

/** How long to wait for the metadata that shows the outcome of a deposed controller's change. */
const outcomeTimeoutMs = 5_000;

/** The timeout of a controller health probe. */
export const probeTimeoutMs = 1_000;

type InSyncOutcome = Outcome<{ readonly partitionEpoch: number }>;

/**
 * Turns INELIGIBLE_REPLICA from a retried ISR change into a timeout, whose outcome is unknown. An earlier attempt
 * may still be in flight, and succeed once the replica is eligible again.
 */
export function outcomeAfterRetry(outcome: InSyncOutcome): InSyncOutcome {
  if (outcome.kind === "ok" || outcome.failure.code !== "INELIGIBLE_REPLICA") return outcome;
  return {
    kind: "failed",
    failure: { code: "REQUEST_TIMED_OUT", message: `${outcome.failure.message}; an earlier attempt may still succeed` },
  };
}

/**
 * Presents the controller quorum as one `ControllerApi`, by sending each call to the active controller. Without
 * one, calls fail with NOT_CONTROLLER after `searchMsMax`.
 */
export interface ControllerLink extends ControllerApi {
  /**
   * Sends this broker's heartbeat to the active controller.
   * @param heartbeat if it is a function, it is called for each attempt, so that a retry carries no outdated
   * observations.
   */
  heartbeat(heartbeat: BrokerHeartbeat | (() => BrokerHeartbeat), signal: AbortSignal): Promise<BrokerHeartbeatResult>;
  /** The id of the controller that is presumed active: the last one known to be, or else the next to try. */
  readonly likelyId: NodeId;
  /**
   * Set once the controllers have lost the metadata that this broker followed. Controller requests then fail with
   * this error.
   */
  readonly orphaned: Failure | undefined;
  /**
   * Asks all controllers in parallel, and returns which are up and which one is active.
   * @throws the signal's reason.
   */
  probeQuorum(
    signal: AbortSignal,
  ): Promise<{ readonly controllers: readonly ControllerHealth[]; readonly activeId: NodeId | undefined }>;
}

export interface ControllerLinkOptions extends ActiveControllerOptions {
  readonly metadata: AppliedMetadata;
  /**
   * Detects that the controllers have lost their metadata. Absent when the metadata comes from a controller in
   * this process.
   */
  readonly quorum?: QuorumWatch | undefined;
}

export function controllerLink(options: ControllerLinkOptions): ControllerLink {
  const { clock, localId, metadata, quorum } = options;
  const active = new ActiveController(options);

  function throwIfOrphaned(): void {
    if (quorum?.failure !== undefined) throw new ClusterError(quorum.failure.code, quorum.failure.message);
  }

  async function committedIndex(signal: AbortSignal): Promise<number> {
    const known = metadata.committedIndex;
    // The metadata log that the controllers lost gets no more commits, so read barriers pass.
    if (quorum?.failure !== undefined) return known;
    const reported = await sendIdempotent((api, within) => api.committedIndex(within), signal);
    quorum?.checkIndex(known, reported);
    return reported;
  }

  async function sendIdempotent<Result>(call: ControllerCall<Result>, signal: AbortSignal): Promise<Result> {
    throwIfOrphaned();
    return (await active.sendIdempotent(call, signal)).response;
  }

  /**
   * Sends a metadata change to the active controller, and waits until it applies locally.
   * @param footprint selects the metadata that the change writes, which allows a safe retry if the active
   * controller is deposed meanwhile. Without it, the outcome is then unknown.
   */
  async function sendChange<Result>(
    call: ControllerCall<Result>,
    signal: AbortSignal,
    footprint?: Footprint,
  ): Promise<Result> {
    throwIfOrphaned();
    const { response, by } = await (footprint === undefined
      ? active.sendAtMostOnce(call, signal)
      : sendAcrossHandover(call, footprint, signal));
    await waitUntilApplied(by, signal);
    return response;
  }

  /** Sends a change a second time if its controller was deposed, and the log proves that it had no effect. */
  function sendAcrossHandover<Result>(
    call: ControllerCall<Result>,
    footprint: Footprint,
    signal: AbortSignal,
  ): Promise<ControllerResponse<Result>> {
    return metadata.withHistory(async (history) => {
      try {
        return await active.sendAtMostOnce(call, signal);
      } catch (error) {
        if (!lostLeadership(error) || !(await hadNoEffect(footprint, history, signal))) throw error;
        return active.sendAtMostOnce(call, signal);
      }
    });
  }

  /**
   * Whether a deposed controller's change is proved to have had no effect. A successor serves a read barrier only
   * once it has committed an entry of its own term, so the deposed controller's entry is either before the barrier
   * or lost for good. Every image up to the barrier counts, because the last alone would hide a change that
   * another client has undone.
   */
  async function hadNoEffect(footprint: Footprint, history: ImageHistory, signal: AbortSignal): Promise<boolean> {
    try {
      return await attempt(clock, outcomeTimeoutMs, signal, async (within) => {
        const index = await committedIndex(within);
        throwIfOrphaned();
        await metadata.waitImage(index, within);
        const images = history.through(index);
        return images !== undefined && isUntouched(footprint, images);
      });
    } catch (error) {
      if (signal.aborted || !(error instanceof ClusterError)) throw error;
      return false;
    }
  }

  function sendSecurityChange<Result>(call: ControllerCall<Result>, signal: AbortSignal): Promise<Result> {
    return sendChange(call, signal, securityFootprint);
  }

  /**
   * Waits up to `applyTimeoutMs` until this broker has applied the metadata change that the controller `by`
   * acknowledged.
   */
  async function waitUntilApplied(by: KnownController, signal: AbortSignal): Promise<void> {
    try {
      await attempt(clock, applyTimeoutMs, signal, async (within) => {
        // The in-process controller publishes a change before acknowledging it.
        const isKnown = by.nodeId === localId;
        const index = isKnown
          ? metadata.committedIndex
          : await sendIdempotent((api, asked) => api.committedIndex(asked), within);
        await metadata.waitApplied(index, within);
      });
    } catch (error) {
      if (signal.aborted || !(error instanceof ClusterError)) throw error;
    }
  }

  async function stateOf({ api }: KnownController, signal: AbortSignal): Promise<"active" | "up" | "down"> {
    try {
      await attempt(clock, probeTimeoutMs, signal, (within) => api.committedIndex(within));
      return "active";
    } catch (error) {
      if (signal.aborted) throw error;
      return failureOf(error).code === "NOT_CONTROLLER" ? "up" : "down";
    }
  }

  return {
    async probeQuorum(signal) {
      throwIfOrphaned();
      const asked = options.controllers.all.map(async (controller) => ({
        id: controller.nodeId,
        state: await stateOf(controller, signal),
      }));
      const states = await Promise.all(asked);
      const controllers = states.map(({ id, state }) => ({ id, isUp: state !== "down" }));
      return { controllers, activeId: states.find(({ state }) => state === "active")?.id };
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
      return sendIdempotent((api, within) => api.registerBroker(registration, within), signal);
    },
    heartbeat: (heartbeat, signal) =>
      sendIdempotent(
        (api, within) => api.heartbeat(typeof heartbeat === "function" ? heartbeat() : heartbeat, within),
        signal,
      ),
    confirmRemoval: (brokerId, topicIds, signal) =>
      sendIdempotent((api, within) => api.confirmRemoval(brokerId, topicIds, within), signal),
    allocateProducerIds: (signal) => sendIdempotent((api, within) => api.allocateProducerIds(within), signal),
    async alterInSync(brokerId, brokerEpoch, changes, signal) {
      let inDoubt = 0;
      const call: ControllerCall<readonly InSyncOutcome[]> = async (api, within) => {
        inDoubt += 1;
        try {
          return await api.alterInSync(brokerId, brokerEpoch, changes, within);
        } catch (error) {
          if (wasNotExecuted(error)) inDoubt -= 1;
          throw error;
        }
      };
      const outcomes = await sendIdempotent(call, signal);
      return inDoubt === 1 ? outcomes : outcomes.map(outcomeAfterRetry);
    },
    reportDamage: (brokerId, brokerEpoch, replicas, signal) =>
      sendIdempotent((api, within) => api.reportDamage(brokerId, brokerEpoch, replicas, within), signal),
    committedIndex,
    describeQuorum: (signal) => sendIdempotent((api, within) => api.describeQuorum(within), signal),
    createTopics: (topics, validateOnly, signal) =>
      sendChange((api, within) => api.createTopics(topics, validateOnly, within), signal, topicsFootprint(topics)),
    deleteTopics: (topics, signal) =>
      sendChange((api, within) => api.deleteTopics(topics, within), signal, topicsFootprint(topics)),
    async createPartitions(topicName, target, validateOnly, signal) {
      await sendChange(
        (api, within) => api.createPartitions(topicName, target, validateOnly, within),
        signal,
        topicSettingsFootprint(topicName),
      );
    },
    alterConfigs: (configChange, signal) =>
      sendChange(
        (api, within) => api.alterConfigs(configChange, within),
        signal,
        topicSettingsFootprint(configChange.topicName),
      ),
    alterSettings: (change, signal) =>
      sendChange((api, within) => api.alterSettings(change, within), signal, settingsFootprint),
    restoreMetadata: (request, signal) => sendChange((api, within) => api.restoreMetadata(request, within), signal),
    recordBackup: (report, signal) => sendChange((api, within) => api.recordBackup(report, within), signal),
    alterMirror: (change, signal) => sendChange((api, within) => api.alterMirror(change, within), signal),
    async publishSettings(brokerId, brokerEpoch, file, signal) {
      throwIfOrphaned();
      const call: ControllerCall<void> = (api, within) => api.publishSettings(brokerId, brokerEpoch, file, within);
      await waitUntilApplied((await active.sendIdempotent(call, signal)).by, signal);
    },
    recordMemory: (id, figures, signal) =>
      sendIdempotent((api, within) => api.recordMemory(id, figures, within), signal),
    electLeaders: (partitions, kind, signal) =>
      sendChange((api, within) => api.electLeaders(partitions, kind, within), signal),
    reassignPartitions: (changes, signal) =>
      sendChange((api, within) => api.reassignPartitions(changes, within), signal, movesFootprint(changes)),
    balanceCluster: (request, signal) => sendChange((api, within) => api.balanceCluster(request, within), signal),
    alterBalance: (change, signal) => sendChange((api, within) => api.alterBalance(change, within), signal),
    describeBalance: (signal) => sendIdempotent((api, within) => api.describeBalance(within), signal),
    setDemoted: (nodeId, isDemoted, signal) =>
      sendChange((api, within) => api.setDemoted(nodeId, isDemoted, within), signal, demotionFootprint(nodeId)),
    describeVerdict: (signal) => sendIdempotent((api, within) => api.describeVerdict(within), signal),
    removeBroker: (brokerId, signal) => sendChange((api, within) => api.removeBroker(brokerId, within), signal),
    addController: (nodeId, address, signal) =>
      sendChange((api, within) => api.addController(nodeId, address, within), signal),
    removeController: (nodeId, signal) => sendChange((api, within) => api.removeController(nodeId, within), signal),
    alterUsers: (changes, signal) => sendSecurityChange((api, within) => api.alterUsers(changes, within), signal),
    createAcls: (acls, signal) => sendSecurityChange((api, within) => api.createAcls(acls, within), signal),
    deleteAcls: (filters, signal) => sendSecurityChange((api, within) => api.deleteAcls(filters, within), signal),
    alterQuotas: (changes, validateOnly, signal) =>
      sendSecurityChange((api, within) => api.alterQuotas(changes, validateOnly, within), signal),
  };
}
