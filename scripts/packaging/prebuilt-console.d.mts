// Types of prebuilt-console.mjs.

import type { Plugin } from "rolldown";

export const prebuiltConsole: Plugin;
