// Quotes the names in commands that advice prints for pasting into a POSIX shell.

export function posixWord(text: string): string {
  if (/^[\w.,:/@%+-][\w.,:/=@%+-]*$/.test(text)) return text;
  // Advice stands between backticks, and terminals replace control characters.
  if (!/[`\p{Cc}]/u.test(text)) return `'${text.replaceAll("'", "'\\''")}'`;
  const escaped = (character: string) => {
    const code = character.charCodeAt(0);
    return `${code < 0x80 ? "\\x" : "\\u00"}${code.toString(16).padStart(2, "0")}`;
  };
  return `$'${text.replaceAll(/[`'\\\p{Cc}]/gu, escaped)}'`;
}

/**
 * Formats a suggested command in backticks, such as `varve queue peek mailer --dead`. `name` is written so that it
 * cannot pass for a flag or for shell code.
 */
export function commandAdvice(command: string, name: string, ...flags: readonly string[]): string {
  const words = name.startsWith("-") ? [...flags, "--", name] : [name, ...flags];
  return `\`varve ${command} ${words.map(posixWord).join(" ")}\``;
}
