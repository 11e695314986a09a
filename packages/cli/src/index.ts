// The CLI as a library: the command tree as data, and the parts of `varve up` that the demo and tests use.

export { type Command, flagVariable } from "./definition/command.ts";
export { usageOf } from "./definition/flags.ts";
export { groups, tree } from "./definition/tree.ts";
export { readSettingsFile } from "./parsing/settings-file.ts";
export { exitCodes } from "./process/exit-codes.ts";
export { CommandError, failureOf, failureText } from "./process/failure.ts";
export { remarkedCommand } from "./terminal/shell-examples.ts";
export { shellWord } from "./terminal/shell-word.ts";
export { grouped, sized } from "./terminal/table.ts";
export { adminCredentials, openSecurity } from "./up/local-security.ts";
export { NodeLines } from "./up/node-lines.ts";
export { curlExample, reachingFlags } from "./up/report.ts";
