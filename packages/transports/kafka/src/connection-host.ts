// The contract between a listener and its connections.

import type { Logger, MemoryPool } from "@varve/runtime";
import type { ClientServices, Gatekeeper } from "@varve/security";
import type { CloseLog } from "./close-log.ts";
import type { Dispatcher } from "./dispatch.ts";
import type { ListenerServices } from "./handler.ts";
import type { KafkaLimits } from "./limits.ts";
import type { KafkaMetrics } from "./metrics.ts";

/** What the connections of a listener share. */
export interface ConnectionHost<Connection> {
  readonly gatekeeper: Gatekeeper<ClientServices>;
  readonly services: ListenerServices;
  readonly dispatcher: Dispatcher;
  readonly limits: KafkaLimits;
  readonly pool: MemoryPool;
  readonly logger: Logger;
  readonly closeLog: CloseLog;
  readonly metrics: KafkaMetrics;
  /** Counts an authenticated connection, once. @returns false if `connectionsMax` is reached. */
  admit(connection: Connection): boolean;
  addUnsentBytes(change: number): void;
  /** Makes a connection that waits for request memory try again shortly, by calling its `advance`. */
  retryLater(connection: Connection): void;
  /**
   * Lets a partly received request complete although the memory pool is full, so that such requests cannot block
   * each other.
   * @returns false if another request is doing so, since only one may at a time.
   */
  beginOverdraft(): boolean;
  endOverdraft(): void;
  /** Forgets a connection whose socket is closed and that has no request left. Idempotent. */
  remove(connection: Connection): void;
}
