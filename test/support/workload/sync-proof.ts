// Verifies fsync before ack by wrapping the disk and network ports. Before a batch is acked, enough
// machines must have written it and then started and finished an fsync of that file. Writes are
// searched for the batch's bytes, so file formats do not matter.

import type {
  CachedPages,
  Disk,
  DiskFile,
  IncomingStream,
  ListenOptions,
  MessageListener,
  MessageNetwork,
  StreamEvents,
  StreamStatus,
} from "@varve/runtime";
import { acksAll, decodeAcks, decodeRequest, produceMethod } from "./produce-messages.ts";

/** The bytes from the producer id onwards identify a batch, and brokers never rewrite them. */
const identityStart = 43;
const identityBytes = 160;

interface Watched {
  readonly topicId: string;
  readonly bytes: Buffer;
  /** How many machines must fsync the batch. */
  readonly copies: number;
  readonly syncedOn: Set<string>;
}

/** Writes of one file that no sync has covered. */
interface Dirty {
  readonly batches: Set<Watched>;
}

export class SyncProof {
  /** Batches acknowledged with acks=all whose sync was seen. */
  proven = 0;
  /** One entry per batch that was acked too early. */
  readonly violations: string[] = [];
  readonly #copiesOf: (topicId: string) => number;
  readonly #watched = new Map<string, Watched>();
  /** Watched batches that still need more fsyncs. */
  readonly #unsynced = new Set<Watched>();
  /** By machine and path. */
  readonly #dirty = new Map<string, Map<string, Dirty>>();

  /** @param copiesOf the fsynced copies required before an ack, by hex topic id; 0 skips the topic. */
  constructor(copiesOf: (topicId: string) => number) {
    this.#copiesOf = copiesOf;
  }

  /** Wraps a machine's disk to observe writes and fsyncs. */
  disk(disk: Disk, machine: string): Disk {
    return {
      canMap: disk.canMap === true,
      open: async (path, mode) =>
        new WatchedFile(
          await disk.open(path, mode),
          (bytes) => this.#wrote(machine, path, bytes),
          () => this.#syncStarted(machine, path),
        ),
      openScratch: () => disk.openScratch!(),
      rename: (from, to) => disk.rename(from, to),
      unlink: (path) => disk.unlink(path),
      list: (directory) => disk.list(directory),
      makeDirectory: (path) => disk.makeDirectory(path),
      removeDirectory: (path) => disk.removeDirectory(path),
      syncDirectory: (path) => disk.syncDirectory(path),
      modifiedMs: (path) => disk.modifiedMs(path),
      space: () => disk.space(),
      lock: () => disk.lock(),
    };
  }

  /** Wraps a server's network to observe Produce streams. */
  network(network: MessageNetwork): MessageNetwork {
    return {
      connect: (address, options) => network.connect(address, options),
      listen: (options: ListenOptions, accept): Promise<MessageListener> =>
        network.listen(options, (stream) =>
          stream.method === produceMethod ? this.#produceStream(stream, accept) : accept(stream),
        ),
    };
  }

  /** Forgets the machine's unsynced writes. */
  powerCut(machine: string): void {
    this.#dirty.delete(machine);
  }

  #produceStream(
    stream: IncomingStream,
    accept: (stream: IncomingStream) => StreamEvents | StreamStatus,
  ): StreamEvents | StreamStatus {
    const unacked = new Map<number, readonly (Watched | undefined)[]>();
    const events = accept({
      method: stream.method,
      peer: stream.peer,
      connection: stream.connection,
      authorization: stream.authorization,
      write: (message) => {
        this.#onResponse(message instanceof Uint8Array ? message : Buffer.concat(message), unacked);
        return stream.write(message);
      },
      pause: () => stream.pause(),
      resume: () => stream.resume(),
      finish: (status) => stream.finish(status),
    });
    if ("status" in events) return events;
    return {
      ...bound(events),
      message: (bytes) => {
        this.#onRequest(bytes, unacked);
        events.message(bytes);
      },
    };
  }

  #onRequest(bytes: Uint8Array, unacked: Map<number, readonly (Watched | undefined)[]>): void {
    const { correlation, acks, entries } = decodeRequest(bytes);
    if (acks !== acksAll) return;
    const batches = entries.map(({ topicId, batch }) => this.#watch(Buffer.from(topicId).toString("hex"), batch));
    unacked.set(correlation, batches);
  }

  /** @returns undefined if the topic does not require fsync. */
  #watch(topicId: string, batch: Uint8Array): Watched | undefined {
    const copies = this.#copiesOf(topicId);
    if (copies === 0) return undefined;
    const bytes = Buffer.from(batch.subarray(identityStart, identityStart + identityBytes));
    const identity = bytes.toString("latin1");
    const known = this.#watched.get(identity);
    if (known !== undefined) return known;
    const fresh: Watched = { topicId, bytes, copies, syncedOn: new Set() };
    this.#watched.set(identity, fresh);
    this.#unsynced.add(fresh);
    return fresh;
  }

  #wrote(machine: string, path: string, bytes: Uint8Array): void {
    const content = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    for (const batch of this.#unsynced) {
      if (batch.syncedOn.has(machine) || !content.includes(batch.bytes)) continue;
      const files = this.#dirty.get(machine) ?? new Map<string, Dirty>();
      this.#dirty.set(machine, files);
      const dirty = files.get(path) ?? { batches: new Set() };
      files.set(path, dirty);
      dirty.batches.add(batch);
    }
  }

  /**
   * Call when an fsync starts.
   * @returns the function to call when it succeeds.
   */
  #syncStarted(machine: string, path: string): () => void {
    const covered = [...(this.#dirty.get(machine)?.get(path)?.batches ?? [])];
    return () => {
      for (const batch of covered) {
        batch.syncedOn.add(machine);
        if (batch.syncedOn.size >= batch.copies) this.#unsynced.delete(batch);
        this.#dirty.get(machine)?.get(path)?.batches.delete(batch);
      }
    };
  }

  #onResponse(message: Uint8Array, unacked: Map<number, readonly (Watched | undefined)[]>): void {
    for (const { correlation, results } of decodeAcks(message)) {
      const batches = unacked.get(correlation) ?? [];
      unacked.delete(correlation);
      for (const [at, batch] of batches.entries()) {
        if (batch === undefined || (results[at]?.errorCode ?? 0) !== 0) continue;
        const { topicId, copies, syncedOn } = batch;
        if (syncedOn.size >= copies) this.proven++;
        else
          this.violations.push(
            `a batch of topic ${topicId} was acknowledged when ${syncedOn.size} of ${copies} machines had synced it`,
          );
      }
    }
  }
}

function bound(events: StreamEvents): StreamEvents {
  return {
    message: (bytes) => events.message(bytes),
    room: () => events.room(),
    ended: () => events.ended(),
    closed: (status) => events.closed(status),
  };
}

class WatchedFile implements DiskFile {
  readonly pages?: CachedPages;
  readonly writeAndSync?: (bytes: Uint8Array, position: number) => Promise<void>;
  readonly #file: DiskFile;
  readonly #wrote: (bytes: Uint8Array) => void;
  readonly #syncBegins: () => () => void;

  constructor(file: DiskFile, wrote: (bytes: Uint8Array) => void, syncBegins: () => () => void) {
    if (file.pages !== undefined) this.pages = file.pages;
    if (file.writeAndSync !== undefined) {
      this.writeAndSync = async (bytes, position) => {
        const synced = file.writeAndSync!(bytes, position);
        wrote(bytes);
        const ended = syncBegins();
        await synced;
        ended();
      };
    }
    this.#file = file;
    this.#wrote = wrote;
    this.#syncBegins = syncBegins;
  }

  get path(): string {
    return this.#file.path;
  }

  get size(): number {
    return this.#file.size;
  }

  writeSync(bytes: Uint8Array, position: number): void {
    this.#file.writeSync(bytes, position);
    this.#wrote(bytes);
  }

  async write(bytes: Uint8Array, position: number): Promise<void> {
    await this.#file.write(bytes, position);
    this.#wrote(bytes);
  }

  read(into: Uint8Array, position: number): Promise<number> {
    return this.#file.read(into, position);
  }

  truncate(length: number): Promise<void> {
    return this.#file.truncate(length);
  }

  async sync(): Promise<void> {
    const ended = this.#syncBegins();
    await this.#file.sync();
    ended();
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
