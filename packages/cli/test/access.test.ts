// Logins and the `user`, `acl` and `quota` commands, against a broker with TLS and ACLs.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: key prefixes have variables

import { Buffer } from "node:buffer";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { loadCredentials } from "../src/connecting/credentials.ts";
import { directory, startServer, varveWith } from "./in-process.ts";

const path = (name: string) => join(directory, name);
let secure: Awaited<ReturnType<typeof startServer>>;

function write(name: string, content: string | Uint8Array): string {
  writeFileSync(path(name), content);
  return path(name);
}

/** Runs a command line that has no spaces within its words. */
function as(login: Readonly<Record<string, string>>, line: string): ReturnType<typeof varveWith> {
  return varveWith({ VARVE_BOOTSTRAP: secure.address, VARVE_TLS_CA: path("ca.crt"), ...login }, ...line.split(" "));
}
const byCertificate = (user: string) => ({
  VARVE_TLS_CERT: path(`client-${user}.crt`),
  VARVE_TLS_KEY: path(`client-${user}.key`),
});
const admin = (line: string) => as(byCertificate("admin"), line);
const adminJson = async (line: string) => JSON.parse((await admin(`${line} --format json`)).out);
const failure = (code: number, text: string) => ({ code, err: expect.stringContaining(text) });

beforeAll(async () => {
  for (const words of ["init", "node 1 --host 127.0.0.1", "client admin", "client carol"])
    await varveWith({}, "cert", ...words.split(" "), "--dir", directory);
  secure = await startServer({
    "data.dir": path("secure"),
    "tls.cert.file": path("node-1.crt"),
    "tls.key.file": path("node-1.key"),
    "tls.client.ca.file": path("ca.crt"),
    "access.control": "enforce",
    "super.users": "admin",
    "super.user.password.file": write("admin.password", "sécret"),
    "offsets.topic.num.partitions": "1",
  });
  expect((await admin("topic create orders")).code).toBe(0);
});

afterAll(() => secure.stop());

test.each([
  ["plain", Buffer.from("sécret\n")],
  ["Notepad", Buffer.from("\ufeffsécret\r\n")],
  ["PowerShell", Buffer.from("\ufeffsécret\r\n", "utf16le")],
])("a %s password file logs in", async (_, bytes) => {
  const { out } = await as({}, `user whoami --user admin --password-file ${write("password", bytes)}`);
  expect(out).toBe("admin (super user), logged in by SCRAM-SHA-256; access.control is enforce\n");
});

test.each([
  ["sécret \r\n", 4, "surrounding spaces"],
  ["sécret\n\n", 4, "several lines"],
  ["\n", 2, "is empty"],
  [Buffer.from("sécret", "latin1"), 2, "is not UTF-8"],
])("the password file %j is rejected", async (content, code, text) => {
  const result = await as({}, `topic ls --user admin --password-file ${write("password", content)}`);
  expect(result).toMatchObject(failure(code, text));
  expect(result.err).not.toContain("cret");
});

test.each([
  ["topic ls", {}, 4, "Log in with --user"],
  ["topic ls", { VARVE_TLS_CA: "" }, 4, "--tls-ca FILE"],
  ["topic ls --tls", { VARVE_TLS_CA: "" }, 4, "private CA"],
  ["topic ls --tls-server-name other", {}, 4, "--tls-server-name"],
  ["topic ls --user admin", {}, 2, "no terminal"],
  ["topic ls --user admin --password-file missing", {}, 3, "missing: no such file"],
  ["topic ls --user admin", { VARVE_PASSWORD: "hunter2" }, 4, "Check the password of admin"],
  ["topic ls --tls-cert a.crt", {}, 2, "both --tls-cert and --tls-key"],
  ["topic ls --password hunter2", {}, 2, "--password-file or set VARVE_PASSWORD"],
  ["produce orders --token=hunter2", {}, 2, "--token-file or set VARVE_TOKEN"],
  ["topic ls --pasword=hunter2", {}, 2, "unknown option"],
  ["user add bob hunter2", {}, 2, "too many arguments"],
  ["user add bob", { VARVE_USER: "admin", VARVE_PASSWORD: "hunter2" }, 2, "--new-password-file"],
])("varve %s with %j says what to do", async (line, login, code, text) => {
  const result = await as(login, line);
  expect(result).toMatchObject(failure(code, text));
  expect(result.err).not.toContain("hunter2");
});

test("a token file is read again for each login", async () => {
  const { auth } = await loadCredentials({ tokenFile: write("token", "first\n") }, new AbortController().signal);
  write("token", "second\r\n");
  expect(await (auth!.token as () => Promise<string>)()).toBe("second");
});

test("an access key is shown once, listed without its secret, stored without it, and deleted", async () => {
  await admin("user add dave --generate");
  const key = await adminJson("user key create dave");
  expect(key).toEqual({ id: expect.stringMatching(/^VK/), user: "dave", secret: expect.stringMatching(/^\S{64}$/) });
  expect((await admin("user key create dave")).out).toMatch(/^AWS_ACCESS_KEY_ID=VK\w+\nAWS_SECRET_ACCESS_KEY=\S+\n$/);
  const listed = await adminJson("user key ls dave");
  expect(listed).toEqual([{ id: key.id, user: "dave", createdAtMs: expect.any(Number) }, expect.anything()]);
  const files = readdirSync(path("secure"), { recursive: true, withFileTypes: true }).filter((file) => file.isFile());
  const stored = (text: string) => files.some((file) => readFileSync(join(file.parentPath, file.name)).includes(text));
  expect([stored(key.id), stored(key.secret)]).toEqual([true, false]);

  expect((await as(byCertificate("carol"), "user key create dave")).code).toBe(4);
  expect((await admin("user key create nobody")).code).toBe(3);
  expect((await admin(`user key rm ${key.id}`)).code).toBe(7);
  expect(await adminJson(`user key rm ${key.id} --yes`)).toEqual({ id: key.id, user: "dave", deleted: true });
  expect((await admin(`user key rm ${key.id} --yes`)).code).toBe(3);
  await admin("user rm dave --yes");
  expect(await adminJson("user key ls")).toEqual([]);
});

test("a user is created, gets a new password and is deleted", async () => {
  const generated = (await admin("user add alice --generate")).out;
  const whoami = (password: string) =>
    as({ VARVE_USER: "alice", VARVE_PASSWORD: password }, "user whoami --mechanism SCRAM-SHA-512");
  expect((await whoami(generated.trimEnd())).out).toContain("alice, logged in by SCRAM-SHA-512");
  expect(await admin("user add alice --generate")).toMatchObject({ ...failure(1, "user passwd"), out: "" });
  expect(await adminJson(`user passwd alice --new-password-file ${write("new", "changed\r\n")}`)).toEqual({
    name: "alice",
    changed: true,
  });
  expect((await whoami("changed")).code).toBe(0);
  expect((await admin("user rm alice")).code).toBe(7);
  expect(await adminJson("user ls")).toMatchObject([{ name: "admin" }, { name: "alice" }]);
  expect((await admin("user rm alice --yes")).code).toBe(0);
  expect((await whoami("changed")).code).toBe(4);
  expect((await admin("user passwd alice --generate")).code).toBe(3);
});

test("denials exit with 4 until an ACL allows the operation", async () => {
  const carol = (line: string) => as(byCertificate("carol"), line);
  const produce = `produce orders ${write("input", "one\n")}`;
  expect(await carol(produce)).toMatchObject(failure(4, "varve acl allow"));
  await admin(produce);
  await admin("acl allow carol describe --topic orders");
  for (const line of [
    produce,
    "consume orders",
    "topic rm orders --yes",
    "group rm g --yes",
    "partition verify orders",
    "acl ls",
  ])
    expect(await carol(line), line).toMatchObject(failure(4, "varve acl allow"));
  await admin("acl allow carol --producer --consumer --topic orders --group-prefix carol-");
  expect((await carol(produce)).code).toBe(0);
  expect(await carol("topic desc orders")).toMatchObject({
    code: 0,
    out: expect.stringContaining("settings are hidden"),
  });
  expect(await carol("consume orders --group carol-1")).toMatchObject({ code: 0, out: "one\none\n" });
});

test("bench needs only its own prefix, and says that it may not read the brokers' load", async () => {
  const bench = "bench e2e --group --rate 1 -p 1 --warmup 0 --duration 200ms --timeout 60s --quiet";
  const carol = () => as(byCertificate("carol"), bench);
  await admin("acl allow carol all --topic-prefix varve-bench-");
  const denied = await carol();
  expect(denied).toMatchObject(failure(4, "varve acl allow"));
  expect(denied.err).not.toContain("could not delete");
  await admin("acl allow carol all --group-prefix varve-bench-");
  const allowed = await carol();
  expect(allowed.err).toBe("");
  expect(allowed.out).toMatch(/Stored: \d.*Could not read the load of the brokers: .*cluster/s);
  expect((await admin("topic ls")).out + (await admin("group ls")).out).not.toContain("varve-bench-");
});

test("a producer's role covers its transactional ids, and a consumer's does not", async () => {
  const { acls } = await adminJson(
    "acl allow carol --producer --consumer --topic orders --transactional-id-prefix pay- --dry-run",
  );
  expect(acls.filter(({ resourceType }) => resourceType === "transactional-id")).toMatchObject([
    { operation: "write", resourceName: "pay-", patternType: "prefixed" },
  ]);
  expect(await admin("acl test carol write --transactional-id pay-1")).toMatchObject({
    code: 7,
    out: expect.stringContaining("denied"),
  });
});

test("a replay's checkpoint and output hold no password", async () => {
  const line = `replay run orders --to-file ${path("replayed")} --state-dir ${path("state")} --yes --format json`;
  const result = await as({ VARVE_USER: "admin", VARVE_PASSWORD: "sécret" }, line);
  expect(result.code).toBe(0);
  const files = readdirSync(path("state"), { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  expect(
    [result.out, result.err, ...files.map(({ parentPath, name }) => readFileSync(join(parentPath, name)))].join(),
  ).not.toContain("sécret");
});

test("acl test names the deciding rule, and acl rm deletes only exact matches", async () => {
  await admin("acl allow dave Read,write --topic-prefix logs.");
  await admin("acl deny User:dave write --topic logs.audit");
  expect(await admin("acl test dave read,write --topic logs.audit")).toMatchObject({
    code: 7,
    out: expect.stringMatching(
      /^allowed: .*allow User:dave read on topic prefix "logs."\ndenied: .*deny User:dave write on topic "logs.audit"\n$/,
    ),
  });
  expect(await adminJson("acl test dave read --group g")).toMatchObject({
    results: [{ allowed: false, reason: "default-deny" }],
  });
  expect(await adminJson("acl ls --topic logs.audit")).toHaveLength(3);
  expect(await admin("acl rm --topic logs.audit")).toMatchObject({
    code: 7,
    out: 'would delete: deny User:dave write on topic "logs.audit"\n',
  });
  expect(await adminJson("acl rm --topic logs.audit --yes")).toMatchObject({
    deleted: true,
    acls: [{ permission: "deny" }],
  });
  expect((await admin("acl test dave write --topic logs.audit")).code).toBe(0);
  expect((await admin("acl rm --topic logs.audit --yes")).code).toBe(3);
});

test.each([
  ["acl allow admin read --topic orders* --dry-run", 2, 'use the prefix "orders"'],
  ["acl allow admin read,write --topic t --group g --dry-run", 0, "write has no meaning for a group"],
  ["acl allow admin --consumer --topic t --dry-run", 0, "also needs --group"],
  ["acl allow amdin read --topic t --dry-run", 0, "no user amdin"],
  ["acl allow admin write --cluster", 2, "write has no meaning for the cluster"],
  ["acl allow admin raed --topic t", 2, '"raed" is not an operation'],
  ["acl allow admin read --topic t --host 10.0.0.0/8", 2, "one IP address"],
  ["acl rm --yes", 2, "give a user"],
  ["quota set --produce-rate 1MB", 2, "a user or --default"],
])("varve %s points out the mistake", async (line, code, text) => {
  expect(await admin(line)).toMatchObject(failure(code, text));
  expect(await adminJson("acl ls admin")).toEqual([]);
});

test("names from the cluster cannot drive the terminal", async () => {
  const results = [
    await admin("acl allow e\u202eve read --group g\u202eg"),
    await admin("acl ls"),
    await admin("acl rm e\u202eve --yes"),
  ];
  for (const { out, err } of results) {
    expect(out).toContain("e\\u202eve");
    expect(out + err).not.toContain("\u202e");
  }
});

test("quotas are set and removed one limit at a time", async () => {
  await admin("quota set --default --connections 500");
  await admin("quota set erin --produce-rate 10MB");
  expect((await admin("quota set erin --consume-rate 1MiB/s")).out).toMatch(/erin +10\.0 MB\/s +1\.05 MB\/s +-/);
  await admin("quota rm erin --consume-rate");
  expect(await adminJson("quota ls")).toEqual([
    { user: "*", values: { connections: 500 } },
    { user: "erin", values: { producer_byte_rate: 10_000_000 } },
  ]);
  expect((await admin("quota rm erin")).code).toBe(0);
  expect((await admin("quota rm erin")).code).toBe(3);
});

test("a client id has a quota of its own, with or without a user", async () => {
  await admin("quota set --client-id app --produce-rate 1MB");
  expect((await admin("quota set fay --client-id * --consume-rate 2MB")).out).toMatch(
    /fay +\(default\) +- +2\.00 MB\/s/,
  );
  expect(await adminJson("quota ls")).toContainEqual({
    user: "",
    clientId: "app",
    values: { producer_byte_rate: 1_000_000 },
  });
  expect((await admin("quota set --client-id app --connections 3")).code).toBe(2);
  expect((await admin("quota rm fay")).code).toBe(3);
  for (const owner of ["--client-id app", "fay --client-id *"]) expect((await admin(`quota rm ${owner}`)).code).toBe(0);
});

test("an ACL with a key prefix is created, explained, listed and deleted only on request", async () => {
  expect((await admin("acl allow * read --topic fleet --key-prefix d/${user}/")).out).toBe(
    'created: allow User:* read on key prefix "d/${user}/" of topic "fleet"\n',
  );
  expect(await admin("acl allow * read --topic fleet --key-prefix d/#")).toMatchObject(failure(2, "no wildcards"));
  expect(await admin("acl deny * read --topic nats --key-prefix d/ --dry-run")).toMatchObject(
    failure(0, 'have "." between'),
  );
  expect(await admin("acl test carol read --topic fleet --key d/carol/1")).toMatchObject({
    code: 0,
    out: expect.stringContaining('by the ACL: allow User:* read on key prefix "d/${user}/"'),
  });
  expect((await admin("acl test carol read --topic fleet --key d/dave/1")).code).toBe(7);
  expect((await admin("acl test carol read --topic fleet")).code).toBe(7);
  expect((await admin("acl ls * --topic fleet")).out).toMatch(/KEY PREFIX\n.*d\/\$\{user\}\//);
  expect(await adminJson("acl ls * --topic fleet")).toEqual([]);
  expect(await admin("acl rm * --topic fleet --yes")).toMatchObject({
    err: expect.stringContaining("key prefix stay"),
  });
  expect(await adminJson("acl rm * --topic fleet --key-prefix * --yes")).toMatchObject({
    acls: [{ keyPrefix: "d/${user}/" }],
  });
});

test("removing all rules of a user leaves no grant on a key prefix, and a listing in JSON omits no deny rule", async () => {
  await admin("acl allow gus read --topic fleet --key-prefix d/");
  await admin("acl deny gus read --topic fleet --key-prefix d/secret/");
  expect(await adminJson("acl ls gus")).toMatchObject([{ permission: "deny", keyPrefix: "d/secret/" }]);
  expect((await adminJson("acl rm gus --yes")).acls).toHaveLength(2);
  expect((await admin("acl test gus read --topic fleet --key d/1")).code).toBe(7);
});
