// Describes an error and its causes in one line of limited length.

const messagesMax = 8;

/**
 * Joins the message of `thrown` and those of its causes. Long messages are shortened evenly, so that the root cause
 * always fits. Never throws.
 */
export function errorText(thrown: unknown, lengthMax: number = 1_000): string {
  const messages = messagesOf(thrown);
  let freeLength = lengthMax - 2 * messages.length;
  let share = freeLength;
  for (const [at, { length }] of messages.toSorted((a, b) => a.length - b.length).entries()) {
    share = Math.floor(freeLength / (messages.length - at));
    if (length > share) break;
    freeLength -= length;
  }
  let text = "";
  for (const message of messages) {
    // A wrapper often quotes its cause.
    if (text.includes(message)) continue;
    text += `${text === "" ? "" : ": "}${message.length > share ? `${message.slice(0, share - 1)}…` : message}`;
  }
  return text.toWellFormed() || "an error without a message";
}

function messagesOf(thrown: unknown): string[] {
  const messages: string[] = [];
  try {
    for (let error = thrown; error !== undefined && error !== null && messages.length < messagesMax;) {
      const { message, cause, errors } = error as Partial<AggregateError>;
      messages.push(typeof message === "string" ? message : String(error));
      // Node reports a failed connection to several addresses as an AggregateError without a message.
      error = cause ?? errors?.[0];
    }
  } catch {
    // A getter or `toString` of the application's value has thrown.
  }
  return [...new Set(messages.map((message) => message.replace(/\s+/g, " ").trim()))];
}
