// Feeds a client's offset commits and fetches to the group checkers. It reads them off the network
// port, because the SDK hides retries and the moment at which a request is sent.

import { toTopicId, uuidToText } from "@varve/model";
import { groupMethods } from "@varve/proto";
import type { MessageNetwork, StreamStatus } from "@varve/runtime";
import type { ClusterObserver } from "../cluster-observer.ts";
import type { GroupChecker } from "./group-checker.ts";

const { CommitOffsets, FetchOffsets } = groupMethods;

/** Takes a unary request and returns the observer of its result. */
type Tap = (request: Uint8Array) => (response: Uint8Array | undefined, status: StreamStatus) => void;

export function tapOffsets(
  network: MessageNetwork,
  observer: ClusterObserver,
  checkers: ReadonlyMap<string, GroupChecker>,
): MessageNetwork {
  const nameOf = (topicId: Uint8Array, partition: number) =>
    `${observer.committed?.image.topics.get(toTopicId(uuidToText(topicId)))?.name}-${partition}`;

  const commit: Tap = (request) => {
    const { groupId, member, offsets } = CommitOffsets.request.decode(request);
    const checker = checkers.get(groupId)!;
    const pending = offsets.map(({ topicId, partition, offset }) =>
      checker.committing(nameOf(topicId, partition), offset, member!),
    );
    return (response, { error }) => {
      if (error === "UNKNOWN_MEMBER_ID") for (const settle of pending) settle("rejected");
      if (response === undefined) return;
      for (const [at, result] of CommitOffsets.response.decode(response).results.entries())
        pending[at]!(result.error ? "rejected" : "acked");
    };
  };

  const fetch: Tap = (request) => {
    const { groupId, partitions } = FetchOffsets.request.decode(request);
    const names = partitions?.topics.flatMap((topic) =>
      topic.partitions.map((partition) => nameOf(topic.topicId, partition)),
    );
    const check = checkers.get(groupId)!.fetching(names);
    return (response) => {
      if (response === undefined) return;
      const { offsets } = FetchOffsets.response.decode(response);
      check(new Map(offsets.map(({ topicId, partition, offset }) => [nameOf(topicId, partition), offset])));
    };
  };

  return observeCalls(network, { [CommitOffsets.path]: commit, [FetchOffsets.path]: fetch });
}

function observeCalls(network: MessageNetwork, taps: Readonly<Record<string, Tap>>): MessageNetwork {
  return {
    listen: (options, accept) => network.listen(options, accept),
    connect(address, options) {
      const connection = network.connect(address, options);
      return {
        address,
        close: () => connection.close(),
        open(method, events, authorization) {
          const tap = taps[method];
          if (tap === undefined) return connection.open(method, events, authorization);
          let settle: ReturnType<Tap> | undefined;
          let response: Uint8Array | undefined;
          const stream = connection.open(
            method,
            {
              message(bytes) {
                response = bytes;
                events.message(bytes);
              },
              closed(status) {
                settle?.(response, status);
                events.closed(status);
              },
              room: () => events.room(),
              ended: () => events.ended(),
            },
            authorization,
          );
          return {
            write(message) {
              settle = tap(message instanceof Uint8Array ? message : Buffer.concat(message));
              return stream.write(message);
            },
            pause: () => stream.pause(),
            resume: () => stream.resume(),
            end: () => stream.end(),
            cancel: () => stream.cancel(),
          };
        },
      };
    },
  };
}
