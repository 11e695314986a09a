// Which waiting copies a crowded outbox keeps.

import { expect, test } from "vitest";
import { backlogShares } from "../src/sns/backlog-shares.ts";

const backlogs = [
  { owner: "bill", copies: 400 },
  { owner: "shop", copies: 20 },
  ...[300, 300, 300].map((copies) => ({ owner: "shop", copies })),
];

test.each([
  [1_320, [400, 20, 300, 300, 300]],
  [900, [400, 20, 160, 160, 160]],
  [400, [200, 20, 60, 60, 60]],
])("with space for %i copies, many subscriptions give their owner no larger share", (copiesMax, kept) => {
  expect(backlogShares(backlogs, copiesMax)).toEqual(kept);
});
