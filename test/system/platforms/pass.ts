// One platform's pass. The steps of app/steps.mjs run on the platform, and their counterparts on Linux x64.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { rolldown } from "rolldown";
import { Pki } from "../../support/security/pki.ts";
import { Project } from "../published/project.ts";
import { type Runtime, runScript } from "./runtime.ts";

/** A project with the tarballs installed for a runtime. */
export interface Installation {
  readonly project: Project;
  readonly runtime: Runtime;
}

export type Step = readonly [name: string, act: () => Promise<unknown>];

export async function install(directory: string, runtime: Runtime, tarballs: readonly string[]): Promise<Installation> {
  const project = new Project(directory);
  await project.install("--ignore-scripts", ...runtime.npmFlags, ...tarballs);
  cpSync(join(import.meta.dirname, "app"), directory, { recursive: true });
  using pki = await Pki.create();
  using otherPki = await Pki.create("Other CA");
  await Promise.all([pki.node(1), pki.client("admin")]);
  cpSync(pki.directory, project.path("certs"), { recursive: true });
  const stranger = await otherPki.client("admin");
  cpSync(otherPki.authority.certFile, project.path("certs/other-ca.crt"));
  cpSync(stranger.certFile, project.path("certs/other-admin.crt"));
  cpSync(stranger.keyFile, project.path("certs/other-admin.key"));
  return { project, runtime };
}

/** Runs a script that ends by printing "done". Without that line, its event loop may have emptied too early. */
export async function runToEnd({ project, runtime }: Installation, ...args: string[]): Promise<void> {
  const env = { VARVE_PROFILES_FILE: "profiles.json" };
  assert.match(await runScript(runtime, args, { cwd: project.directory, env }), /^done$/m);
}

/** @param linux has run the step `write` in its directory `data`. */
export function stepsOf(guest: Installation, linux: Installation): readonly Step[] {
  const step = (...args: string[]) => runToEnd(guest, "steps.mjs", ...args);
  const copyData = (from: Installation, name: string) => {
    cpSync(from.project.path("data"), guest.project.path(name), { recursive: true });
    return name;
  };
  return [
    ["test clusters", () => step("test-clusters")],
    ["codecs, group, pipeline, queue, retention, compaction and lock", () => step("write", "data")],
    ["restart after a kill", () => step("read", copyData(guest, "killed"))],
    ["its data opens on Linux x64", () => runToEnd(linux, "steps.mjs", "read", guest.project.path("data"))],
    ["it opens the data of Linux x64", () => step("read", copyData(linux, "from-linux"))],
    [
      "TLS to Linux x64",
      () =>
        withLinuxServer(linux, guest.project, ["--config", "secure.json"], (address) => step("tls-client", address)),
    ],
    ["TLS server", () => step("tls-server")],
    ["bundled SDK", () => checkBundle(guest, linux)],
    ["uncaught errors", () => step("uncaught")],
    ["up and down", () => step("up-down")],
    ...(guest.runtime.hasOwnTls ? [["secured cluster", () => step("secured-cluster")] as const] : []),
  ];
}

async function checkBundle({ project, runtime }: Installation, linux: Installation): Promise<void> {
  const target = new Project(`${project.directory}-bundle`);
  cpSync(join(import.meta.dirname, "../published/app/bundled.mjs"), project.path("bundled.mjs"));
  await using build = await rolldown({ cwd: project.directory, input: "bundled.mjs", platform: "node" });
  await build.write({ file: target.path("bundle.mjs") });
  await withLinuxServer(linux, target, [], (address) =>
    runToEnd({ project: target, runtime }, "bundle.mjs", address, "bundled"),
  );
}

/** Runs `use` with the address of a server on Linux x64, whose working directory is `project`. */
async function withLinuxServer(
  linux: Installation,
  project: Project,
  flags: readonly string[],
  use: (address: string) => Promise<void>,
): Promise<void> {
  const command = linux.project.path("node_modules/varve/dist/varve.cjs");
  const args = [command, "server", "--listener=127.0.0.1:0", "--http-listener=", "--log-level=error", "--format=json"];
  const server = spawn(process.execPath, [...args, ...flags], {
    cwd: project.directory,
    env: {},
    stdio: ["ignore", "pipe", "inherit"],
  });
  const exited = once(server, "exit");
  try {
    for await (const line of createInterface({ input: server.stdout }))
      return await use((JSON.parse(line) as { address: string }).address);
    assert.fail("the server did not start");
  } finally {
    server.kill("SIGKILL");
    await exited;
  }
}
