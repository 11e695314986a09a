// Writes `varve` command lines for a POSIX shell.

type FlagValue = string | number | boolean | undefined | readonly string[];

export interface Command {
  /** The words of the `varve` subcommand, such as `topic create`. */
  readonly path: string;
  readonly args?: readonly string[];
  /** The command's flags by long name. A list repeats the flag; undefined, empty and false leave it out. */
  readonly flags?: Readonly<Record<string, FlagValue>>;
  /** One line for standard input. */
  readonly input?: string;
}

/**
 * Formats a command for a shell.
 * @throws if a word contains a control character other than a line feed.
 */
export function commandLine({ path, args = [], flags = {}, input }: Command): string {
  const flagWords = Object.entries(flags).flatMap(([name, value]) => {
    if (value === undefined || value === "" || value === false) return [];
    return value === true ? [`--${name}`] : [value].flat().flatMap((one) => [`--${name}`, String(one)]);
  });
  // A name may start with a dash.
  const words = args.some((arg) => arg.startsWith("-")) ? [...flagWords, "--", ...args] : [...args, ...flagWords];
  const line = ["varve", path, ...words.map(quoted)].join(" ");
  return input === undefined ? line : `printf '%s\\n' ${quoted(input)} | ${line}`;
}

function quoted(word: string): string {
  // A terminal acts on a pasted control character even between quotes.
  if (/(?!\n)\p{Cc}/u.test(word)) throw new Error("the command would contain a control character");
  return /^[\w@+:,./-][\w@%+=:,./-]*$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/**
 * Converts a position from the API's syntax to the CLI's: offset `42` becomes `@42`. Longer numbers are times in
 * both.
 */
export function cliPosition(position: string | undefined): string | undefined {
  return position?.replace(/^\d{1,9}$/, "@$&");
}
