// Flags of the `varve profile` commands.

import type { connectionFlags, formatFlags } from "../../definition/flag-tables.ts";

export const addFlags = {
  "save-password": { kind: "switch", about: "Store the password, from VARVE_PASSWORD or a prompt, in the profile" },
  use: { kind: "switch", about: "Make it the current profile" },
  force: { kind: "switch", about: "Replace a profile of the same name" },
} as const;

export type AddFlags = typeof formatFlags & Omit<typeof connectionFlags, "profile"> & typeof addFlags;

export const useFlags = {
  none: { kind: "switch", about: "Have no current profile" },
} as const;
