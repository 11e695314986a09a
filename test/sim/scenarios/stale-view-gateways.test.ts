// A node that loses its peers disconnects its gateways' clients once, and serves those that return.

import { expect, test } from "vitest";
import { amqp10 } from "../../../packages/gateways/amqp/test/v10/driver.ts";
import { amqp091 } from "../../../packages/gateways/amqp/test/v091/driver.ts";
import { redis } from "../../../packages/gateways/redis/test/driver.ts";
import { Stage } from "../../support/protocols/stage.ts";

const stage = await Stage.start(3, {}, ["amqp", "redis"]);

test("the last node after a power loss tells AMQP clients why it closes, and later accepts logins again", async () => {
  const [v091, v10] = [await stage.publisher(amqp091), await stage.publisher(amqp10)];
  stage.world.network.partition(["n1"], ["n2"], ["n3"]);
  await stage.world.runFor(7_000);
  expect(v091).toMatchObject({ isClosed: true, errors: [expect.stringMatching(/^320 .*reaches no majority/)] });
  expect(v10).toMatchObject({
    isClosed: true,
    errors: [expect.stringMatching(/^amqp:connection:forced .*reaches no majority/)],
  });

  await stage.world.runFor(10_000);
  // An AMQP 0-9-1 login reads the catalog, which needs a controller.
  const returned = await stage.publisher(redis);
  await stage.world.runFor(15_000);
  expect(returned).toMatchObject({ isClosed: false, errors: [] });
});
