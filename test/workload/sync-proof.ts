// Proof of fsync before ack (correctness.md 7.6), by watching the outside world of servers and nothing of their inside: for each batch
// that is acknowledged, its bytes were written to some file on as many machines as its topic promises, and a sync of that file that began after the
// write had ended before the answer left. Files' formats do not matter: the bytes of a batch are looked for in whatever is written.

import type {
  Disk,
  DiskFile,
  IncomingStream,
  ListenOptions,
  MessageListener,
  MessageNetwork,
  StreamEvents,
  StreamStatus,
} from "@varve/runtime";
import { acksAll, decodeAnswers, decodeRequest, produceMethod } from "./produce-messages.ts";

/** What a broker leaves as it is in any batch: from the producer id on. Two batches of a history never have it in common. */
const identityStart = 43;
const identityBytes = 160;

/** One batch on its way. */
interface Watched {
  readonly topicId: string;
  readonly bytes: Buffer;
  /** On how many machines it must be synced. */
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
  /** Those whose sync was not seen. */
  readonly violations: string[] = [];
  readonly #copiesOf: (topicId: string) => number;
  readonly #watched = new Map<string, Watched>();
  /** Those of them of which not enough syncs were seen yet. */
  readonly #unsynced = new Set<Watched>();
  /** By machine and path. */
  readonly #dirty = new Map<string, Map<string, Dirty>>();

  /** @param copiesOf on how many machines a batch of this topic (hexadecimal id) is synced before it is answered; 0 where nothing is promised. */
  constructor(copiesOf: (topicId: string) => number) {
    this.#copiesOf = copiesOf;
  }

  /** The disk of a machine, watched. */
  disk(disk: Disk, machine: string): Disk {
    return {
      open: async (path, mode) =>
        new WatchedFile(
          await disk.open(path, mode),
          (bytes) => this.#wrote(machine, path, bytes),
          () => this.#began(machine, path),
        ),
      rename: (from, to) => disk.rename(from, to),
      unlink: (path) => disk.unlink(path),
      list: (folder) => disk.list(folder),
      makeFolder: (path) => disk.makeDirectory(path),
      removeFolder: (path) => disk.removeDirectory(path),
      syncFolder: (path) => disk.syncDirectory(path),
      modifiedMs: (path) => disk.modifiedMs(path),
      space: () => disk.space(),
      lock: () => disk.lock(),
    };
  }

  /** The network of a server, watched. */
  network(network: MessageNetwork): MessageNetwork {
    return {
      connect: (address, options) => network.connect(address, options),
      listen: (options: ListenOptions, accept): Promise<MessageListener> =>
        network.listen(options, (stream) => (stream.method === produceMethod ? this.#produceStream(stream, accept) : accept(stream))),
    };
  }

  /** The power of a machine went: what no sync has covered may be gone. */
  powerCut(machine: string): void {
    this.#dirty.delete(machine);
  }

  #produceStream(stream: IncomingStream, accept: (stream: IncomingStream) => StreamEvents | StreamStatus): StreamEvents | StreamStatus {
    const unanswered = new Map<number, readonly (Watched | undefined)[]>();
    const events = accept({
      method: stream.method,
      peer: stream.peer,
      write: (message) => {
        this.#answers(message instanceof Uint8Array ? message : Buffer.concat(message), unanswered);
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
        this.#asked(bytes, unanswered);
        events.message(bytes);
      },
    };
  }

  #asked(bytes: Uint8Array, unanswered: Map<number, readonly (Watched | undefined)[]>): void {
    const { correlation, acks, entries } = decodeRequest(bytes);
    if (acks !== acksAll) return;
    const batches = entries.map(({ topicId, batch }) => this.#watch(Buffer.from(topicId).toString("hex"), batch));
    unanswered.set(correlation, batches);
  }

  /** @returns undefined when nothing is promised of it. */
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

  /** A sync begins. @returns what to call when it has ended well. */
  #began(machine: string, path: string): () => void {
    const covered = [...(this.#dirty.get(machine)?.get(path)?.batches ?? [])];
    return () => {
      for (const batch of covered) {
        batch.syncedOn.add(machine);
        if (batch.syncedOn.size >= batch.copies) this.#unsynced.delete(batch);
        this.#dirty.get(machine)?.get(path)?.batches.delete(batch);
      }
    };
  }

  #answers(message: Uint8Array, unanswered: Map<number, readonly (Watched | undefined)[]>): void {
    for (const { correlation, results } of decodeAnswers(message)) {
      const batches = unanswered.get(correlation) ?? [];
      unanswered.delete(correlation);
      for (const [at, batch] of batches.entries()) {
        if (batch === undefined || (results[at]?.errorCode ?? 0) !== 0) continue;
        const { topicId, copies, syncedOn } = batch;
        if (syncedOn.size >= copies) this.proven++;
        else this.violations.push(`a batch of topic ${topicId} was acknowledged when ${syncedOn.size} of ${copies} machines had synced it`);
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
  readonly #file: DiskFile;
  readonly #wrote: (bytes: Uint8Array) => void;
  readonly #syncBegins: () => () => void;

  constructor(file: DiskFile, wrote: (bytes: Uint8Array) => void, syncBegins: () => () => void) {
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
