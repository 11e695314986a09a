// Stores a connection's messages as records, and closes it at the first that fails.

import { closeLabelOfFailure, type PublishChannel, type Published } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import { outgoingOf } from "./mapping.ts";
import type { Peer } from "./role.ts";

export class MessageWriter {
  readonly #peer: Peer;
  readonly #topic: string | undefined;
  readonly #channel: PublishChannel;
  /** Whether a write has failed before. Only a connection's first failure is logged. */
  #hasFailed = false;

  /**
   * Creates the writer of a connection's messages.
   * @param topic the topic for all messages. If undefined, `gateway.routes` chooses one by each message's subject.
   */
  constructor(peer: Peer, topic: string | undefined) {
    const { node, caller, connection } = peer;
    this.#peer = peer;
    this.#topic = topic;
    this.#channel = node.gateway.publisher.open(caller, {
      topic,
      orderBy: "connection",
      hold: () => connection.hold(),
    });
  }

  /**
   * Checks that the client may write. Call it before READY, until which a socket keeps its messages.
   * @throws {ClusterError}
   */
  checkPermission(): void {
    if (this.#topic === undefined) return;
    const denial = this.#peer.caller.session.permissions.checkKeyPrefix("write", this.#topic, "", "");
    if (denial !== undefined) throw new ClusterError(denial.code, denial.message);
  }

  write(frames: readonly Uint8Array[]): void {
    this.#peer.node.unsettled += 1;
    this.#channel.publish(outgoingOf(frames), this.#published);
  }

  readonly #published: Published = (failure) => {
    this.#peer.node.unsettled -= 1;
    if (failure === undefined || this.#hasFailed) return;
    this.#hasFailed = true;
    const { connection, node } = this.#peer;
    const cause = `a message ${failure.isUnknown ? "may not be" : "was not"} stored: ${failure.message}`;
    if (!connection.isClosed) this.#peer.fail(cause, closeLabelOfFailure(failure));
    else
      node.gateway.ports.logger.warn("a closed ZeroMQ connection lost messages", {
        address: connection.remoteAddress,
        cause,
      });
  };
}
