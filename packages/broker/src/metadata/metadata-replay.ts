// Replays one metadata stream's snapshots and entries into images.

import type { MetadataUpdate, PeerStreamEvents } from "@varve/api";
import { decodeRecords, emptyImage, isSlowToReplay, type MetadataImage, replay, replaySteps } from "@varve/metadata";
import { ClusterError, failureOf } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { TimeSlicer } from "@varve/runtime";
import type { MetadataListener } from "../cluster.ts";

/**
 * The most bytes of received metadata that may wait to be replayed. Beyond this the broker restarts from a
 * snapshot, which is smaller.
 */
export const waitingMetadataBytesMax = 67_108_864;
/** The overhead that each waiting metadata message counts for, on top of its payload. */
const messageBytes = 100;

export interface MetadataReplayEvents {
  readonly image: MetadataListener;
  /**
   * Called if the metadata stream is invalid or its backlog too large. Close the stream with this error. No image
   * follows.
   */
  readonly rejected: (error: ClusterError) => void;
  readonly closed: (error: ClusterError | undefined) => void;
}

interface Version {
  readonly image: MetadataImage;
  readonly index: number;
}

export class MetadataReplay implements PeerStreamEvents<MetadataUpdate> {
  readonly #clock: Clock;
  readonly #events: MetadataReplayEvents;
  readonly #waiting: MetadataUpdate[] = [];
  #waitingBytes = 0;
  #received = 0;
  #isReplaying = false;
  #isClosed = false;
  /** The latest replayed metadata image, with its index. Undefined until the first snapshot is complete. */
  #last: Version | undefined;
  /** The metadata snapshot that is being received, if any. */
  #snapshot: Version | undefined;

  constructor(clock: Clock, events: MetadataReplayEvents) {
    this.#clock = clock;
    this.#events = events;
  }

  /** The index of the last replayed metadata image; 0 initially. */
  get index(): number {
    return this.#last?.index ?? 0;
  }

  /** The number of messages that the metadata stream has delivered. */
  get received(): number {
    return this.#received;
  }

  get isReplaying(): boolean {
    return this.#isReplaying;
  }

  message(update: MetadataUpdate): void {
    if (this.#isClosed) return;
    this.#received += 1;
    this.#waiting.push(update);
    this.#waitingBytes += update.records.length + messageBytes;
    if (this.#waitingBytes > waitingMetadataBytesMax) this.#reject("the replay backlog is too large");
    else if (!this.#isReplaying) void this.#replayWaiting();
  }

  /** Does nothing, since the broker sends nothing on the metadata stream. */
  drained(): void {}

  closed(error: ClusterError | undefined): void {
    this.#isClosed = true;
    this.#events.closed(error);
  }

  async #replayWaiting(): Promise<void> {
    this.#isReplaying = true;
    const slicer = new TimeSlicer(this.#clock);
    for (let update = this.#waiting.shift(); update !== undefined; update = this.#waiting.shift()) {
      this.#waitingBytes -= update.records.length + messageBytes;
      const before = this.#imageBefore(update);
      if (before === undefined)
        return this.#reject(`a ${update.kind} of index ${update.index} does not follow index ${this.index}`);
      try {
        const image = await this.#replay(before, update, slicer);
        if (this.#isClosed) return;
        this.#replayed(update, image);
      } catch (error) {
        // Written by a newer version than this one.
        return this.#reject(failureOf(error).message);
      }
    }
    this.#isReplaying = false;
  }

  async #replay(before: MetadataImage, { records }: MetadataUpdate, slicer: TimeSlicer): Promise<MetadataImage> {
    let image = before;
    for (const record of decodeRecords(records)) {
      image = isSlowToReplay(image, record) ? await slicer.finish(replaySteps(image, record)) : replay(image, record);
      if (slicer.shouldYield) await slicer.yieldNow();
      if (this.#isClosed) break;
    }
    return image;
  }

  /** Returns the image that `update` applies to; undefined if it is out of sequence. */
  #imageBefore({ kind, index }: MetadataUpdate): MetadataImage | undefined {
    if (kind === "snapshot") {
      if (this.#snapshot === undefined) return emptyImage;
      return this.#snapshot.index === index ? this.#snapshot.image : undefined;
    }
    return this.#snapshot === undefined && this.#last?.index === index - 1 ? this.#last.image : undefined;
  }

  #replayed(update: MetadataUpdate, image: MetadataImage): void {
    const { index } = update;
    const isComplete = update.kind === "entry" || update.isLast;
    this.#snapshot = isComplete ? undefined : { image, index };
    if (!isComplete) return;
    this.#last = { image, index };
    this.#events.image(image, index);
  }

  #reject(reason: string): void {
    this.#isClosed = true;
    this.#waiting.length = 0;
    this.#events.rejected(new ClusterError("INVALID_REQUEST", `closing the metadata stream: ${reason}`));
  }
}
