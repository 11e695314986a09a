// A virtual host is created while its twin, which has the same topic prefix, comes into use on another node.

import { Management } from "@varve/gateway-exchanges";
import { expect, test, vi } from "vitest";
import { callerOf } from "../../../../../test/sim/scenarios/gateway-world.ts";
import { HostRights } from "../../src/topology/host-rights.ts";
import { inExchangesWorld, type TestClient } from "./world.ts";

test("of two twins that are created at once, one is rejected", () =>
  inExchangesWorld({}, async ({ run, context }) => {
    const [first, second] = await run(
      Promise.all([1, 2].map((id) => Management.open(context(id), callerOf().session))),
    );
    const results = await run(
      Promise.allSettled([first!.virtualHosts.put("shop", {}), second!.virtualHosts.put("/shop", {})]),
    );
    expect(results.map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
  }));

test("a connection that was open before the twin was created declares nothing", () =>
  inExchangesWorld({}, async ({ run, open, context }) => {
    const client = await open(2, { virtualHost: "/shop" });
    const { virtualHosts } = await run(Management.open(context(1), callerOf().session));
    await run(virtualHosts.put("shop", {}));
    await expect(run(client.queue("mail"))).rejects.toThrow("would share the topic prefix 'shop.'");
    await expect(run(client.exchange("orders", "direct"))).rejects.toThrow("would share the topic prefix 'shop.'");
  }));

test("with ACLs enforced, of two twins that come into use at once, one is rejected", () =>
  inExchangesWorld({}, async ({ run, open, context }) => {
    using _enforced = vi.spyOn(HostRights.prototype, "isEnforced", "get").mockReturnValue(true);
    const { virtualHosts } = await run(Management.open(context(1), callerOf().session));
    const uses: ((client: TestClient, host: string, name: string) => Promise<unknown>)[] = [
      (client, _, name) => client.exchange(name, "direct"),
      (client, _, name) => client.queue(name),
      (client, _, name) => client.queue(name, { isExclusive: true, isDurable: false }),
      (_, host) => virtualHosts.put(host, {}),
    ];
    for (const [at, [one, other]] of uses.flatMap((one) => uses.map((other) => [one, other] as const)).entries()) {
      const host = `cart${at}`;
      const [first, second] = [await open(1, { virtualHost: host }), await open(2, { virtualHost: `/${host}` })];
      const results = await run(Promise.allSettled([one(first, host, "a"), other(second, `/${host}`, "b")]));
      const errors = results.flatMap((result) => (result.status === "rejected" ? [result.reason.message] : []));
      expect(errors, host).toEqual([expect.stringContaining("would share the topic prefix")]);
    }
  }));
