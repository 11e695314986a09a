// The programs of the part `gray-failures`: one for each fault, and a short run of the tests for false alarms.

import type { Program } from "../../runner/run-program.ts";
import { whyNoNamespaces } from "../cycles/network.ts";
import { faults } from "./faults.ts";

const shared = { countedBy: "last line", skipReason: whyNoNamespaces } as const;

export const grayFailurePrograms: readonly Program[] = [
  // A node in either role also follows two thirds of the partitions.
  ...faults.map(({ name }) => ({
    name: `gray ${name}`,
    args: ["test/system/gray-failures/main.ts", name, "--on", "leader,controller", "--logs"],
    ...shared,
  })),
  { name: "false alarms", args: ["test/system/gray-failures/false-alarms.ts", "--minutes", "1", "--logs"], ...shared },
];
