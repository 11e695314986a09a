// A preload that makes /proc and /sys look missing to node:fs. Unmounting them would also break what
// Node itself reads there on Linux but not on a Mac, such as its resident size.

import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

const calls = ["access", "exists", "lstat", "open", "opendir", "readdir", "readFile", "readlink", "stat"];

function hidden(path: unknown): unknown {
  return typeof path === "string" && /^\/(proc|sys)(\/|$)/.test(path) ? `/proc/hidden${path}` : path;
}

for (const module of [fs, fs.promises]) {
  for (const name of calls.flatMap((call) => [call, `${call}Sync`]).filter((name) => name in module)) {
    const hiding = new Proxy(Reflect.get(module, name), {
      apply: (call, self, [path, ...rest]) => Reflect.apply(call, self, [hidden(path), ...rest]),
    });
    Reflect.set(module, name, hiding);
  }
}
syncBuiltinESMExports();
