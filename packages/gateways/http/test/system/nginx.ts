// Runs the machine's nginx on loopback, in a temporary directory.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { vi } from "vitest";

export async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports;
}

/** @param http the contents of the `http` block. Everything else has nginx's defaults. */
export async function startNginx(http: string): Promise<AsyncDisposable> {
  const program = [...(process.env.PATH ?? "").split(delimiter), "/usr/sbin"]
    .map((path) => join(path, "nginx"))
    .find(existsSync);
  if (program === undefined) throw new Error("this test needs nginx; on Debian, install the package nginx");
  const directory = mkdtempSync(join(tmpdir(), "varve-nginx-"));
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
    .map((name) => `${name}_temp_path ${name};`)
    .join(" ");
  const main = "daemon off; master_process off; pid nginx.pid; error_log stderr; events {}";
  writeFileSync(join(directory, "nginx.conf"), `${main}\nhttp { access_log off; ${paths}\n${http}\n}\n`);
  const child = spawn(program, ["-p", directory, "-c", "nginx.conf", "-e", "stderr"], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  const closed = once(child, "close");
  let log = "";
  child.stderr.on("data", (text) => {
    log += text;
  });
  const stop = async () => {
    child.kill("SIGKILL");
    await closed;
    rmSync(directory, { recursive: true, force: true });
  };
  // The file is written once the ports are open.
  const isUp = () => existsSync(join(directory, "nginx.pid"));
  await vi.waitUntil(() => isUp() || child.exitCode !== null, { timeout: 30_000 }).catch(() => {});
  if (isUp()) return { [Symbol.asyncDispose]: stop };
  await stop();
  throw new Error(`nginx did not start:\n${log}`);
}
