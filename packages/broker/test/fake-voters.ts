// Fake remote controllers, each streaming a prefix of one metadata log.

import type { ConnectPeer, MetadataUpdate, PeerConnection, PeerStreamEvents } from "@varve/api";
import {
  emptyImage,
  encodeRecords,
  type MetadataImage,
  type MetadataRecord,
  replayAll,
  snapshotRecords,
} from "@varve/metadata";
import { ClusterError } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";

const unplayed = (): never => {
  throw new Error("the test does not play this call");
};

/** Committed entries: entry n is at index n - 1, and `images[n]` is the image after it. */
export class CommittedLog {
  readonly entries: (readonly MetadataRecord[])[] = [];
  readonly images: MetadataImage[] = [emptyImage];

  get index(): number {
    return this.entries.length;
  }

  append(...records: readonly MetadataRecord[]): void {
    this.entries.push(records);
    this.images.push(replayAll(this.images.at(-1)!, records));
  }
}

interface ServedStream {
  deliver(act: () => void): void;
  send(update: MetadataUpdate): void;
  close(error?: ClusterError): void;
}

export class FakeVoter {
  /** How far it knows the log. */
  index = 0;
  /** Streams that were opened so far. */
  opened = 0;
  readonly #log: CommittedLog;
  readonly #clock: Clock;
  readonly #delayMs: () => number;
  readonly #streams = new Set<ServedStream>();

  /** @param delayMs of each message; they arrive in order. */
  constructor(log: CommittedLog, clock: Clock, delayMs: () => number = () => 1) {
    this.#log = log;
    this.#clock = clock;
    this.#delayMs = delayMs;
  }

  /** Commits up to `index` and notifies the followers. */
  learn(index = this.#log.index): void {
    while (this.index < index) {
      this.index += 1;
      this.tell({ kind: "entry", index: this.index, records: encodeRecords(this.#log.entries[this.index - 1]!) });
    }
  }

  /** Sends this to every follower. */
  tell(update: MetadataUpdate): void {
    for (const stream of this.#streams) stream.send(update);
  }

  /** Every stream ends. */
  hangUp(): void {
    for (const stream of this.#streams) stream.close(new ClusterError("NETWORK_EXCEPTION", "the connection ended"));
  }

  open(events: PeerStreamEvents<MetadataUpdate>): ServedStream {
    this.opened += 1;
    let last = Promise.resolve();
    let isOpen = true;
    const stream: ServedStream = {
      deliver(act) {
        last = last.then(() => wait()).then(act);
      },
      send: (update) =>
        stream.deliver(() => {
          if (isOpen) events.message(update);
        }),
      close: (error) => {
        if (!this.#streams.delete(stream)) return;
        stream.deliver(() => {
          isOpen = false;
          events.closed(error);
        });
      },
    };
    const wait = () => sleep(this.#clock, this.#delayMs());
    this.#streams.add(stream);
    const records = [...snapshotRecords(this.#log.images[this.index]!)];
    for (const record of records)
      stream.send({ kind: "snapshot", index: this.index, records: encodeRecords([record]), isLast: false });
    stream.send({ kind: "snapshot", index: this.index, records: new Uint8Array(), isLast: true });
    return stream;
  }
}

/** Reaches voter n at the address `voter-n`. */
export function connectTo(voters: readonly FakeVoter[]): ConnectPeer {
  return (address): PeerConnection => ({
    address,
    get controller() {
      return unplayed();
    },
    openMetadata: (events) => {
      const stream = voters[Number(address.slice("voter-".length))]!.open(events);
      return { send: unplayed, close: (error) => stream.close(error) };
    },
    openQuorum: unplayed,
    openSnapshot: unplayed,
    openReplication: unplayed,
    openPresence: unplayed,
    node: {
      describeNode: unplayed,
      logBounds: unplayed,
      committedBounds: unplayed,
      producerState: unplayed,
      readIntactBatches: unplayed,
      verifyLog: unplayed,
      locateNode: unplayed,
      exchangeMemory: unplayed,
      reportDuplicate: unplayed,
      logSizes: unplayed,
      logPositions: unplayed,
      healthFindings: unplayed,
      transactions: {} as never,
      queues: {} as never,
      catalog: {} as never,
      links: {} as never,
    },
    close: async () => {},
  });
}
