// The input of a verdict.

import type { NodeObservations } from "@varve/api";
import type { DemotionCause, NodeId } from "@varve/model";

/** What the controller knows of one unfenced broker. */
export interface ObservedBroker {
  readonly id: NodeId;
  /** From its last heartbeat. Undefined if that is too old, or came from an older release. */
  readonly observations: NodeObservations | undefined;
  /** The brokers that have not responded to this one for `broker.silence.timeout.ms`. */
  readonly silentPeers: readonly NodeId[];
  /** Whether the controller's own probes find this broker silent. */
  readonly isSilentToController: boolean;
  readonly demotedFor: DemotionCause | undefined;
}
