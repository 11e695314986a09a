// The names of members and workers.

import { expect, test } from "vitest";
import { withNames } from "../src/page/text/member-name.ts";

test("members that share a client id, or have none, get the end of their member id", () => {
  const members = [
    { memberId: "id-aaaaaa", clientId: "varve" },
    { memberId: "id-bbbbbb", clientId: "varve" },
    { memberId: "id-cccccc", clientId: "billing-1" },
    { memberId: "id-dddddd", clientId: "" },
  ];
  expect(withNames(members).map(({ clientId }) => clientId)).toEqual([
    "varve-aaaaaa",
    "varve-bbbbbb",
    "billing-1",
    "member-dddddd",
  ]);
});
