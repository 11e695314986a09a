// What the controller knows of each broker when it judges which ones are degraded.

import type { NodeObservations } from "@varve/api";
import type { DemotionCause, NodeId } from "@varve/model";

/** One period in which a broker's probes of a peer went unanswered for at least a silence timeout. */
export interface LinkOutage {
  /** The peer that did not respond to the probes. */
  readonly brokerId: NodeId;
}

/** What the controller knows of one unfenced broker. */
export interface ObservedBroker {
  readonly id: NodeId;
  /** The measurements in the broker's last heartbeat. Undefined if that is too old, or came from an older release. */
  readonly observations: NodeObservations | undefined;
  /** The brokers that have not responded to this one for `broker.silence.timeout.ms`. */
  readonly silentPeers: readonly NodeId[];
  /** Whether the controller's own probes find this broker silent. */
  readonly isSilentToController: boolean;
  /** The recent outages of the broker's links, including ongoing ones, in which neither end is demoted. */
  readonly linkOutages?: readonly LinkOutage[];
  readonly demotedFor: DemotionCause | undefined;
}
