// Batches ReadIndex requests: reads that arrive during one heartbeat round share the next.

type Round = PromiseWithResolvers<number>;

export class ReadBarrier {
  private readonly sendRequest: (context: number) => void;
  private context = 0;
  private current: Round | undefined;
  private next: Round | undefined;

  /**
   * Creates a batcher of Raft ReadIndex requests.
   * @param sendRequest asks Raft to confirm leadership, which must end in `complete` with the same context, or in
   * `fail`.
   */
  constructor(sendRequest: (context: number) => void) {
    this.sendRequest = sendRequest;
  }

  /** Resolves to the index that a reader must have applied to see every commit from before the call. */
  readIndex(): Promise<number> {
    if (this.current !== undefined) {
      this.next ??= Promise.withResolvers();
      return this.next.promise;
    }
    const round: Round = Promise.withResolvers();
    this.start(round);
    return round.promise;
  }

  complete(context: number, index: number): void {
    const round = this.current;
    // A stale response from an earlier leadership.
    if (round === undefined || context !== this.context) return;
    const { next } = this;
    this.current = undefined;
    this.next = undefined;
    if (next !== undefined) this.start(next);
    round.resolve(index);
  }

  /**
   * Rejects all pending reads.
   * @param reason is a function, because a follower calls this for every message.
   */
  fail(reason: () => Error): void {
    const { current, next } = this;
    if (current === undefined) return;
    this.current = undefined;
    this.next = undefined;
    const error = reason();
    current.reject(error);
    next?.reject(error);
  }

  private start(round: Round): void {
    this.current = round;
    this.context += 1;
    this.sendRequest(this.context);
  }
}
