// Types of direct-imports.mjs.

import type { Plugin } from "rolldown";

export const directImports: Plugin;
