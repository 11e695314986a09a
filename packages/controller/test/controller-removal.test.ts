// A committed removal of a controller is reported as such, so that no broker sends it again.

import { ClusterError } from "@varve/model";
import { expect, test } from "vitest";
import { controllerApi } from "../src/controller-api.ts";

test("a controller that is deposed before it publishes the voters still reports the removal", async () => {
  const deposed = new ClusterError("NOT_CONTROLLER", "node 2 is the leader");
  const loop = { requireActive() {}, submit: () => Promise.reject(deposed) };
  const quorum = { removeMember: async () => true };
  const api = controllerApi(loop, {}, {}, {}, {}, quorum, {}, {});
  expect(await api.removeController(4, new AbortController().signal)).toBe(true);
});
