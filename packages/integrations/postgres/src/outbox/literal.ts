// Writes a value into the text of a statement. An idle relay's statements have no parameters, since such a
// statement takes one round trip to the database instead of three.

/** Quotes text, whatever `standard_conforming_strings` is. PostgreSQL's text cannot hold a NUL, so that is dropped. */
export function literal(text: string | null): string {
  return text === null ? "NULL" : `E'${text.replaceAll("\0", "").replace(/['\\]/g, "$&$&")}'`;
}
