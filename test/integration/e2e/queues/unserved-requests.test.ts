// What a request's timeout says about the topic's servers.

import { expect, test } from "vitest";
import { scenario } from "./fixture.ts";

const timedOut = (text: string) => ({
  code: "REQUEST_TIMED_OUT",
  message: expect.stringContaining(`timed out after 5000 ms; ${text}`),
});
const options = { timeoutMs: 5_000 };

test("a request says that no server is running, before one starts and after it stops, without a longer wait", () =>
  scenario({}, async ({ cluster, varve }) => {
    const startMs = cluster.now();
    await expect(varve.request("jobs", { value: "a" }, options)).rejects.toMatchObject(
      timedOut("no server is running"),
    );
    expect(cluster.now() - startMs).toBeLessThanOrEqual(5_001);
    const server = varve.serve("jobs", () => "reply");
    expect((await varve.request("jobs", { value: "b" }, options)).text()).toBe("reply");
    server.close();
    await server;
    await expect(varve.request("jobs", { value: "c" }, options)).rejects.toMatchObject(
      timedOut("no server is running"),
    );
  }));

test.each(["serve.jobs", "custom"])("a slow server in group %s is not reported as missing", (group) =>
  scenario({}, async ({ varve }) => {
    await varve.serve("jobs", () => new Promise(() => {}), { group }).ready();
    await expect(varve.request("jobs", { value: "a" }, options)).rejects.toMatchObject(
      timedOut(`queue ${group} has a worker`),
    );
  }),
);

test("a user who may not see the servers is not told that there are none", () =>
  scenario({ superUser: { username: "admin", password: "admin-secret" } }, async ({ cluster, varve }) => {
    await varve.serve("jobs", () => new Promise(() => {})).ready();
    await varve.admin.security.createUser("caller", "caller-secret");
    await varve.admin.security.createAcls([
      { principal: "User:caller", operation: "write", resourceType: "topic", resourceName: "jobs" },
      { principal: "User:caller", operation: "read", resourceType: "topic", resourceName: "jobs.replies" },
    ]);
    const caller = await cluster.connect({ auth: { username: "caller", password: "caller-secret" } });
    await expect(caller.request("jobs", { value: "a" }, options)).rejects.toMatchObject(
      timedOut("check that a server is running"),
    );
  }));
