// Checks of an installed `varve` command, and the repository that the git route installs from.

import assert from "node:assert/strict";
import { readFileSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { loadHttp2Network } from "@varve/transport-grpc";
import protobuf from "protobufjs";
import { kafkaSend } from "../../support/clients/kafka-client.ts";
import { checkConsoleIsServed } from "../../support/processes/console-served.ts";
import { audience, issuer, Pki } from "../../support/security/pki.ts";
import { type Project, root } from "./project.ts";

/** Commits the working tree, with its uncommitted changes, to a new repository. @returns its URL. */
export async function snapshotRepository(project: Project): Promise<string> {
  await project.run("git", "init", "--quiet");
  const options = [
    "--work-tree",
    root,
    "-c",
    "user.name=test",
    "-c",
    "user.email=test@example.com",
    "-c",
    "commit.gpgsign=false",
  ];
  await project.run("git", ...options, "add", "--all");
  await project.run("git", ...options, "commit", "--quiet", "--message", "snapshot");
  return `git+${pathToFileURL(project.directory).href}`;
}

/** Runs `use` with the bootstrap addresses of a three-node cluster that `command` started. */
export async function withCluster(
  project: Project,
  command: string,
  use: (bootstrap: string) => Promise<void>,
): Promise<void> {
  const dataFlags = ["--data-dir", project.path("data")];
  const report = await project.run(command, "up", "--detach", "--port", "0", "--format", "json", ...dataFlags);
  try {
    const { bootstrap, kafkaBootstrap, gatewayUrl } = JSON.parse(report) as Record<
      "bootstrap" | "kafkaBootstrap" | "gatewayUrl",
      string
    >;
    await checkConsoleIsServed(gatewayUrl);
    await kafkaSend(kafkaBootstrap, "auto-created", "from kafkajs");
    await use(bootstrap);
  } finally {
    await project.run(command, "reset", "--yes", ...dataFlags);
  }
}

export async function checkCommand(project: Project, bin: string): Promise<void> {
  const command = project.path(bin);
  assert.match(await project.run(command, "version"), /^varve \d+\.\d+\.\d+ on Node /);
  await withCluster(project, command, async (bootstrap) => {
    const varve = (...args: string[]) => project.run(command, ...args, "--bootstrap", bootstrap);
    const orders = '{"total":1}\n{"total":9}\n';
    project.write("orders.txt", orders);
    await varve("topic", "create", "orders", "--partitions", "1");
    await varve("produce", "orders", "orders.txt");
    assert.equal(await varve("consume", "orders"), orders);
    // The CSV and filter libraries are loaded on first use, so only using them shows that they were installed.
    project.write("refunds.csv", "id,reason\n7,late\n");
    await varve("produce", "orders", "refunds.csv", "-i", "csv");
    assert.match(
      await varve("replay", "run", "orders", "--where", "value.total > 1", "--to-stdout"),
      /^.*total\W+9.*\n$/,
    );
    await checkProtoFiles(command, bootstrap.split(",")[0]!);
  });
  await assert.rejects(
    project.run(command, "errors", "NO_SUCH", "--format", "json"),
    /"code":"NOT_FOUND".*"help":"`varve errors`/,
  );
  project.write("old-node.cjs", 'Object.defineProperty(process.versions, "node", { value: "18.20.0" });');
  await assert.rejects(
    project.run("node", "--require", "./old-node.cjs", command, "version"),
    /version\nvarve: needs Node 20\.19.* this is Node 18\.20\.0\n+$/,
  );
}

/** Publishes a record that is encoded with the installed .proto files. The service also loads on first use. */
async function checkProtoFiles(command: string, address: string): Promise<void> {
  const directory = /^.*\/node_modules\/varve\//.exec(realpathSync(command))![0];
  const files = new protobuf.Root();
  files.resolvePath = (_, name) => join(directory, "proto", name);
  files
    .loadSync(["records", "data", "queues", "security", "transactions"].map((name) => `varve/v1/${name}.proto`))
    .resolveAll();
  const request = files.lookupType("PublishRequest").encode({ topic: "orders", records: [{ value: "over gRPC" }] });
  const connection = (await loadHttp2Network()).connect(address, { messageBytesMax: 65_536 });
  const status = await new Promise((closed) => {
    const stream = connection.open("/varve.v1.Records/Publish", { message() {}, room() {}, ended() {}, closed });
    stream.write(request.finish());
    stream.end();
  }).finally(() => connection.close());
  assert.deepEqual(status, { status: "OK", message: "" });
}

/** The X.509, JWT and OpenID Connect libraries are ES modules that load on first use. */
export async function checkSecurity(project: Project, bin: string): Promise<void> {
  const command = project.path(bin);
  using pki = await Pki.create();
  const jwt = Object.entries({ JWKS_ENDPOINT_URL: pki.jwksUrl, EXPECTED_ISSUER: issuer, EXPECTED_AUDIENCE: audience });
  const variables = jwt.map(([name, value]) => `VARVE_SASL_OAUTHBEARER_${name}=${value}`);
  await project.run(
    "env",
    ...variables,
    // The node loads the library when it starts, but calls the provider only for a login.
    `VARVE_CONSOLE_OIDC_ISSUER=${issuer}`,
    "VARVE_CONSOLE_OIDC_CLIENT_ID=varve",
    "VARVE_CONSOLE_OIDC_REDIRECT_URL=https://varve.test/",
    "VARVE_CONSOLE_OIDC_GROUP_PRINCIPALS=ops=User:admin",
    command,
    "up",
    "--secure",
    "--detach",
    "--nodes",
    "1",
    "--port",
    "0",
    "--data-dir",
    "secure",
  );
  try {
    const whoami = (...args: string[]) => project.run(command, "user", "whoami", "--profile", "local", ...args);
    assert.match(await whoami(), /^admin .* by certificate/);
    assert.match(
      await whoami("--token-file", pki.write("token", await pki.token("alice"))),
      /^alice, .* by OAUTHBEARER/,
    );
  } finally {
    await project.run(command, "reset", "--yes", "--data-dir", "secure");
  }
}

/** Only the command may depend on the X.509 and JWT libraries. */
export function checkLibraryDependencies(project: Project): void {
  for (const name of ["client", "testing", "replay"])
    assert.doesNotMatch(
      readFileSync(project.path(`node_modules/@varve/${name}/package.json`), "utf8"),
      /"jose"|openid-client|x509|reflect-metadata|aws-sdk/,
    );
}
