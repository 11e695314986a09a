// The interface through which the parts of an MQTT session reach the session and its connection.

import type { BusCaller } from "@varve/gateway";
import type { CloseLabel, Connection } from "@varve/listener";
import type { Recipient } from "../codec/index.ts";
import type { MqttNode } from "../node.ts";

export interface MqttCaller extends BusCaller {
  readonly session: BusCaller["session"] & { readonly ended: AbortSignal };
}

export interface SessionHost {
  readonly node: MqttNode;
  readonly connection: Connection;
  readonly recipient: Recipient;
  readonly caller: MqttCaller;
  /** How long the session outlives its connection. With 0, its state is not stored. */
  readonly expiryMs: number;
  /**
   * Whether the user's stored sessions exceeded its share of `mqtt.sessions.bytes` at the last write, so that this
   * session's state should not grow.
   */
  readonly isOverShare: boolean;
  /** Resolves once the state at the time of the call is stored. If it rejects, the connection has closed. */
  save(): Promise<void>;
  /** Reports that the session's state has changed, and should be stored soon. */
  changed(): void;
  /** Reports that the client may be able to receive messages again. */
  capacityFreed(): void;
  /**
   * Runs a background task. When the connection closes, the session is stored only after the task has ended. If
   * the task throws, the connection closes.
   * @param task its signal aborts when the connection closes.
   */
  run(task: (signal: AbortSignal) => Promise<void>): void;
  /**
   * Runs a task once the client's earlier messages are stored, and before any later packet. If it throws, the
   * connection closes.
   */
  whileHeld(task: (signal: AbortSignal) => Promise<void>): void;
  /**
   * Reports that messages which the session awaits are gone. A persistent session ends, so that its client finds
   * Session Present 0.
   */
  lose(cause: string): void;
  /** Closes the connection. MQTT 5 reports the code and the reason. @param label by default follows from the code. */
  disconnect(reasonCode: number, reason: string, label?: CloseLabel): void;
}
