// The programs of the parts `gray-failures` and `more-gray-failures`. A node in either of their roles also
// follows two thirds of the partitions, so neither runs the role `follower`.

import type { Program } from "../../runner/run-program.ts";
import { whyNoLibrdkafka } from "../cycles/librdkafka.ts";
import { whyNoNamespaces } from "../cycles/network.ts";
import { faults, type Role } from "./faults.ts";

/** By fault, the nodes that run the latest release. Node 1 is sick, and node 3 is the active controller. */
const olderNodes = { "one-way": "1,2", "cut-off": "2", "stalled-disk": "3" };

/** Each fault in its harder role, the stories of several steps, and three faults in the middle of an upgrade. */
export const grayFailurePrograms: readonly Program[] = [
  ...faults.map(({ name }) => trial(name, rolesOf(name)[0])),
  program("gray stories", "stories.ts"),
  ...Object.entries(olderNodes).map(([name, ids]) =>
    program(`gray ${name} in an upgrade`, "main.ts", name, "--older", ids),
  ),
];

/** Each fault in its other role, and a minute of each test for false alarms. */
export const moreGrayFailurePrograms: readonly Program[] = [
  ...faults.map(({ name }) => trial(name, rolesOf(name)[1])),
  program("false alarms", "false-alarms.ts", "--minutes", "1"),
];

/** The harder role first. A sick controller must also hand over, but a cut link to it simply ends in fencing. */
function rolesOf(fault: string): readonly [Role, Role] {
  return fault === "cut-link" ? ["leader", "controller"] : ["controller", "leader"];
}

function trial(fault: string, role: Role): Program {
  return program(`gray ${fault} on a ${role}`, "main.ts", fault, "--on", role);
}

function program(name: string, script: string, ...args: readonly string[]): Program {
  return {
    name,
    args: [`test/system/gray-failures/${script}`, ...args, "--logs"],
    countedBy: "last line",
    skipReason: () => whyNoNamespaces() ?? whyNoLibrdkafka(),
  };
}
