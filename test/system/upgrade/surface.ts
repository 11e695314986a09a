// Lists the names on which programs depend, read from the source and a running node of a release or the checkout.

import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { freeAddresses, VersionedNode } from "../../support/processes/versioned-node.ts";
import { packagesIn } from "./release.ts";

const libraries = [
  "@varve/client",
  "@varve/testing",
  "@varve/replay",
  "@varve/postgres",
  "@varve/nestjs",
  "@varve/socket.io-adapter",
];
const settingTables = ["serverConfigTable", "topicConfigTable", "queueConfigTable", "groupConfigTable"];

const load = (file: string) => import(pathToFileURL(file).href);

/** @param dataDir for the node whose routes and metrics are listed. */
export async function surfaceOf(tree: string, dataDir: string): Promise<Set<string>> {
  const parts = [exportsOf(tree), flagsOf(tree), settingsOf(tree), methodsOf(tree), servedBy(tree, dataDir)];
  return new Set((await Promise.all(parts.map((part) => Array.fromAsync(part)))).flat());
}

async function* exportsOf(tree: string) {
  for (const [library, path] of packagesIn(tree)) {
    if (!libraries.includes(library)) continue;
    const index = join(path, "src/index.ts");
    for (const [name, value] of Object.entries<{ prototype?: object }>(await load(index))) {
      yield `export ${library} ${name}`;
      for (let at = value?.prototype; at && at !== Object.prototype; at = Object.getPrototypeOf(at))
        for (const member of Object.getOwnPropertyNames(at)) yield `export ${library} ${name}#${member}`;
    }
    // Types exist only in the source.
    for (const [, list] of readFileSync(index, "utf8").matchAll(/^export (?:type )?\{([^}]*)\}/gm))
      for (const [, name] of list!.matchAll(/(\w+)\s*(?:,|$)/g)) yield `export ${library} ${name}`;
  }
}

async function* flagsOf(tree: string) {
  const file = join(tree, "packages/cli/src/commands/tree.ts");
  for (const { path, alias, flags } of (await load(file)).tree) {
    for (const words of alias === undefined ? [path] : [path, path.with(-1, alias)]) yield `command ${words.join(" ")}`;
    for (const [name, { short }] of Object.entries<{ short?: string }>(flags)) {
      yield `flag ${path.join(" ")} --${name}`;
      if (short !== undefined) yield `flag ${path.join(" ")} -${short}`;
    }
  }
}

async function* settingsOf(tree: string) {
  const model = await load(join(packagesIn(tree).get("@varve/model")!, "src/index.ts"));
  for (const table of settingTables) {
    for (const [key, { choices = [] }] of Object.entries<{ choices?: string[] }>(model[table] ?? {})) {
      yield `setting ${table} ${key}`;
      for (const choice of choices) yield `setting ${table} ${key}=${choice}`;
    }
  }
}

function* methodsOf(tree: string) {
  for (const file of globSync("proto/**/*.proto", { cwd: tree })) {
    for (const [, service, body] of readFileSync(join(tree, file), "utf8").matchAll(/^service (\w+) \{(.*?)^\}/gms))
      for (const [, method] of body!.matchAll(/^\s*rpc (\w+)/gm)) yield `rpc ${service}.${method}`;
  }
}

async function* servedBy(tree: string, dataDir: string) {
  const [listener, http, gateway] = await freeAddresses(3);
  const node = new VersionedNode({ "data-dir": dataDir, listener: listener!, "http-listener": http! });
  try {
    await node.start(join(tree, "packages/cli/src/main.ts"), { "gateway-listener": gateway! });
    const metrics = await (await fetch(`http://${http}/metrics`)).text();
    for (const [, name] of metrics.matchAll(/^# TYPE (varve_\w+)/gm)) yield `metric ${name}`;
    const { paths } = await (await fetch(`http://${gateway}/v1/openapi.json`)).json();
    for (const [path, methods] of Object.entries<object>(paths))
      for (const method of Object.keys(methods)) yield `route ${method} ${path}`;
  } finally {
    await node.stop("SIGKILL");
  }
}
