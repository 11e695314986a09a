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
