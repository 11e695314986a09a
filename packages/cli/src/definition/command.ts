// The definition of a command: its name, arguments, flags and lazily loaded implementation.

import type { ClientPorts } from "@varve/client";
import type { ReplayPorts } from "@varve/replay";
import type { ObjectStore, Ports, TcpNetwork } from "@varve/runtime";
import type { Output } from "../terminal/output.ts";
import { type FlagTable, type FlagValues, variableOf } from "./flags.ts";

export interface Argument {
  /** The argument as the help shows it: `<topic>` is required, `[file]` optional, and `<topic...>` one or more. */
  readonly usage: string;
  readonly about: string;
  /** Whether the argument is a path, in which `~` and variables are expanded. */
  readonly isPath?: boolean;
}

/** Replaces the network, the clock and the stores of a command, for a simulation. */
export interface CommandPorts {
  readonly client: ClientPorts & Pick<Ports, "metrics"> & { readonly tcp: TcpNetwork };
  /** The object store that backup commands use, whatever URL they are given. */
  readonly objectStore: ObjectStore;
  readonly replay: ReplayPorts;
  readonly processId: number;
}

/** One run of a CLI command: its parsed arguments and flags, and its input and output. */
export interface Invocation<F extends FlagTable> {
  readonly args: readonly string[];
  readonly flags: FlagValues<F>;
  /** Where each flag was set; flags with their default are absent. */
  readonly sources: ReadonlyMap<string, "flag" | "environment">;
  /** Standard output, for data. */
  readonly output: Output;
  /** Writes a line to standard error. */
  readonly say: (line: string) => void;
  /** The environment variables, without those that belong only to other commands. */
  readonly environment: ReadonlyMap<string, string>;
  /** Aborts on SIGINT, SIGTERM or the parent's exit. */
  readonly signal: AbortSignal;
  readonly ports?: CommandPorts | undefined;
}

/** The implementation of a CLI command. It resolves with the exit code. */
export type CommandHandler<F extends FlagTable> = (invocation: Invocation<F>) => Promise<number>;

export interface Command {
  /** The words that name the command, such as `topic` and `create`. */
  readonly path: readonly [string, ...string[]];
  readonly alias?: string;
  readonly about: string;
  readonly arguments: readonly Argument[];
  readonly flags: FlagTable;
  /** Flags whose environment variable has no command prefix, such as `VARVE_TIMEOUT`. */
  readonly shared: readonly string[];
  /** An example command line for the help, without the leading `varve `. */
  readonly example: string;
  readonly load: () => Promise<CommandHandler<FlagTable>>;
}

interface Definition<F extends FlagTable> extends Omit<Command, "flags" | "load" | "arguments" | "path" | "shared"> {
  /** The command's name, with spaces between its words, as in `topic create`. */
  readonly path: string;
  readonly arguments?: readonly Argument[];
  readonly flags: F;
  readonly shared?: readonly string[];
  readonly load: () => Promise<{ readonly run: CommandHandler<F> }>;
}

/** Defines a command, type-checking its flags against its implementation. */
export function command<F extends FlagTable>({
  load,
  path,
  arguments: args = [],
  shared = [],
  ...rest
}: Definition<F>): Command {
  return {
    ...rest,
    path: path.split(" ") as [string, ...string[]],
    arguments: args,
    shared,
    load: async () => (await load()).run as unknown as CommandHandler<FlagTable>,
  };
}

/** The name of the environment variable that sets a command's flag. */
export function flagVariable({ path, shared, flags }: Command, name: string): string {
  return shared.includes(name) || flags[name]?.isConnection ? variableOf(name) : variableOf(...path, name);
}

/** An invalid command line. */
export class UsageError extends Error {
  override readonly name = "UsageError";
  readonly problems: readonly string[];

  constructor(problems: readonly string[]) {
    super(problems.join("; "));
    this.problems = problems;
  }
}
