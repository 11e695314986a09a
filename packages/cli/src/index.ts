// The CLI as a library: the command tree as data, and the local cluster with its supervisor.

export { type Command, flagVariable } from "./definition/command.ts";
export { usageOf } from "./definition/flags.ts";
export { groups, tree } from "./definition/tree.ts";
export { type LocalLayout, type LocalNode, nodeFolder } from "./local-cluster/layout.ts";
export { LocalCluster, type LocalClusterOptions } from "./local-cluster/local-cluster.ts";
export { NodeLines } from "./local-cluster/node-lines.ts";
export { curlExample, reachingFlags } from "./local-cluster/report.ts";
export { adminFlags } from "./local-cluster/security-files.ts";
export { readSettingsFile } from "./parsing/settings-file.ts";
export { exitCodes } from "./process/exit-codes.ts";
export { CommandError, failureOf, failureText } from "./process/failure.ts";
export type { Program } from "./supervisor/node-process.ts";
export type { NodeEvent, NodeState } from "./supervisor/supervised-node.ts";
export { type NodeArguments, NodeDownError, Supervisor } from "./supervisor/supervisor.ts";
export { shellWord } from "./terminal/shell-word.ts";
export { grouped, sized } from "./terminal/table.ts";
