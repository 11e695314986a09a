// Push subscriptions, against an endpoint in the simulation.

import { Buffer } from "node:buffer";
import { type HttpPostRequest, untilAborted } from "@varve/runtime";
import { expect, test } from "vitest";
import { numbered } from "../../../../../test/support/protocols/stage.ts";
import { type Fields, subscriptionOf } from "../driver.ts";
import { idOf, type Scene } from "./scene.ts";

const pushEndpoint = "https://hooks.test/orders?token=1";
const never = new Promise<number>(() => {});

export function pushScenarios(scene: Scene): void {
  const { stage } = scene;

  function serve(respond: (count: number) => number | Promise<number>) {
    const requests: (HttpPostRequest & { text: string })[] = [];
    stage.post = (request, signal) => {
      const count = requests.push({ ...request, text: Buffer.from(request.body).toString() });
      return untilAborted(Promise.resolve(respond(count)), signal);
    };
    return requests;
  }

  const pushing = (texts: string[], config: Fields, fields?: Fields, message?: Fields) =>
    scene.backlog(texts, { pushConfig: { pushEndpoint, ...config }, ...fields }, message);

  test("a redirect, an error and a timeout are retried, in the order of the key", async () => {
    const requests = serve((count) => [302, 500, never][count - 1] ?? 204);
    const fields = { ackDeadlineSeconds: 1, enableMessageOrdering: true };
    const { subscription } = await pushing(["a", "b"], {}, fields, { orderingKey: "k", attributes: { x: "y" } });
    await scene.pass(10_000);
    const bodies = requests.map(({ text }) => JSON.parse(text));
    expect(bodies.map(({ message }) => atob(message.data))).toEqual(["a", "a", "a", "a", "b"]);
    expect(bodies[0]).toMatchObject({ subscription, message: { attributes: { x: "y" }, orderingKey: "k" } });
    expect(requests[0]).toMatchObject({ url: pushEndpoint, headers: { "content-type": "application/json" } });
  });

  test("an unwrapped message has its attributes as headers, except those that steer the request", async () => {
    const requests = serve(() => 200);
    const attributes = { Color: "red", host: "other", "content-length": "0", broken: "a\r\nb: c" };
    const { subscription } = await pushing(["raw"], { noWrapper: { writeMetadata: true } }, {}, { attributes });
    await stage.until(() => requests.length > 0);
    expect(requests[0]!.text).toBe("raw");
    expect(requests[0]!.headers).toEqual({
      "user-agent": "varve",
      color: "red",
      "x-goog-pubsub-subscription-name": subscription,
      "x-goog-pubsub-message-id": "100000",
      "x-goog-pubsub-publish-time": expect.stringMatching(/Z$/),
    });
  });

  test("a failing endpoint gets few requests, and a pull takes over once push is turned off", async () => {
    const requests = serve(() => 503);
    const { subscription } = await pushing(numbered(50), {});
    await scene.pass(10_000);
    expect(requests.length).toBeGreaterThan(3);
    expect(requests.length).toBeLessThan(100);
    await scene.call("ModifyPushConfig", { subscription, pushConfig: {} });
    await scene.pass(9_000);
    expect(await scene.take(subscription)).toHaveLength(50);
  });

  test("a node pushes nothing for as long as a throttling endpoint asks", async () => {
    const requests = serve((count) => {
      requests[count - 1]!.onRetryAfter?.(20_000);
      return 429;
    });
    const { subscription } = await pushing(numbered(50), {});
    await scene.pass(10_000);
    expect(requests.length).toBeGreaterThan(0);
    expect(requests.length).toBeLessThanOrEqual(3);
    await scene.call("ModifyPushConfig", { subscription, pushConfig: {} });
    await scene.pass(3_000);
  });

  test("a node has at most 32 requests in flight for a subscription", async () => {
    const stalled = Promise.withResolvers<number>();
    const requests = serve((count) => (count <= 200 ? 200 : stalled.promise));
    await pushing(numbered(400), {});
    await scene.pass(3_000);
    expect(requests.length - 200).toBeGreaterThan(3);
    expect(requests.length - 200).toBeLessThanOrEqual(3 * 32);
    stalled.resolve(200);
    await scene.pass(2_000);
    expect(requests).toHaveLength(400);
  });

  test("pushes stop when their creator loses its permission", async () => {
    const requests = serve(() => 200);
    const [user, topic] = [await stage.user("pusher"), await scene.topic()];
    const acl = { principal: `User:${user}`, operation: "read" } as const;
    await stage.grant({ ...acl, resourceType: "topic", resourceName: idOf(topic) });
    await stage.grant({ ...acl, resourceType: "group", resourceName: "*" });
    await stage.settle();
    const request = { name: subscriptionOf(user), topic, pushConfig: { pushEndpoint, noWrapper: {} } };
    await scene.call("CreateSubscription", request, scene.connect(user));
    await scene.publish(topic, ["allowed"]);
    await stage.until(() => requests.length > 0);
    await stage.run(stage.varve.admin.security.deleteAcls({ principal: acl.principal, resourceType: "topic" }));
    await stage.settle();
    await scene.publish(topic, ["denied"]);
    await scene.pass(3_000);
    expect(requests.map(({ text }) => text)).toEqual(["allowed"]);
    await scene.call("DeleteSubscription", { subscription: request.name });
  });

  test("an endpoint that is not allowed cannot be set later either", async () => {
    const { subscription } = await scene.backlog([]);
    const pushConfig = { pushEndpoint: "http://127.0.0.2:81/" };
    const rejected = /^INVALID_ARGUMENT.*127.0.0.2:81 is not in the setting pubsub.push.allowed.hosts/;
    expect(await scene.outcome("ModifyPushConfig", { subscription, pushConfig })).toMatch(rejected);
    const update = { subscription: { name: subscription, pushConfig }, updateMask: { paths: ["push_config"] } };
    expect(await scene.outcome("UpdateSubscription", update)).toMatch(rejected);
  });
}
