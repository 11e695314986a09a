// A rolldown plugin that replaces the console's build module with the files that it builds, so
// that a bundled server needs neither the console's sources nor a bundler.

import { buildConsole } from "../../packages/gateways/console/src/build.mjs";

export const prebuiltConsole = {
  name: "prebuilt-console",
  load: {
    filter: { id: /[\\/]console[\\/]src[\\/]build\.mjs$/ },
    handler: async () => `export const buildConsole = async () => (${JSON.stringify(await buildConsole())});`,
  },
};
