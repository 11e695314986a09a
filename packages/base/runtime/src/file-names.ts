// File names that some platforms reserve.

/** Whether Windows takes the name for a device. It does so for `aux.events`, whatever follows the dot. */
export function isWindowsDeviceName(name: string): boolean {
  return /^(?:con|prn|aux|nul|com\d|lpt\d)(?:\.|$)/i.test(name);
}
