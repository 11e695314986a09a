// Real registries on loopback: Verdaccio for npm packages, and CNCF Distribution for images and charts.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { setTimeout } from "node:timers/promises";
import { freePort } from "../../peers/free-port.ts";
import type { Project } from "../published/project.ts";

export interface Registry extends AsyncDisposable {
  /** `127.0.0.1:PORT`. */
  readonly address: string;
}

async function startServer(address: string, command: string, ...args: string[]): Promise<Registry> {
  const child = spawn(command, args, { stdio: "inherit" });
  await once(child, "spawn");
  const exited = once(child, "exit");
  while (!(await fetch(`http://${address}/`, { method: "HEAD" }).catch(() => undefined))) {
    assert.equal(child.exitCode ?? child.signalCode, null, `${command} ended before it listened`);
    await setTimeout(200);
  }
  return {
    address,
    async [Symbol.asyncDispose]() {
      child.kill("SIGKILL");
      await exited;
    },
  };
}

/** The registry has no uplink. Only the user `owner` may publish `varve`, and any user the libraries. */
export async function startNpmRegistry(project: Project): Promise<Registry> {
  await project.install("--ignore-scripts", "verdaccio@6.10.4");
  const address = `127.0.0.1:${await freePort()}`;
  const config = {
    listen: address,
    storage: project.path("storage"),
    auth: { htpasswd: { file: project.path("htpasswd") } },
    uplinks: {},
    packages: {
      varve: { access: "$all", publish: "owner" },
      "@varve/*": { access: "$all", publish: "$authenticated" },
    },
    web: { enable: false },
    log: { type: "stdout", level: "error" },
  };
  project.write("npm.yaml", JSON.stringify(config));
  const program = project.path("node_modules/verdaccio/bin/verdaccio");
  return startServer(address, process.execPath, program, "--config", project.path("npm.yaml"));
}

/** Creates a user. @returns the line of an .npmrc that logs in as that user. */
export async function addUser({ address }: Registry, name: string): Promise<string> {
  const response = await fetch(`http://${address}/-/user/org.couchdb.user:${name}`, {
    method: "PUT",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ name, password: "test-password" }),
  });
  assert.equal(response.status, 201);
  return `//${address}/:_authToken=${((await response.json()) as { token: string }).token}\n`;
}

export async function startOciRegistry(project: Project): Promise<Registry> {
  const address = `127.0.0.1:${await freePort()}`;
  const config = {
    version: "0.1",
    http: { addr: address },
    storage: { filesystem: { rootdirectory: project.path("blobs") } },
    log: { level: "error", accesslog: { disabled: true } },
  };
  project.write("oci.yaml", JSON.stringify(config));
  return startServer(address, "docker-registry", "serve", project.path("oci.yaml"));
}

/** A read-only address for installs. It redirects npm to `own` for Varve, and to `usualUrl` for third-party libraries. */
export async function startInstallRegistry(own: Registry, usualUrl: string): Promise<Registry> {
  const port = await freePort();
  const server = createServer(({ method, url = "" }, response) => {
    const base = url.includes("varve") ? `http://${own.address}` : usualUrl.replace(/\/$/, "");
    response.writeHead(method === "GET" ? 302 : 405, { location: `${base}${url}` }).end();
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  return { address: `127.0.0.1:${port}`, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}
