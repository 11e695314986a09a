// One node that restarts with other settings: pushes and the connection limit.

import { expect, onTestFinished, test } from "vitest";
import { Stage } from "../../../../../test/support/protocols/stage.ts";
import { mqtt311 } from "../../../mqtt/test/driver.ts";
import { PubSubClient, type RpcError, subscriptionOf, topicOf } from "../driver.ts";

const stage = await Stage.start(1, {}, ["pubsub", "mqtt"]);

async function restart(config: Parameters<Stage["boot"]>[1]): Promise<void> {
  await stage.stop(1);
  await stage.run(stage.boot(1, config));
  await stage.world.runFor(5_000);
}

function connect(): PubSubClient {
  const client = new PubSubClient(stage.world.node(stage.name("client")).ports.network, "n1:8085");
  onTestFinished(() => void client.close());
  return client;
}

function listTopics(client: PubSubClient): Promise<string> {
  const failed = ({ message }: RpcError) => message;
  return stage.run(client.call("ListTopics", { project: "projects/test" }).then(() => "OK", failed));
}

test("messages wait while their endpoint's host is not allowed", async () => {
  const urls: string[] = [];
  stage.post = async ({ url }) => {
    urls.push(url);
    return 200;
  };
  const allowing = { "pubsub.push.allowed.hosts": ["hooks.test"] };
  const [topic, name] = [topicOf("orders"), subscriptionOf("hook")];
  await restart(allowing);
  const client = connect();
  await stage.run(client.call("CreateTopic", { name: topic }));
  await stage.run(
    client.call("CreateSubscription", { name, topic, pushConfig: { pushEndpoint: "http://hooks.test" } }),
  );
  await restart({ "pubsub.push.allowed.hosts": ["other.test"] });
  await stage.run(connect().publish(topic, ["a"]));
  await stage.world.runFor(10_000);
  expect(urls).toEqual([]);
  const cause = expect.stringContaining("hooks.test:80 is not in the setting");
  expect(stage.logs()).toContainEqual(expect.objectContaining({ level: "warn", subscription: name, cause }));
  await restart(allowing);
  await stage.until(() => urls.length > 0);
  expect(urls).toEqual(["http://hooks.test"]);
});

test("messages that an endpoint always rejects do not block the others", async () => {
  const acked: string[] = [];
  stage.post = async ({ body }) => {
    const text = new TextDecoder().decode(body);
    if (text === "poison") return 500;
    acked.push(text);
    return 200;
  };
  await restart({ "pubsub.push.allowed.hosts": ["hooks.test"] });
  const [client, topic] = [connect(), topicOf("mixed")];
  const pushConfig = { pushEndpoint: "http://hooks.test", noWrapper: {} };
  await stage.run(client.call("CreateTopic", { name: topic }));
  await stage.run(client.call("CreateSubscription", { name: subscriptionOf("picky"), topic, pushConfig }));
  await stage.run(client.publish(topic, [...Array(5).fill("poison"), "a", "b"]));
  await stage.until(() => acked.length === 2);
  expect(acked).toEqual(["a", "b"]);
});

test("idle connections count against the limit that all gateways share", async () => {
  await restart({ "gateway.connections": 2 });
  const first = connect();
  expect(await listTopics(first)).toBe("OK");
  await stage.publisher(mqtt311);
  expect(await listTopics(connect())).toBe("UNAVAILABLE: the node has reached its limit of 2 connections");
  expect(await (await stage.dial(mqtt311)).logIn({})).toBe(false);
  await stage.run(first.close());
  await stage.settle();
  expect(await listTopics(connect())).toBe("OK");
});
