// Keeps this server's own operations in call order while its broadcasts wait for their offsets.

export interface Operation {
  /**
   * The sequence number of this server's record that must be read back from the topic before the operation runs,
   * if any.
   */
  readonly waitsFor?: number | undefined;
  /**
   * Performs the operation on the local sockets.
   * @param offset the topic offset of the record named by `waitsFor`; undefined if it was not read back.
   */
  run(offset: number | undefined): void;
  /** Sends this operation's packet to one socket now, ahead of its turn, if the socket is among its recipients. */
  sendEarly?(socketId: string): void;
}

export class LocalOrder {
  readonly #onError: (error: unknown) => void;
  #operations: Operation[] = [];
  #head = 0;
  /** The sequence numbers of this server's records that operations still wait to read back from the topic. */
  readonly #awaited = new Set<number>();

  constructor(onError: (error: unknown) => void) {
    this.#onError = onError;
  }

  get isIdle(): boolean {
    return this.#head === this.#operations.length;
  }

  add(operation: Operation): void {
    if (operation.waitsFor !== undefined) this.#awaited.add(operation.waitsFor);
    if (this.isIdle && operation.waitsFor === undefined) operation.run(undefined);
    else this.#operations.push(operation);
  }

  /**
   * Runs the operation that waited for this record to be read back. Earlier ones run first: their records would
   * have come before it.
   * @returns false if it has already run, or will run, without an offset.
   */
  readBack(sequence: number, offset: number): boolean {
    if (!this.#awaited.has(sequence)) return false;
    while (this.#awaited.has(sequence))
      this.#runHead(this.#operations[this.#head]!.waitsFor === sequence ? offset : undefined);
    this.#runReady();
    return true;
  }

  /**
   * Stops waiting for one record to be read back from the topic, or for all, and runs the operations that are then
   * ready.
   */
  release(sequence?: number): void {
    if (sequence === undefined) this.#awaited.clear();
    else this.#awaited.delete(sequence);
    this.#runReady();
  }

  /**
   * Writes the waiting packets to one socket ahead of their turn. Stops at the first operation that is not a
   * packet, since that may disconnect the socket.
   */
  sendEarly(socketId: string): void {
    for (const { sendEarly } of this.#operations.slice(this.#head)) {
      if (sendEarly === undefined) return;
      sendEarly(socketId);
    }
  }

  #runReady(): void {
    while (!this.isIdle && !this.#awaited.has(this.#operations[this.#head]!.waitsFor ?? -1)) this.#runHead(undefined);
  }

  #runHead(offset: number | undefined): void {
    const operation = this.#operations[this.#head]!;
    this.#head += 1;
    if (this.#head * 2 >= this.#operations.length) {
      this.#operations = this.#operations.slice(this.#head);
      this.#head = 0;
    }
    this.#awaited.delete(operation.waitsFor ?? -1);
    try {
      operation.run(offset);
    } catch (error) {
      this.#onError(error);
    }
  }
}
