// A member of the classic group "g" that a test drives one request at a time.

import { failureOf } from "@varve/model";
import { decodeAssignment, encodeAssignment, encodeSubscription } from "../../src/groups/consumer-protocol.ts";

/** "ok", or the error code of the request or of its first outcome. */
export const codeOf = (request) =>
  request.then(
    (result) => result?.[0]?.failure?.code ?? "ok",
    (error) => failureOf(error).code,
  );

export const offering = (names, metadata = encodeSubscription(["t"])) => ({
  protocols: names.map((name) => ({ name, metadata })),
});

export class ClassicClient {
  connection = new AbortController();
  memberId = "";
  generation = -1;
  members = [];
  partitions = [];

  constructor(rig, clientId, options) {
    const timeouts = { sessionTimeoutMs: 30_000, rebalanceTimeoutMs: 5_000 };
    this.rig = rig;
    this.options = {
      groupId: "g",
      clientId,
      clientHost: "/host",
      protocolType: "consumer",
      ...timeouts,
      ...offering(["range"]),
      ...options,
    };
  }

  get request() {
    return { ...this.options, memberId: this.memberId, generation: this.generation };
  }

  async join(changes) {
    Object.assign(this.options, changes);
    const response = await this.rig.shard.classic.join(this.request, this.connection.signal);
    Object.assign(this, response);
    return response;
  }

  /** The leader deals out the two partitions of topic "t". */
  async sync(overrides) {
    const ids = this.members.map(({ memberId }) => memberId).sort();
    const assignments = ids.map((memberId, at) => ({
      memberId,
      assignment: encodeAssignment([
        { topicName: "t", partitions: [0, 1].filter((partition) => partition % ids.length === at) },
      ]),
    }));
    const { assignment } = await this.rig.shard.classic.sync(
      { ...this.request, assignments, ...overrides },
      this.connection.signal,
    );
    this.partitions = decodeAssignment("consumer", assignment)[0]?.partitions ?? [];
    return this.partitions;
  }

  heartbeat() {
    return codeOf(this.rig.shard.classic.heartbeat(this.request));
  }

  commit(offset, { topicName = "t", partition = 0, ...sender } = {}) {
    return codeOf(
      this.rig.shard.writes.commitNamedOffsets({ ...this.request, ...sender }, [
        { topicName, partition, offset, metadata: "" },
      ]),
    );
  }

  leave() {
    return codeOf(this.rig.shard.classic.leave(this.options.groupId, [this.request]));
  }
}

export async function rebalance(...clients) {
  await Promise.all(clients.map((client) => client.join()));
  return Promise.all(clients.map((client) => client.sync()));
}

/** A stable group of the clients "a", "b" and so on, one for each set of options. "a" leads. */
export async function stableGroup(rig, ...options) {
  const clients = options.map((each, at) => new ClassicClient(rig, "abcdefgh"[at], each));
  await rebalance(...clients);
  return clients;
}
