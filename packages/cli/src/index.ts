// The CLI as a library: the command tree as data, and the parts of `varve up` that the demo and tests use.

export { groups, tree } from "./commands/tree.ts";
export { adminCredentials, openSecurity } from "./commands/up/local-security.ts";
export { NodeLines } from "./commands/up/node-lines.ts";
export { curlExample, reachingFlags } from "./commands/up/report.ts";
export { type Command, flagVariable } from "./definition/command.ts";
export { usageOf } from "./definition/flags.ts";
export { exitCodes } from "./failures/exit-codes.ts";
export { CommandError, failureOf, failureText } from "./failures/failure.ts";
export { readSettingsFile } from "./parsing/settings-file.ts";
export { remarkedCommand } from "./terminal/shell-examples.ts";
export { shellWord } from "./terminal/shell-word.ts";
export { grouped, sized } from "./terminal/table.ts";
