import { expect, test } from "vitest";
import { leaderOf, sendAll } from "./steps.ts";
import { type ExchangesWorld, inExchangesWorld } from "./world.ts";

const inGroup = (groupId: string) => ({ properties: { groupId } });
const texts = Array.from({ length: 20 }, (_, at) => `m${at}`);

/** The first consumer holds a group's first message, on a node that does not lead the queue. The second one waits. */
async function holdGroup(fixture: ExchangesWorld, followsGroups: boolean) {
  const { open, run, pass } = fixture;
  await run((await open(1)).queue("q"));
  const leader = await leaderOf(fixture, "q");
  const client = await open((leader % 3) + 1);
  const first = await run(client.consume("q", { accepts: false, followsGroups }));
  await run(sendAll(client, "q", texts.slice(0, 3), inGroup("g")));
  await pass(200);
  const second = await run(client.consume("q", { accepts: false, followsGroups }));
  for (const text of texts.slice(3, 10)) await run(sendAll(client, "q", [text], inGroup("g")));
  await pass(200);
  return { leader, client, first, second };
}

test("a consumer with cumulative acks gets a group's later messages, also from the next leader", () =>
  inExchangesWorld({}, async (fixture) => {
    const { run, pass } = fixture;
    const { leader, client, first, second } = await holdGroup(fixture, true);
    expect(first.texts).toEqual(texts.slice(0, 10));
    for (const { delivery } of first.received.slice(0, 5)) delivery.settle("accept");
    fixture.kill(leader);
    await pass(3_000);
    await run(sendAll(client, "q", texts.slice(10), inGroup("g")));
    await pass(1_000);
    expect([first.texts, second.texts]).toEqual([texts, []]);

    await run(first.handle.cancel());
    for (const { delivery } of first.received.slice(5)) delivery.settle("abandon");
    await pass(1_000);
    expect(second.texts).toEqual(texts.slice(5));
  }));

test("released messages of a group return to the consumer that holds its later ones", () =>
  inExchangesWorld({}, async (fixture) => {
    const { first, second } = await holdGroup(fixture, true);
    for (const { delivery } of first.received.slice(0, 2)) delivery.settle("release");
    await fixture.pass(1_000);
    expect([first.texts.slice(10), second.texts]).toEqual([["m0", "m1"], []]);
  }));

test("any other consumer gets a group's messages one at a time", () =>
  inExchangesWorld({}, async (fixture) => {
    const { first, second } = await holdGroup(fixture, false);
    expect([first.texts, second.texts]).toEqual([["m0"], []]);
  }));
