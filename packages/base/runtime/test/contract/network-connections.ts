// Contract tests for what a listener's owner sees of connections and credentials.

import { expect, test } from "vitest";
import type { IncomingConnection } from "../../src/network.ts";
import { methods, NetworkHarness, type NetworkStage } from "./network-harness.ts";
import type { Rig } from "./rig.ts";

export function connectionsContract(run: Rig<NetworkStage>): void {
  test("streams show their connection and authorization, and the owner can close the connection", () =>
    run(async (stage, clock) => {
      const harness = new NetworkHarness(stage, clock);
      const connections: IncomingConnection[] = [];
      let closes = 0;
      const onConnection = (connection: IncomingConnection) => {
        connections.push(connection);
        return { isAuthenticated: true, closed: () => void closes++ };
      };
      const listener = await harness.listen(undefined, { onConnection });
      const client = harness.connect(listener.address);
      const [anonymous, first] = await harness.pair(client);
      const bearer = harness.open(client, methods.call, "Bearer abc");
      await harness.until("the second stream", () => harness.accepted.length === 2);
      const second = harness.accepted[1]!;
      expect([first.stream.authorization, second.stream.authorization]).toEqual([undefined, "Bearer abc"]);
      expect(connections).toHaveLength(1);
      for (const { stream } of [first, second]) expect(stream.connection).toBe(connections[0]);

      second.do((stream) => stream.finish({ status: "UNAUTHENTICATED", message: "bad token" }));
      first.do((stream) => stream.connection.close());
      expect(closes).toBe(0);
      await harness.until(
        "the connection closes",
        () => closes > 0 && anonymous.status !== undefined && bearer.status !== undefined,
      );
      expect([anonymous.status?.status, bearer.status?.status]).toEqual(["UNAVAILABLE", "UNAUTHENTICATED"]);
      await harness.finish();
      expect(closes).toBe(1);
    }));
}
