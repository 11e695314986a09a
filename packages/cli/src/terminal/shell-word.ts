// Quotes the words of commands that are printed for pasting into a shell.

import process from "node:process";
import { posixWord } from "@varve/model";

export function shellWord(text: string): string {
  if (process.platform === "win32") return /^[\w.,:/\\=@+-]+$/.test(text) ? text : `"${text}"`;
  return posixWord(text);
}
