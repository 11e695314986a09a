// Quotes the words of commands that are printed for pasting into a shell.

import { posixWord } from "@varve/model";
import { usualShell } from "@varve/runtime/node";

export function shellWord(text: string): string {
  if (usualShell() === "windows") return /^(?!@)[\w.,:/\\=@+-]+$/.test(text) ? text : `"${text}"`;
  return posixWord(text);
}
