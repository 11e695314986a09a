// Types of build.mjs.

/** The text of each file. */
export type ConsoleFiles = Readonly<Record<"index.html" | "console.js" | "console.css" | "icon.svg", string>>;

export function buildConsole(): Promise<ConsoleFiles>;
