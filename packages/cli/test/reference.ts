// Renders docs/cli.md from the command tree.

import { exitCodes as serverExitCodes } from "@varve/server";
import { type Command, flagVariable } from "../src/definition/command.ts";
import { defaultOf, type Flag, usageOf } from "../src/definition/flags.ts";
import { tree } from "../src/definition/tree.ts";
import { exitCodes } from "../src/process/exit-codes.ts";

const intro = `# The command line

In a clone, run \`npm run -s varve -- COMMAND …\` for \`varve COMMAND …\`. This page is generated from the command definitions.

- Data goes to standard output, everything else (progress, summaries, logs, errors) to standard error.
- Every command takes \`--format json\`, which has everything that the text shows. \`consume\` and \`log dump\` write one JSON object per line,
  the others one value. With \`--format json\` an error is a JSON object too: \`{"error":{"code","message","help"}}\`;
  unknown flags, missing arguments and most errors of \`varve server\` are plain text.
- A flag overrides its environment variable, which overrides the default. See [sizes, durations and paths](input.md#sizes-durations-and-paths).
- Repeating \`--bootstrap\` adds addresses. A flag that takes one value keeps the last and warns.
- Bytes that are not UTF-8 are \`{"b64": "…"}\` in JSON, in both directions.
- On a terminal, \`varve up\` prints log lines as node, time, level, message and fields, with control characters escaped.
  \`NO_COLOR\` turns colours off. In a pipe or a file, each is the node's label followed by JSON.
- Destructive commands print what they would do, and do it with \`--yes\`.

## Positions

\`consume\`, \`group seek\` and \`replay\` take the same positions. Each applies to every selected partition.

| position | meaning |
|---|---|
| \`start\`, \`end\` | the first retained record; after the last committed one |
| \`@42\` | an offset |
| \`2026-05-01\`, \`2026-05-01T12:00:00+02:00\`, \`"2026-05-01 12:00 UTC"\` | a time, in UTC unless it names a zone |
| \`1777636800000\` | milliseconds since the Unix epoch |
| \`now\`, \`-2h\`, \`-1h30m\` | a time relative to now; the units are \`ms\`, \`s\`, \`m\`, \`h\`, \`d\`, \`w\` |

A time stands for the first record at or after it, or the end if there is none. It is not a filter: where timestamps are out of order, use
[\`--where\`](replay.md#filters).

## Lines and records

[Input files](input.md) describes what \`produce\` reads and how to resume it. \`consume --format\` writes:

| format | output |
|---|---|
| \`text\` | each value and a newline |
| \`exact\` | the values with nothing between them |
| \`json\` | one object per line with \`topic\`, \`partition\`, \`offset\`, \`timestamp\`, \`key\`, \`value\` and \`headers\` |

A terminal shows control characters escaped, as in \`\\u001b\`. A pipe or a file gets every byte. Both commands continue across broker
restarts and name any address that they cannot reach.`;

function code(text: string): string {
  return `\`${text.replaceAll("|", "\\|")}\``;
}

function flagTable(command: Command, isListed: (flag: Flag) => boolean): string {
  const lines = ["| flag | default | variable | description |", "|---|---|---|---|"];
  for (const [name, flag] of Object.entries(command.flags).filter(([, flag]) => isListed(flag))) {
    const defaultValue = defaultOf(flag);
    const shown = defaultValue === undefined || defaultValue === false || Array.isArray(defaultValue) ? "" : code(String(defaultValue));
    lines.push(`| ${code(usageOf(name, flag))} | ${shown} | ${code(flagVariable(command, name))} | ${flag.about.replaceAll("|", "\\|")} |`);
  }
  return lines.join("\n");
}

function connecting(): string {
  const flags = flagTable(tree.find(({ flags }) => flags.profile?.isConnection)!, (flag) => flag.isConnection === true);
  return `## Connecting

Every command that talks to a cluster takes \`--bootstrap\` and these flags. A flag overrides its variable, which overrides the profile.

${flags}

- Passwords and tokens are never arguments. \`--user\` without a password prompts on the terminal, also when standard input is a pipe.
- A password or token file is UTF-8, or UTF-16 with a byte order mark. The mark and one trailing line ending are dropped; spaces count.
- A user, token or client certificate given by a flag or variable replaces the profile's login.

### Profiles

\`varve profile add\` saves connection flags under a name, and \`varve profile use\` makes that profile the current one. Profiles are kept with mode
0600 in \`VARVE_PROFILES_FILE\`, or else in \`varve/profiles.json\` under \`XDG_CONFIG_HOME\`, \`~/.config\` or, on Windows, \`APPDATA\`.

If \`--bootstrap\` or \`VARVE_BOOTSTRAP\` names a broker that the current profile does not list, the profile is ignored, so its credentials
do not reach another cluster. \`--profile\` applies it regardless; \`VARVE_PROFILE\` does so for \`VARVE_BOOTSTRAP\` only.`;
}

function section(command: Command): string {
  const { path, alias, about, arguments: args, flags, example } = command;
  const words = path.join(" ");
  const aka = alias === undefined ? "" : ` (also \`${[...path.slice(0, -1), alias].join(" ")}\`)`;
  const lines = [`## varve ${words}`, "", `${about}${aka}.`, "", "```sh", `varve ${example}`, "```", ""];
  for (const { usage, about: what } of args) lines.push(`- \`${usage}\`: ${what}`);
  if (args.length > 0) lines.push("");
  const own = Object.entries(flags).filter(([, { setting }]) => setting === undefined);
  lines.push(flagTable(command, (flag) => flag.setting === undefined && !flag.isConnection));
  if (own.some(([, flag]) => flag.isConnection)) lines.push("", "It also takes the [connection flags](#connecting).");
  if (own.length < Object.keys(flags).length) lines.push("", "Each [server setting](settings.md#server) is also a flag.");
  return lines.join("\n");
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
  const exits = `## Exit codes\n\n${exitTable()}\n\n\`varve server\` has [codes of its own](operations.md#exit-codes). [Errors](errors.md) maps error codes to exit codes.`;
  return `${[intro, connecting(), ...tree.map(section), exits].join("\n\n")}\n`;
}
