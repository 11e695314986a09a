// An `--import` hook that prints the path of every package module that is loaded.

import { registerHooks } from "node:module";

registerHooks({
  load(url, context, nextLoad) {
    const path = /\/(packages\/[^/]+(?:\/[^/]+)?\/src\/.+\.ts)$/.exec(url)?.[1];
    if (path !== undefined) console.log(path);
    return nextLoad(url, context);
  },
});
