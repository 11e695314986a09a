// Reports a probable mistake in the calling program without failing it.

export function emitWarning(message: string): void {
  process.emitWarning(message, "VarveWarning");
}
