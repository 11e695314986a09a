// The call by which retention asks an MQTT node which records its persistent sessions still need.

/**
 * The service by which a broker asks an MQTT node before retention deletes records. The request is an
 * `UnreadQuery` as JSON. The response is a JSON number: the first offset that the node has yet to read for a
 * persistent session, or `wanted` if there is none before it. A node that is configured for MQTT responds with 0
 * while it starts or stops, and any other node does not serve the service.
 */
export const unreadOffsetService = "mqtt.unread-offset";

export interface UnreadQuery {
  readonly topic: string;
  readonly partition: number;
  /** The log start offset that retention calls for. */
  readonly wanted: number;
}
