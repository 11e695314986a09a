// The commands between MULTI and EXEC.

import { type BusCaller, type FairPool, holderOf } from "@varve/gateway";
import { failureOf } from "@varve/model";
import type { Command, CommandParser } from "./codec.ts";
import type { CommandSpec } from "./command-table.ts";
import { ReplyError } from "./errors.ts";
import { transactionBytesMax } from "./limits.ts";

const commandOverheadBytes = 256;
const argumentOverheadBytes = 16;

export class Transaction {
  /** The commands queued since MULTI. Undefined once one was rejected, so that EXEC fails. */
  commands: (readonly [CommandSpec, Command])[] | undefined = [];
  readonly #memory: FairPool;
  readonly #holder: string;
  #bytes = 0;

  constructor(memory: FairPool, { session }: BusCaller) {
    this.#memory = memory;
    this.#holder = holderOf(session.principal);
  }

  /**
   * Queues a command until EXEC.
   * @throws {ReplyError} if there is no memory for it.
   */
  add(spec: CommandSpec, command: CommandParser): void {
    if (this.commands === undefined) return;
    const bytes = command.frameBytes + commandOverheadBytes + command.length * argumentOverheadBytes;
    if (this.#bytes + bytes > transactionBytesMax)
      throw new ReplyError(`OOM a transaction holds at most ${transactionBytesMax} bytes of commands`);
    try {
      this.#memory.take(this.#holder, bytes);
    } catch (error) {
      throw new ReplyError(`OOM ${failureOf(error).message}`);
    }
    this.#bytes += bytes;
    this.commands.push([spec, command.copy()]);
  }

  /** Drops the queued commands, and frees their memory. Idempotent. */
  discard(): void {
    this.#memory.release(this.#holder, this.#bytes);
    this.#bytes = 0;
    this.commands = undefined;
  }
}
