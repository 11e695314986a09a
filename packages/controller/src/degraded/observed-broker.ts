// What the controller knows of each broker when it judges which ones are degraded.

import type { NodeObservations } from "@varve/api";
import type { DemotionCause, NodeId } from "@varve/model";

/** What the controller knows of one unfenced broker. */
export interface ObservedBroker {
  readonly id: NodeId;
  /** The measurements in the broker's last heartbeat. Undefined if that is too old, or came from an older release. */
  readonly observations: NodeObservations | undefined;
  /** The brokers that have not responded to this one for `broker.silence.timeout.ms`. */
  readonly silentPeers: readonly NodeId[];
  /** Whether this broker has stopped responding to the controller's own pings. */
  readonly isSilentToController: boolean;
  readonly demotedFor: DemotionCause | undefined;
}
