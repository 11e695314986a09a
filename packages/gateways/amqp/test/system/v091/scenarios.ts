// AMQP 0-9-1 with amqplib and pika. docs/reference/amqp.md lists the differences from RabbitMQ.

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Subprocess } from "../../../../../../test/peers/subprocess.ts";
import { testConsuming } from "./consuming.ts";
import { testDeclaring } from "./declaring.ts";
import { testPublishing } from "./publishing.ts";
import { scenariosOf } from "./scene.ts";
import type { Server } from "./servers.ts";

const python = process.env.VARVE_TEST_PYTHON ?? "python3";
const lacksPika = process.env.CI === undefined && spawnSync(python, ["-c", "import pika"]).status !== 0;

export function testAmqp091(server: Server): void {
  const scenario = scenariosOf(server);
  testPublishing(scenario);
  testConsuming(scenario);
  testDeclaring(scenario);

  test.skipIf(lacksPika).concurrent("pika: confirms, returns, transactions and flow", async () => {
    await using script = new Subprocess(python, [join(import.meta.dirname, "pika_scenarios.py"), ...server.urls]);
    expect(JSON.parse(await script.output())).toEqual({
      returned: ["lost"],
      consumed: ["first", true],
      beforeCommit: 0,
      afterCommit: 2,
      afterRolledBackAck: ["two", true, 0],
      confirmToTx: ["ChannelClosedByBroker", 406, "PRECONDITION_FAILED - cannot switch from confirm to tx mode"],
      commitWithoutTx: ["ChannelClosedByBroker", 406, "PRECONDITION_FAILED - channel is not transactional"],
      prefetchSize: ["ConnectionClosedByBroker", 540, "NOT_IMPLEMENTED - prefetch_size!=0 (1)"],
      // RabbitMQ cannot pause a channel.
      ...(server.isVarve
        ? { flow: null, whilePaused: [], afterPause: ["last"] }
        : { flow: ["ConnectionClosedByBroker", 540, "NOT_IMPLEMENTED - active=false"] }),
    });
  });
}
