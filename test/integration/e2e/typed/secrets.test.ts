// What a typed topic keeps out of the log and out of error messages.

import { type InvalidRecordError, type StandardSchema, type Topic, topic } from "@varve/client";
import { fakeRecord } from "@varve/testing";
import { type } from "arktype";
import * as v from "valibot";
import { expect, test } from "vitest";
import { z } from "zod";

const password = "hunter2";
const user = z.object({ name: z.string() });
const name = "Ada";

class Account {
  readonly name = name;
  readonly password = password;
}

class Envelope {
  readonly #contents: unknown;

  constructor(contents: unknown) {
    this.#contents = contents;
  }

  open(): unknown {
    return this.#contents;
  }
}

async function storedBy(schema: StandardSchema, value: unknown): Promise<unknown> {
  return JSON.parse((await topic("users", schema).encode(value)) as string);
}

test.each<[string, StandardSchema, unknown, unknown]>([
  ["zod", user, { name, password }, { name }],
  ["valibot", v.object({ name: v.string() }), { name, password }, { name }],
  ["an async schema", user.refine(async () => true), { name, password }, { name }],
  ["a class instance", user, new Account(), { name }],
  ["a frozen list", z.array(user), [{ name }, Object.freeze({ name, password })], [{ name }, { name }]],
  ["a random default", user.extend({ id: z.number().default(Math.random) }), { name, password }, { name }],
  ["a date", z.object({ at: z.coerce.date() }), { at: new Date(0), password }, { at: "1970-01-01T00:00:00.000Z" }],
  [
    "a transform",
    z.object({ user: user.optional() }).transform((given) => ({ title: given.user?.name })),
    { user: { name, password } },
    { user: { name } },
  ],
  [
    "an untyped field",
    z.object({ extra: z.unknown() }),
    { extra: { a: [{ b: 1 }] }, password },
    { extra: { a: [{ b: 1 }] } },
  ],
])("a field that the schema strips is not stored: %s", async (_, schema, value, stored) => {
  expect(await storedBy(schema, value)).toEqual(stored);
});

test("a codec does not get a field that the schema strips", async () => {
  const users = topic("users", user, { codec: { encode: (value) => Object.keys(value).join(), decode: () => ({}) } });
  const value = { name, password };
  expect(await users.encode(value)).toBe("name");
  expect(value.password).toBe(password);
});

test.each<[string, StandardSchema]>([
  ["a loose object", z.looseObject({ name: z.string() })],
  ["a wrapped value", type({ name: "string" }).pipe((value) => ({ value }))],
  ["a list of keys", z.any().transform((value) => ({ keys: Object.keys(value) }))],
  ["a test for a key", z.any().transform((value) => ({ title: value.name, hasRole: "role" in value }))],
  ["a private field", z.any().transform((value) => ({ envelope: new Envelope(value) }))],
  ["a closure", z.any().transform((value) => ({ open: () => value }))],
])("a field that readers may use is stored: %s", async (_, schema) => {
  expect(await storedBy(schema, { name, role: "admin" })).toEqual({ name, role: "admin" });
});

async function readError(typed: Topic, value: string): Promise<InvalidRecordError> {
  return typed.decode(await fakeRecord("users", { value })).then(
    () => expect.unreachable(),
    (error: InvalidRecordError) => error,
  );
}

test("a message does not quote the wrong string, but its issue does", async () => {
  const schema = v.object({ pins: v.array(v.number()) });
  const error = await readError(topic("users", schema), JSON.stringify({ pins: [password] }));
  expect(error.message).toMatch(/value\.pins\[0\]: .*"…"/);
  expect(error.message).not.toContain(password);
  expect(error.issues[0]?.message).toContain(password);
});

test("the error for a record that is not JSON does not quote it", async () => {
  const error = await readError(topic("users", user), `{"p":${password}}`);
  expect(error.message).toBe("invalid record at users-0 offset 0: value: not JSON: unexpected token");
  expect(error.cause).toBeUndefined();
});
