// Loads LevelDB, whose package classic-level has no prebuilt binary for some platforms.

import type { Level } from "level";
import { nativeCodeHint } from "./engine.ts";

/**
 * Loads LevelDB.
 * @throws an error of one line that says what to do, if the native code is missing or does not load.
 */
export async function loadLevel(): Promise<typeof Level> {
  try {
    return (await import("level")).Level;
  } catch (cause) {
    const { platform, arch } = process;
    const [reason] = (cause as Error).message.split("\n");
    const rebuild = "install Python and a C++ toolchain, and run `npm rebuild classic-level` where Varve is installed";
    const remedy = platform === "win32" && arch === "arm64" ? `use Node for x64, or ${rebuild}` : rebuild;
    throw new Error(`LevelDB did not load on ${platform} ${arch}; ${nativeCodeHint()}${remedy} (${reason})`, { cause });
  }
}
