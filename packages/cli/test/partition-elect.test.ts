// `varve partition elect` when the controller's own election comes first.

import { expect, test, vi } from "vitest";
import { listPartitions } from "../src/queries/list-partitions.ts";
import { varve } from "./in-process.ts";

vi.mock("../src/queries/list-partitions.ts", { spy: true });

test("an election that the controller has run since the listing leaves nothing to do", async () => {
  expect(await varve("topic", "create", "t")).toMatchObject({ code: 0 });
  const displaced = { topic: "t", partition: 0, leader: 2, replicas: [1, 2] };
  vi.mocked(listPartitions).mockResolvedValueOnce([displaced] as Awaited<ReturnType<typeof listPartitions>>);
  expect(await varve("partition", "elect", "t", "0")).toEqual({
    code: 0,
    out: "",
    err: expect.stringContaining("nothing to do"),
  });
  expect(listPartitions).toHaveBeenCalledOnce();
});
