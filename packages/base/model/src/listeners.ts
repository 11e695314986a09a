// Client listeners as brokers advertise them.

/** The most named listeners that one broker may advertise. */
export const namedListenersMax = 8;

/**
 * A client listener that a broker advertises. Listeners with the same name on different brokers serve the same
 * client network.
 */
export interface NamedListener {
  readonly name: string;
  /**
   * The listener's protocol, currently always "kafka". Not a union type, because a newer broker may register other
   * values.
   */
  readonly protocol: string;
  /** The listener's transport security: "plaintext" or "tls". */
  readonly security: string;
  /** The advertised address, as `host:port`. */
  readonly address: string;
}

/** The position of a gRPC listener in the `listener` setting, or the name of any other listener. */
export type ListenerId = number | string;

/**
 * The name of the virtual listener that the protocol gateways' internal clients use. Every broker has it, and is
 * reached through its cluster listener.
 */
export const relayListener = "relay";

/**
 * Returns the virtual address by which a gateway's internal client reaches a broker. It is no real host: the
 * gateway's node resolves it.
 */
export function relayAddress(nodeId: number): string {
  return `broker-${nodeId}:7070`;
}

/**
 * Replaces virtual broker addresses such as `broker-2:7070` in an error message by node ids, since a gateway's
 * caller cannot use them.
 */
export function withoutRelayAddresses(message: string): string {
  return message.replace(/\bbroker-(\d+):7070\b/g, "node $1");
}
