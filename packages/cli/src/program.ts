// Parses the command line with commander and runs the chosen command. Flags override environment
// variables, which override defaults.

import { type Command as CommanderCommand, CommanderError, Option, Command as Program } from "commander";
import { groups, tree } from "./commands/tree.ts";
import { type Command, type CommandPorts, flagVariable, type Invocation, UsageError } from "./definition/command.ts";
import {
  defaultOf,
  type Flag,
  type FlagTable,
  parseFlag,
  type RawValue,
  usageOf,
  variableOf,
} from "./definition/flags.ts";
import { exitCodes } from "./failures/exit-codes.ts";
import { failureJson, failureOf, failureText } from "./failures/failure.ts";
import { type PathContext, parsePath } from "./parsing/paths.ts";
import type { Output } from "./terminal/output.ts";

export interface ProcessContext {
  readonly output: Output;
  /** Writes to standard error without adding a newline. */
  readonly sayRaw: (text: string) => void;
  readonly environment: ReadonlyMap<string, string>;
  readonly signal: AbortSignal;
  readonly ports?: CommandPorts | undefined;
}

/**
 * Parses the command line, and runs the command.
 * @param words the arguments after the script name.
 * @returns the exit code.
 */
export async function run(words: readonly string[], context: ProcessContext): Promise<number> {
  let exitCode: number = exitCodes.ok.code;
  const program = build(commandsFor(words), context, async (command, args, raw) => {
    exitCode = await invoke(command, args, raw, context);
  });
  try {
    await program.parseAsync(words, { from: "user" });
    return exitCode;
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return error.exitCode === 0 ? exitCodes.ok.code : exitCodes.usage.code;
  }
}

type Action = (command: Command, args: readonly string[], raw: Readonly<Record<string, unknown>>) => Promise<void>;

/**
 * Returns the commands to register with the parser: only the one that `words` names or, if none matches, all of
 * them for help and error messages.
 */
function commandsFor(words: readonly string[]): readonly Command[] {
  const named = tree.find(({ path, alias = "" }) =>
    path.every((word, at) => word === words[at] || (at > 0 && at === path.length - 1 && alias === words[at])),
  );
  return named === undefined ? tree : [named];
}

function build(commands: readonly Command[], { sayRaw, output }: ProcessContext, action: Action): Program {
  const program = new Program("varve");
  const settings = {
    writeOut: (text: string) => output.print(text.trimEnd()),
    writeErr: sayRaw,
    outputError: (text: string, write: (text: string) => void) =>
      write(withoutValues(text).replace(/^error: /, "varve: ")),
  };
  program
    .description("Run, use and administer Varve, a distributed append-only log.")
    .configureOutput(settings)
    .exitOverride()
    .showHelpAfterError("       `varve --help` shows the usage.")
    .option("-V, --version", "Print the version")
    .addHelpText(
      "after",
      "\nExample:\n  varve server & varve topic create numbers && seq 10 | varve produce numbers && varve consume numbers",
    );
  const parents = new Map<string, Program>();
  for (const command of commands) {
    addCommand(groupOf(program, command.path.slice(0, -1), parents), command.path.at(-1)!, command, action);
  }
  return program;
}

/**
 * Removes from a parser's error message the values that may be passwords: that of a mistyped flag, or a surplus
 * argument of `user add`.
 */
function withoutValues(message: string): string {
  return message
    .replace(/^(error: unknown option '--[\w-]*(?:pas|tok|secret)[\w-]*)=.*'/, "$1'")
    .replace(/^(error: too many arguments for '(?:add|passwd)'.*? got \d+): .*\./s, "$1.");
}

/** Returns the parser's node for a command group such as `topic`, adding it and its parents if they are missing. */
function groupOf(program: Program, words: readonly string[], parents: Map<string, Program>): Program {
  const name = words.join(" ");
  const known = name === "" ? program : parents.get(name);
  if (known !== undefined) return known;
  const above = groupOf(program, words.slice(0, -1), parents);
  const parent = above.command(words.at(-1)!).description(groups[name]!).helpCommand(false);
  const first = tree.find(({ path }) => path.join(" ").startsWith(`${name} `))!;
  parent.addHelpText("after", `\nExample:\n  varve ${first.example}`);
  parents.set(name, parent);
  return parent;
}

function addCommand(parent: Program, name: string, command: Command, action: Action): void {
  const words = command.path.join(" ");
  const added: CommanderCommand = parent.command(name).description(command.about);
  if (command.alias !== undefined) added.alias(command.alias);
  for (const { usage, about } of command.arguments) added.argument(usage, about);
  for (const [flagName, flag] of Object.entries(command.flags)) {
    const defaultValue = defaultOf(flag);
    const showsDefault =
      defaultValue !== undefined &&
      defaultValue !== false &&
      !(Array.isArray(defaultValue) && defaultValue.length === 0);
    const about = `${flag.about} (${showsDefault ? `default ${String(defaultValue)}, ` : ""}env ${flagVariable(command, flagName)})`;
    const option = new Option(usageOf(flagName, flag), about);
    if (flag.kind !== "switch") option.argParser((text: string, all: string[] = []) => [...all, text]);
    added.addOption(flag.isConnection ? option.helpGroup("Connection options:") : option);
  }
  for (const name of secretNames(command)) added.addOption(new Option(`--${name} [secret]`).hideHelp());
  added
    .addHelpText("after", `\nExample:\n  varve ${command.example}`)
    .showHelpAfterError(`       \`varve ${words} --help\` shows the usage.`)
    .action(async (...given: unknown[]) => {
      const args = given.slice(0, command.arguments.length).flat() as (string | undefined)[];
      await action(
        command,
        args.filter((argument) => argument !== undefined),
        added.opts(),
      );
    });
}

/** The secrets that the command reads from a file: `password` for --password-file. */
function secretNames({ flags }: Command): readonly string[] {
  return ["password", "token", "new-password"].filter((name) => `${name}-file` in flags);
}

/**
 * Rejects a password or token that was given directly as a flag's value.
 * @throws {UsageError}
 */
function rejectSecrets(command: Command, raw: Readonly<Record<string, unknown>>): void {
  const name = secretNames(command).find((secret) => raw[camelCase(secret)] !== undefined);
  if (name === undefined) return;
  const variable = name === "new-password" ? "" : ` or set ${variableOf(name)}`;
  throw new UsageError([
    `there is no --${name}, because other processes can read a command line; use --${name}-file${variable}`,
  ]);
}

async function invoke(
  command: Command,
  args: readonly string[],
  raw: Readonly<Record<string, unknown>>,
  context: ProcessContext,
): Promise<number> {
  const words = command.path.join(" ");
  const { output, sayRaw, environment, signal, ports } = context;
  const say = (line: string) => sayRaw(`${line}\n`);
  let isJson = [raw.format].flat().at(-1) === "json";
  try {
    rejectSecrets(command, raw);
    const { flags, sources } = readFlags(command, raw, { environment, say });
    isJson = flags.format === "json";
    const runCommand = await command.load();
    return await runCommand({
      args: args.map((text, at) =>
        command.arguments[at]?.isPath ? parsePath("the path", text, { environment, say }) : text,
      ),
      flags: flags as Invocation<FlagTable>["flags"],
      sources,
      output,
      say,
      environment: environmentOf(command, environment),
      signal,
      ports,
    });
  } catch (error) {
    const failure = failureOf(error, words);
    // Do not report errors that the interruption caused.
    const isAbort = error === signal.reason || (error instanceof Error && error.name === "AbortError");
    if (signal.aborted && (isAbort || failure !== undefined)) return exitCodes.interrupted.code;
    if (failure === undefined) throw error;
    say(isJson ? failureJson(failure) : failureText(failure));
    return failure.exitCode;
  }
}

interface ParsedFlags extends Pick<Invocation<FlagTable>, "sources"> {
  readonly flags: Readonly<Record<string, unknown>>;
}

/**
 * Parses a command's flags, from the command line and from environment variables.
 * @throws {UsageError} with every problem.
 */
function readFlags(command: Command, raw: Readonly<Record<string, unknown>>, context: PathContext): ParsedFlags {
  const values: Record<string, unknown> = {};
  const sources = new Map<string, "flag" | "environment">();
  const problems: string[] = [];
  for (const [name, flag] of Object.entries(command.flags)) {
    const fromArguments = mergeRepeats(name, flag, raw[camelCase(name)] as RawValue | undefined, context.say);
    if (flag.setting !== undefined) {
      values[name] = fromArguments;
      continue;
    }
    const variable = flagVariable(command, name);
    const text = fromArguments ?? context.environment.get(variable);
    if (text === undefined || (flag.isConnection && fromArguments === undefined && text === "")) {
      values[name] = defaultOf(flag);
      continue;
    }
    sources.set(name, fromArguments === undefined ? "environment" : "flag");
    const source = fromArguments === undefined ? variable : `--${name}`;
    const parsed = parseFlag(source, flag, flag.isPath ? parsePath(source, String(text), context) : text);
    if ("problem" in parsed) problems.push(parsed.problem);
    else values[name] = parsed.value;
  }
  if (problems.length > 0) throw new UsageError(problems);
  return { flags: values, sources };
}

/**
 * Resolves a flag that was given more than once. A list is joined. A flag with a single value takes the last, so
 * that a command line can override a shell alias.
 */
function mergeRepeats(
  name: string,
  flag: Flag,
  raw: RawValue | undefined,
  say: (line: string) => void,
): RawValue | undefined {
  if (typeof raw !== "object" || (flag.kind === "text" && flag.many)) return raw;
  if (flag.isList) return raw.join(",");
  if (new Set(raw).size > 1) say(`varve: warning: --${name} is given ${raw.length} times; only the last value counts`);
  return raw.at(-1);
}

/** Drops the variables of other commands, because the server rejects unknown `VARVE_` variables. */
function environmentOf(command: Command, environment: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const own = variablesOf(command);
  const others = new Set(tree.filter((other) => other !== command).flatMap((other) => [...variablesOf(other)]));
  return new Map([...environment].filter(([name]) => own.has(name) || !others.has(name)));
}

function variablesOf(command: Command): ReadonlySet<string> {
  return new Set(Object.keys(command.flags).map((name) => flagVariable(command, name)));
}

/** The key under which commander stores a flag. */
function camelCase(name: string): string {
  return name.replaceAll(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
