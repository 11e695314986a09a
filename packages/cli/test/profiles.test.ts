// Profiles, and how they combine with flags and variables.

import { mkdtempSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { merge } from "../src/connecting/target.ts";
import { closedAddress, directory, server, varveWith } from "./in-process.ts";

let home = "";
let file = "";
const varve = (words: string[], environment = {}) => varveWith({ HOME: home, ...environment }, ...words);

beforeEach(() => {
  home = mkdtempSync(join(directory, "home-"));
  file = join(home, ".config/varve/profiles.json");
});

test("a profile is saved privately with absolute paths, and is current only on request", async () => {
  const passwordFile = join(home, "password");
  writeFileSync(passwordFile, "hunter2\n");
  await varve([
    "profile",
    "add",
    "prod",
    "-b",
    "a:1",
    "--user",
    "alice",
    "--password-file",
    relative(".", passwordFile),
  ]);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  const list = async () => JSON.parse((await varve(["profile", "ls", "--format", "json"])).out);
  expect(await list()).toMatchObject([{ name: "prod", current: false, bootstrap: "a:1", user: "alice", passwordFile }]);
  expect((await varve(["profile", "add", "prod"])).code).toBe(1);
  await varve(["profile", "use", "prod"]);
  expect(await list()).toMatchObject([{ current: true }]);
  expect((await varve(["profile", "rm", "prod"])).out).toContain("no profile is current");
  expect(await list()).toEqual([]);
  expect((await varve(["topic", "ls", "--profile", "prod"])).code).toBe(3);
});

test("a saved password is never printed, even from a corrupt file", async () => {
  const add = ["profile", "add", "p", "--user", "alice", "--save-password", "--use", "--format", "json"];
  const results = [await varve(add, { VARVE_PASSWORD: "hunter2" })];
  expect(readFileSync(file, "utf8")).toContain("hunter2");
  for (const verb of ["show", "ls"])
    for (const format of ["text", "json"]) results.push(await varve(["profile", verb, "--format", format]));
  writeFileSync(file, '{"password": hunter2}');
  results.push(await varve(["profile", "ls"]));
  expect(results.map(({ code }) => code)).toEqual([0, 0, 0, 0, 0, 1]);
  expect(JSON.stringify(results)).not.toContain("hunter2");
});

test("VARVE_PROFILES_FILE overrides XDG_CONFIG_HOME, which overrides HOME", async () => {
  const xdg = { XDG_CONFIG_HOME: join(home, "xdg") };
  expect((await varve(["profile", "add", "p"], xdg)).out).toContain(join(home, "xdg/varve/profiles.json"));
  expect((await varve(["profile", "add", "p"], { ...xdg, VARVE_PROFILES_FILE: "~/p.json" })).out).toContain(
    join(home, "p.json"),
  );
});

test("the current profile supplies the address, unless a variable or a flag does", async () => {
  const closed = await closedAddress();
  await varve(["profile", "add", "p", "-b", server.address, "--use"]);
  expect((await varve(["topic", "ls"])).code).toBe(0);
  expect((await varve(["topic", "ls", "--timeout", "100"], { VARVE_BOOTSTRAP: closed })).code).toBe(5);
  expect((await varve(["topic", "ls", "-b", server.address], { VARVE_BOOTSTRAP: closed })).code).toBe(0);
});

test("a profile's login is used for other brokers only if the profile is named with them", async () => {
  await varve(["profile", "add", "prod", "-b", "a:1,b:1", "--user", "alice", "--use"]);
  // Without a terminal, applying the profile fails on its missing password.
  const isApplied = async (words: string[], environment = {}) =>
    (await varve(["topic", "ls", ...words], environment)).err.includes("user alice needs a password");
  expect(await isApplied(["-b", "b:1"])).toBe(true);
  expect(await isApplied(["-b", server.address])).toBe(false);
  expect(await isApplied(["-b", `${server.address},127.0.0.1:1`])).toBe(false);
  expect(await isApplied([], { VARVE_BOOTSTRAP: server.address })).toBe(false);
  expect(await isApplied(["-b", server.address], { VARVE_PROFILE: "prod" })).toBe(false);
  expect(await isApplied([], { VARVE_BOOTSTRAP: server.address, VARVE_PROFILE: "prod" })).toBe(true);
  expect(await isApplied(["-b", server.address, "--profile", "prod"])).toBe(true);
});

const profile = { tls: true, tlsCa: "ca", tlsCert: "admin.crt", tlsKey: "admin.key", user: "admin", password: "saved" };

test.each([
  [
    "another user does not get the profile's login",
    { user: "bob" },
    {},
    { user: "bob", password: undefined, tlsCert: undefined, tlsCa: "ca" },
  ],
  ["a variable overrides the saved password", {}, { password: "new" }, { user: "admin", password: "new" }],
  ["a user flag combines with a password variable", { user: "bob" }, { password: "b" }, { user: "bob", password: "b" }],
  ["a token flag overrides a user variable", { tokenFile: "t" }, { user: "bob" }, { tokenFile: "t", user: undefined }],
  ["a certificate replaces the profile's login", { tlsCert: "c", tlsKey: "k" }, {}, { tlsCert: "c", user: undefined }],
  ["VARVE_TLS=false overrides the profile", {}, { tls: false }, { tls: false, tlsCa: undefined }],
  ["a TLS flag implies TLS", { tlsServerName: "n" }, { tls: false }, { tls: true }],
])("%s", (_, flags, variables, expected) => {
  const merged: Record<string, unknown> = { ...merge([flags, variables], profile) };
  expect(Object.fromEntries(Object.keys(expected).map((key) => [key, merged[key]]))).toEqual(expected);
});
