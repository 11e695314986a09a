// How `varve up` prints its nodes' log lines.

import { expect, test } from "vitest";
import { NodeLines } from "../src/commands/up/node-lines.ts";

const layout = {
  clusterId: "Jq5m0Xw2TzG7bY4cKs9dLA",
  nodes: [{ nodeId: 1, roles: ["broker"], ports: { http: 9644 } }],
} as const;
const text = "\u001b[33mwarn \u001b[0m rejected client=\u001b[2J\u001b[8m\r\u202e";
const escaped = "rejected client=\\u001b[2J\\u001b[8m\\u000d\\u202e";

test.each([
  [
    "a terminal gets colours and escaped control characters",
    true,
    true,
    `\u001b[36mn1 │\u001b[39m \u001b[33mwarn \u001b[0m ${escaped}`,
  ],
  ["a terminal without colours gets no escape sequences", false, true, `n1 │ warn  ${escaped}`],
  ["a pipe gets the line unchanged", false, false, `n1 │ ${text}`],
])("%s", (_, isColoured, isTerminal, expected) => {
  const printed: string[] = [];
  new NodeLines(layout, isColoured, (line) => printed.push(line), isTerminal).tell(1, { kind: "line", text });
  expect(printed).toEqual([expected]);
});
