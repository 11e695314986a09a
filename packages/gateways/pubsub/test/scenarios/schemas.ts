// Schemas, their revisions, and the topics that validate messages against them.

import { Buffer } from "node:buffer";
import { expect, test } from "vitest";
import type { Fields } from "../driver.ts";
import { idOf, type Scene } from "./scene.ts";

const parent = "projects/test";
const avro = (...fields: Fields[]) => ({
  type: "AVRO",
  definition: JSON.stringify({ type: "record", name: "Order", fields: [{ name: "id", type: "int" }, ...fields] }),
});
const note = { name: "note", type: ["null", "string"], default: null };
const proto = {
  type: "PROTOCOL_BUFFER",
  definition: 'syntax = "proto3"; message Order { int32 id = 1; string note = 2; }',
};

export function schemaScenarios(scene: Scene): void {
  const create = (schema: Fields) =>
    scene.call("CreateSchema", { parent, schemaId: scene.stage.name("schema"), schema });
  const publish = (topic: string, ...texts: string[]) =>
    scene.outcome("Publish", { topic, messages: texts.map((text) => ({ data: Buffer.from(text) })) }, scene.root(2));

  test.each<[Fields, string, number[] | string, (number[] | string)[]]>([
    [avro(note), "BINARY", [2, 2, 2, 97], [[2], [2, 4], [2, 0, 0]]],
    [
      avro(note),
      "JSON",
      '{"id":1,"note":{"string":"a"}}',
      ['{"id":1,"note":"a"}', '{"id":"1"}', '{"id":1,"x":1}', "{}", "{"],
    ],
    [
      avro({ name: "raw", type: "bytes" }),
      "JSON",
      '{"id":1,"raw":"\\u00ff"}',
      ['{"id":1,"raw":"\\u0100"}', '{"id":3e9,"raw":""}'],
    ],
    [proto, "BINARY", [8, 1, 18, 1, 97], [[8], [18, 5, 97]]],
    [proto, "JSON", '{"id":1,"note":"a"}', ['{"id":"x"}', '{"other":1}', "[]"]],
  ])("message %# is validated in its encoding", async (schema, encoding, valid, invalid) => {
    const validate = (message: number[] | string) =>
      scene.outcome("ValidateMessage", { parent, schema, encoding, message: Buffer.from(message as string) });
    expect(await validate(valid)).toBe("OK");
    for (const message of invalid)
      expect(await validate(message)).toMatch(/^INVALID_ARGUMENT: the message does not fit/);
  });

  test("an invalid definition is rejected", async () => {
    const twoMessages = { ...proto, definition: `${proto.definition} message Other {}` };
    for (const schema of [{ type: "AVRO", definition: '{"type":"what"}' }, twoMessages, { definition: '"int"' }])
      expect(await scene.outcome("ValidateSchema", { parent, schema })).toMatch(/^INVALID_ARGUMENT/);
  });

  test("health names a schema that has nearly all its revisions", async () => {
    const { name } = await create(avro());
    for (let count = 1; count < 16; count += 1) await scene.call("CommitSchema", { name, schema: avro(note) });
    const findings = async () => (await scene.stage.run(scene.stage.varve.admin.describeHealth())).findings;
    expect(await findings()).toContainEqual(
      expect.objectContaining({ what: expect.stringContaining(`"${name}" (16)`) }),
    );
    await scene.call("DeleteSchema", { name });
    expect(await findings()).not.toContainEqual(expect.objectContaining({ kind: "limit" }));
  });

  test("a topic takes the revisions in its range at once on every node, and stores nothing of a bad call", async () => {
    const { name, revisionId: firstId } = await create(avro());
    const topic = await scene.topic({ schemaSettings: { schema: name, encoding: "JSON" } });
    const subscription = await scene.subscribe(topic);
    const [old, annotated] = ['{"id":1}', '{"id":2,"note":null}'];
    expect(await publish(topic, old, annotated)).toMatch(/^INVALID_ARGUMENT: message 1 does not fit/);
    const required = avro({ name: "total", type: "int" });
    expect(await scene.outcome("CommitSchema", { name, schema: required })).toMatch("incompatible");
    const { revisionId } = await scene.call("CommitSchema", { name, schema: avro(note) });
    expect(await publish(topic, annotated)).toBe("OK");
    const attributes = {
      googclient_schemaname: name,
      googclient_schemaencoding: "JSON",
      googclient_schemarevisionid: revisionId,
    };
    expect(await scene.pull(subscription)).toMatchObject([{ text: annotated, message: { attributes } }]);

    const narrow = (lastRevisionId: string) =>
      scene.outcome("UpdateTopic", {
        topic: { name: topic, schemaSettings: { lastRevisionId } },
        updateMask: { paths: ["schema_settings.last_revision_id"] },
      });
    expect(await narrow("00000000")).toMatch(/^NOT_FOUND/);
    expect(await narrow(firstId)).toBe("OK");
    expect(await publish(topic, annotated)).toMatch(/^INVALID_ARGUMENT/);
    await scene.call("DeleteSchema", { name });
    expect(await publish(topic, old)).toMatch(/^FAILED_PRECONDITION/);
    await scene.call("UpdateTopic", { topic: { name: topic }, updateMask: { paths: ["schema_settings"] } });
    expect(await publish(topic, "any text")).toBe("OK");
  });

  test("a node that learns of a stricter schema late applies it once the change returns", async () => {
    const { world } = scene.stage;
    const { name } = await create(avro());
    const topic = await scene.topic();
    const setSchema = (schemaSettings?: Fields) =>
      scene
        .root()
        .call("UpdateTopic", { topic: { name: topic, schemaSettings }, updateMask: { paths: ["schema_settings"] } });
    // Some of these delays fall between node 2's replication of the change and its watch's event.
    for (let delayMs = 0; delayMs < 6; delayMs += 0.25) {
      await scene.stage.run(setSchema());
      await scene.pass(100);
      expect(await publish(topic, "text")).toBe("OK");
      world.after(delayMs, () => {
        for (const peer of ["n1", "n3"]) world.network.links.clog(peer, "n2", 100);
      });
      await scene.stage.run(setSchema({ schema: name, encoding: "JSON" }));
      expect(await publish(topic, "text")).toMatch(/^INVALID_ARGUMENT/);
    }
  });

  test("revisions are listed in pages, rolled back and deleted", async () => {
    const { name, revisionId: firstId, definition } = await create(avro());
    const { revisionId: secondId } = await scene.call("CommitSchema", { name, schema: avro(note) });
    const third = await scene.call("RollbackSchema", { name, revisionId: firstId });
    expect(await scene.call("GetSchema", { name })).toMatchObject({ definition, revisionId: third.revisionId });
    const page = await scene.call("ListSchemaRevisions", { name, pageSize: 2 });
    expect(page.schemas.map(({ revisionId }: Fields) => revisionId)).toEqual([third.revisionId, secondId]);
    const rest = await scene.call("ListSchemaRevisions", { name, pageToken: page.nextPageToken, view: "FULL" });
    expect(rest.schemas).toMatchObject([{ name: `${name}@${firstId}`, definition }]);
    for (const id of [firstId, secondId]) await scene.call("DeleteSchemaRevision", { name: `${name}@${id}` });
    expect(await scene.outcome("GetSchema", { name: `${name}@${firstId}` })).toMatch(/^NOT_FOUND/);
    expect(await scene.outcome("DeleteSchemaRevision", { name: `${name}@${third.revisionId}` })).toMatch(
      "only revision",
    );
  });

  test("a schema has the ACLs of a group", async () => {
    const [{ name }, hidden] = [await create(avro()), await create(avro())];
    const user = await scene.stage.user("reader");
    const resourceName = `pubsub.test.-schema.${idOf(name)}`;
    await scene.stage.grant({ principal: `User:${user}`, operation: "describe", resourceType: "group", resourceName });
    await scene.stage.settle();
    const client = scene.connect(user);
    expect((await scene.call("ListSchemas", { parent }, client)).schemas).toMatchObject([{ name }]);
    for (const [method, request] of Object.entries({
      GetSchema: { name: hidden.name },
      CommitSchema: { name, schema: avro(note) },
      DeleteSchema: { name },
      CreateSchema: { parent, schemaId: "mine", schema: avro() },
    }))
      expect(await scene.outcome(method, request, client)).toMatch(/^PERMISSION_DENIED/);
  });
}
