// The file systems that a simulated disk can imitate, and their rules for names.

/**
 * The file systems that can be simulated. `posix` is Linux's. With `case-insensitive`, a name keeps its case but
 * matches any other, as on a Mac. `windows` is also case-insensitive, and has forbidden names and the sharing
 * rules of held-files.ts. `windows-no-flush` is a Windows volume that cannot fsync a directory; see
 * metadata-journal.ts.
 */
export const fileSystems = ["posix", "case-insensitive", "windows", "windows-no-flush"] as const;
export type FileSystem = (typeof fileSystems)[number];

/** Whether Win32 rejects or alters a name: a device such as `aux.log`, a trailing dot or space, or a reserved character. */
export function isForbiddenOnWindows(name: string): boolean {
  return /^(con|prn|aux|nul|com\d|lpt\d)(\.|$)|[. ]$|[<>:"\\|?*\p{Cc}]/iu.test(name);
}
