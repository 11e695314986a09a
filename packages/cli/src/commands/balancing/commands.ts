// The commands that start and follow the controller's plans.

import { type Command, command } from "../../definition/command.ts";
import { balanceFlags, decommissionFlags } from "./flags.ts";

const shared = ["format", "bootstrap", "timeout"];

export const balancingCommands: readonly Command[] = [
  command({
    path: "cluster balance",
    about: "Even out replicas, bytes and leaders across the brokers",
    flags: balanceFlags,
    shared,
    example: "cluster balance --yes --throttle 50MB",
    load: () => import("./cluster-balance.ts"),
  }),
  command({
    path: "cluster decommission",
    about: "Move all replicas off live or dead brokers, and remove them",
    arguments: [{ usage: "<node...>", about: "The node ids" }],
    flags: decommissionFlags,
    shared,
    example: "cluster decommission 4 5 --throttle 50MB",
    load: () => import("./cluster-decommission.ts"),
  }),
];
