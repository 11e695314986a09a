// Renders docs/reference/cli.md from the command tree.

import { withUnit } from "@varve/model";
import { exitCodes as serverExitCodes } from "@varve/server";
import { tree } from "../src/commands/tree.ts";
import type { Command } from "../src/definition/command.ts";
import { defaultOf, type Flag, usageOf } from "../src/definition/flags.ts";
import { exitCodes } from "../src/failures/exit-codes.ts";

const conventions = `## Common flags

- \`--format <text|json>\`: every command takes it, and JSON has everything that the text shows. \`consume\` and \`log dump\` write one object
  per line, the others one value; a record has \`topic\`, \`partition\`, \`offset\`, \`timestamp\`, \`key\`, \`value\` and \`headers\`.
  An error is \`{"error":{"code","message","help"}}\`, but unknown flags, missing arguments and most errors
  of \`varve server\` stay plain text. Bytes that are not UTF-8 are \`{"b64": "…"}\`, in both directions.
- \`--yes\`: a destructive command prints its plan, and acts only with this flag. Most also take \`--dry-run\`, which overrides it.
- A flag overrides its variable, which overrides the profile and the default. The variable is \`VARVE_\`, the command and the flag, as in
  \`VARVE_TOPIC_CREATE_PARTITIONS\`. \`--format\`, the connection flags, and \`--config\` and the settings of \`varve server\` omit the command.
- A flag that takes one value keeps the last and warns. See also [sizes, durations and paths](../input.md#sizes-durations-and-paths).
- Data goes to standard output, everything else to standard error. A terminal shows control characters escaped, and \`NO_COLOR\` turns
  colours off. A pipe or a file gets every byte, and from \`varve up\` each node's label followed by its JSON log line.

## Positions

\`consume\`, \`group seek\` and \`replay\` take the same positions. Each applies to every selected partition.

| Position | Meaning |
|---|---|
| \`start\`, \`end\` | The first retained record; after the last committed one |
| \`@42\` | An offset. PowerShell needs it in quotes. |
| \`0:17,2:40\`, \`3:@30\` | An offset for each listed partition, in \`consume\` and \`replay\`. Only these partitions are read. |
| \`2026-05-01\`, \`2026-05-01T12:00:00+02:00\`, \`2026-05-01 12:00 UTC+02:00\`, \`1777636800000\` | A time, in UTC unless it names a zone, or in Unix milliseconds |
| \`now\`, \`-2h\`, \`-1h30m\`, \`5 min ago\` | A time relative to now, in \`ms\`, \`s\`, \`m\`, \`h\`, \`d\` or \`w\` |

A time stands for the first record at or after it, or the end if there is none. Without a group, two times select
[exactly the records whose timestamps are between them](time-ranges.md).`;

const commandsIntro =
  "Each command is shown by example, and each flag is described where it first occurs. `ls`, `desc` and `rm` are short for `list`, `describe` and `remove`.";

const connectionFlags = Object.entries(tree.find(({ flags }) => flags.profile?.isConnection)!.flags).filter(
  ([name, flag]) => flag.isConnection || name === "bootstrap" || name === "timeout",
);

const connecting = `## Connecting

Every command that talks to a cluster takes these flags. Repeating \`--bootstrap\` adds addresses.

${connectionFlags.map(([name, flag]) => flagLine(name, flag)).join("\n")}

Passwords and tokens are never arguments; the prompt works also when standard input is a pipe. Their files are UTF-8, or UTF-16 with a
byte order mark. The mark and one trailing line ending are dropped; spaces count.

### Profiles

A profile saves connection flags under a name. Profiles are kept with mode 0600 in \`VARVE_PROFILES_FILE\`, or else in \`varve/profiles.json\`
under \`XDG_CONFIG_HOME\`, \`~/.config\` or \`APPDATA\`. A login given by a flag or variable replaces the profile's.

If \`--bootstrap\` or its variable names a broker that the current profile does not list, the profile is ignored, so its credentials
do not reach another cluster. \`--profile\` applies it regardless; \`VARVE_PROFILE\` does so for \`VARVE_BOOTSTRAP\` only.`;

function flagLine(name: string, flag: Flag): string {
  const value = defaultOf(flag);
  const shown = typeof value === "number" ? withUnit(flag.kind, value) : typeof value === "string" ? value : undefined;
  return `- \`${usageOf(name, flag)}\`: ${flag.about}${shown === undefined ? "" : ` (default \`${shown}\`)`}`;
}

const commandsByWord = Map.groupBy(tree, ({ path }) => path[0]);

function index(): string {
  return [...commandsByWord.keys()].map((word) => `[${word}](#varve-${word})`).join(" · ");
}

/** Whether "Common flags" or "Connecting" describes the flag. */
function isCommon(name: string, flag: Flag): boolean {
  if (name === "format") return usageOf(name, flag) === "--format <text|json>";
  return flag.setting !== undefined || connectionFlags.some((entry) => flagLine(...entry) === flagLine(name, flag));
}

function flagLines({ flags }: Command): string[] {
  return Object.entries(flags).flatMap((entry) => (isCommon(...entry) ? [] : flagLine(...entry)));
}

/** The nearest earlier command that has many flags, all of which this one takes too. */
function baseOf(command: Command): Command | undefined {
  const own = flagLines(command);
  return tree
    .slice(0, tree.indexOf(command))
    .findLast((other) => flagLines(other).length > 5 && flagLines(other).every((line) => own.includes(line)));
}

/**
 * Renders a command as a list item.
 * @param described the lines that earlier commands have; such a flag is only named.
 */
function commandItem(command: Command, described: Set<string>): string {
  const { path, about, arguments: args, flags, example } = command;
  const base = baseOf(command);
  const lines: string[] = [];
  const repeated: string[] = [];
  const describeOnce = (name: string, line: string) => {
    if (!described.has(line)) lines.push(line);
    else if (!name.startsWith("<")) repeated.push(name);
    described.add(line);
  };
  // The example shows what a plain name or id is.
  for (const { usage, about: what } of args.filter(
    ({ about: what }) => !/^The [\w ]*\b(name|id)s?\b[\w ']*$/.test(what),
  )) {
    describeOnce(usage, `- \`${usage}\`: ${what}`);
  }
  for (const [name, flag] of Object.entries(flags).filter(
    (entry) => !isCommon(...entry) && base?.flags[entry[0]] === undefined,
  )) {
    if (name !== "yes" && name !== "dry-run") describeOnce(`--${name}`, flagLine(name, flag));
    else if (name === "yes" ? !example.includes("--yes") : flags.yes === undefined) repeated.push(`--${name}`);
  }
  if (Object.values(flags).some(({ setting }) => setting !== undefined))
    lines.push("- Each [server setting](settings.md#server)");
  if (path.join(" ") === "profile add") lines.push("- The [connection flags](#connecting)");
  const others = [
    base && `the flags of \`${base.path.join(" ")}\``,
    repeated.length > 0 && `\`${repeated.join(" ")}\``,
  ].filter(Boolean);
  const also = others.length === 0 ? "" : `. Also takes ${others.join(" and ")}.`;
  return [`- \`varve ${example}\`: ${about}${also}`, ...lines].join("\n  ");
}

function commandSections(): string[] {
  const described = new Set<string>();
  return [...commandsByWord].map(
    ([word, commands]) =>
      `### varve ${word}\n\n${commands.map((command) => commandItem(command, described)).join("\n")}`,
  );
}

/** The exit codes of the commands, as a table. */
function exitTable(): string {
  const rows = Object.values(exitCodes).map(({ code: number, about }) => `| ${number} | ${about} |`);
  return ["| code | |", "|---|---|", ...rows].join("\n");
}

/** The server's exit codes, as a table. */
export function serverExitTable(): string {
  const rows = Object.values(serverExitCodes).map(({ code: number, about }) => `| ${number} | ${about} |`);
  return ["| code | |", "|---|---|", ...rows].join("\n");
}

export function referencePage(): string {
  const exits = `## Exit codes\n\n${exitTable()}\n\n\`varve server\` has [codes of its own](../operations.md#exit-codes). [Errors](errors.md) maps error codes to exit codes.`;
  const intro =
    "# The command line\n\nIn a clone, run `npm run -s varve -- COMMAND`. This page is generated from the same definitions as `--help`.";
  return `${[intro, index(), conventions, connecting, "## Commands", commandsIntro, ...commandSections(), exits].join("\n\n")}\n`;
}
