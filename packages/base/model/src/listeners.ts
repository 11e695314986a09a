// Client listeners as brokers advertise them.

/** Per broker. */
export const namedListenersMax = 8;

/** Listeners with the same name on different brokers serve the same client network. */
export interface NamedListener {
  readonly name: string;
  /** "kafka". Not a union, because a newer broker may register other values. */
  readonly protocol: string;
  /** "plaintext" or "tls". */
  readonly security: string;
  /** `host:port`. */
  readonly address: string;
}

/** The position of a gRPC listener in the `listener` setting, or the name of any other listener. */
export type ListenerId = number | string;

/** The listener of the gateways' clients. Every broker has it, and is reached through its cluster listener. */
export const relayListener = "relay";

/** A broker's address on `relayListener`. It is no real host: the gateway's node resolves it. */
export function relayAddress(nodeId: number): string {
  return `broker-${nodeId}:7070`;
}

/** Names brokers by id in an error message, since a gateway's caller cannot use their relay addresses. */
export function withoutRelayAddresses(message: string): string {
  return message.replace(/\bbroker-(\d+):7070\b/g, "node $1");
}
