// For whoever is no command: the command tree as data (the reference page, tests), and a cluster on this machine (`npm start`, tests that kill its
// nodes).

export { type Command, flagVariable } from "./command.ts";
export { exitCodes } from "./exit-codes.ts";
export { CommandError, failureOf, failureText } from "./failure.ts";
export { usageOf } from "./flags.ts";
export { type LocalLayout, type LocalNode, nodeFolder } from "./local-cluster/layout.ts";
export { LocalCluster, type LocalClusterOptions } from "./local-cluster/local-cluster.ts";
export { NodeLines } from "./local-cluster/node-lines.ts";
export type { NodeEvent, NodeState } from "./supervisor/kept-node.ts";
export type { Program } from "./supervisor/node-process.ts";
export { type NodeArguments, NodeDownError, Supervisor } from "./supervisor/supervisor.ts";
export { grouped, sized } from "./table.ts";
export { groups, tree } from "./tree.ts";
